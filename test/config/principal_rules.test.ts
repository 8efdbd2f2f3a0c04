import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parsePrincipalRules, userOfSubject } from '../../src/config/principal_rules.ts';
import { InvalidValue } from '../../src/config/value.ts';
import { resolveFile } from './sources.ts';

function userOf(text: string, subject: string): string | null {
  const rules = parsePrincipalRules(text);
  return rules instanceof InvalidValue ? `it ${rules.requirement}` : userOfSubject(rules, subject);
}

test('the first rule whose pattern matches the whole subject names the user', () => {
  const rules = 'RULE:^CN=(.*?),OU=Robots.*$/$1/L, RULE:CN=(\\w+),O=(\\w+)/$1@$2/U,DEFAULT';
  assert.equal(userOf(rules, 'CN=Mill,OU=Robots,O=Acme'), 'mill');
  assert.equal(userOf(rules, 'CN=Ann,O=Acme'), 'ANN@ACME');
  assert.equal(userOf(rules, 'CN=Ann,O=Acme,C=DE'), 'CN=Ann,O=Acme,C=DE');
  assert.equal(userOf('RULE:CN=a|CN=b/x/', 'CN=ab'), null);
});

test('patterns and replacements are read as in Java', () => {
  assert.equal(userOf(String.raw`RULE:^CN\=(?<name>[\w\-]+)\/x$/a\/\$$1/`, 'CN=b-c/x'), 'a/$b-c');
  assert.equal(userOf('RULE:(?i)^cn=(?<name>.*)$/${name}$10$7/', 'CN=b'), 'bb0$7');
  assert.equal(userOf(String.raw`RULE:^\QCN=a.b\E(x)?$/y$1/`, 'CN=a.b'), 'y');
  assert.equal(userOf(String.raw`RULE:^\QCN=a.b\E$/y/`, 'CN=axb'), null);
  assert.equal(userOf(String.raw`RULE:^CN=([\w-.]+).*$/$1/`, 'CN=a-b.c,O=d'), 'a-b.c');
  assert.equal(userOf(String.raw`RULE:^(?i)cn=(\w-+)$/$1/`, 'CN=a--'), 'a--');
});

test('a rule that would mean something else than in Java is refused', () => {
  for (const pattern of ['(', String.raw`\p{Alpha}`, String.raw`\P{Alpha}`, '[a-z&&[^b]]', String.raw`\Aa`, 'a++']) {
    assert.match(userOf(`RULE:${pattern}/x/`, 'a')!, /is malformed.* or has a form of Java.*cannot read/, pattern);
  }
  assert.match(userOf('DEFAULT,RULE:a/b', 'a')!, /contains 'RULE:a\/b'/);
  assert.match(userOf('RULE:a/${b}/', 'a')!, /which its pattern lacks/);
  assert.match(userOf('RULE:a/${constructor}/', 'a')!, /which its pattern lacks/);
});

test('a replacement that fails in Java is refused, and does not give all clients one name', () => {
  for (const replacement of ['$cn', '$(1)', '$', '$$1']) {
    assert.match(userOf(`RULE:CN=(?<cn>.*)/${replacement}/`, 'CN=ann')!, /has a \$ without a group/, replacement);
  }
  assert.match(userOf('RULE:CN=.*/$1/', 'CN=ann')!, /refers to \$1, which its pattern lacks/);
  assert.equal(userOf('RULE:CN=.*/$0/', 'CN=ann'), 'CN=ann');
});

test('a rule is refused if it takes a group from within a repetition, which only Java remembers', () => {
  const parts = '(?:CN=(?<name>[^,(]+),?|OU=([^,]+),?)';
  for (const rule of [`${parts}+/$1`, `${parts}*?/$2`, `(${parts}){1,9}/\${name}`, 'CN=([^,]*){1,2}.*/$1']) {
    assert.match(userOf(`RULE:${rule}/`, 'CN=ann,OU=dev')!, /lies within a repeated group/, rule);
  }
  assert.equal(userOf(`RULE:(${parts}+)/$1/`, 'CN=ann,OU=dev'), 'CN=ann,OU=dev');
  assert.equal(userOf(`RULE:${parts}?OU=(\\w)+/$1$3/`, 'CN=ann,OU=dev'), 'annv');
});

test('a back reference is refused, because only Java lets it fail if its group has not matched', () => {
  for (const reference of [String.raw`\2`, String.raw`\k<unit>`]) {
    assert.match(userOf(`RULE:CN=(.*?)(?:,OU=(?<unit>.+))?,O=a${reference}/$1/`, 'CN=admin,O=a')!, /cannot read/);
  }
  assert.equal(userOf(String.raw`RULE:CN=(a)\\\\1/$1/`, String.raw`CN=a\\1`), 'a');
});

test('a repetition is refused if an ordinary name that does not fit would take it for ever', () => {
  const userWith = (name: string) => userOf(`RULE:^CN=(${name}),OU=a$/$1/`, 'CN=ab.cd,OU=a');
  const slow = String.raw`(?:[a-z0-9]+[-.]?)+ (?<n>.*?)* (\w|[a-z.])+ (?:\.|([a-z]{2,}))+ (\w+\.?){1,63} (?:x|(?:\d+){2,})?.*`;
  for (const name of slow.split(' ')) assert.match(userWith(name)!, /could block the node/, name);
  const fast = String.raw`\w+(?:\.\w+)* (?:\w+\.)*\w+ (?:[^,\\]|\\.)+ (\w+\.?){2} (?:[(|)+]|\w|\.)+ (?:(?!,).)+ (?:.*,)*.+`;
  for (const name of fast.split(' ')) assert.equal(userWith(name), 'ab.cd', name);
});

test('a repetition is accepted if each round must end with its word', () => {
  for (const name of String.raw`(?:[a-z]+(?:\.|$))+ (?:\w+\b\.?)+ (?:[a-z]+(?![a-z])\.?)+`.split(' ')) {
    assert.equal(userOf(`RULE:^CN=(${name})$/$1/`, 'CN=ab.cd'), 'ab.cd', name);
    assert.equal(userOf(`RULE:^CN=(${name})$/$1/`, `CN=${'a'.repeat(64)}!`), null, name);
  }
});

test('an optional group is refused if only Java would leave it empty', () => {
  const userWith = (start: string) => userOf(`RULE:^${start}CN=(?<n>[^,]+).*$/\${n}/`, 'CN=alice,CN=admin');
  const refused = '(.*?)? (?:.*?)? (?:.*?,?){0,1} (?:|.+)? (?:.??)* (?:.*?){1,3} ((?:[A-Z]+=[a-z]+,)*?)? (|CN=.*,)?';
  const inContext = String.raw`(?:.*?(?=CN=))? (?:\b|.*,)? (?:(?:^|.*,))* (?:(?:\s*|.*,))? (?:.*?){2}`;
  for (const start of `${refused} ${inContext}`.split(' ')) {
    assert.match(userWith(start)!, /prefers to match nothing/, start);
  }
  for (const start of String.raw`(.*?) (.*?)?? (?:O=.*?,|)?? (?:.*?,)?? (?:O=.*?)? (\s*)? ([a-z]*)? (\.?[a-z]*)?`.split(
    ' ',
  )) {
    assert.equal(userWith(start), 'alice', start);
  }
});

test('an escape in the name of a group is refused, as in Java', () => {
  for (const pattern of String.raw`(?<n\>a) (?<n\>(?:a|b)+) (?<n\u003e(?:a|b)+)`.split(' ')) {
    assert.match(userOf(`RULE:${pattern}/x/`, 'a')!, /is malformed/, pattern);
  }
  assert.equal(userOf(String.raw`RULE:(?<!\w)(?<n>[^(?<\w])(?<=\W)/$1/`, '-'), '-');
});

test('a group that begins with an optional class and a < has no name', () => {
  assert.equal(userOf(String.raw`RULE:CN=Al(\s?<(\w+)@x>)/$2/`, 'CN=Al <alice@x>'), 'alice');
});

test('a pattern that is too large for JavaScript is refused', () => {
  assert.match(userOf(`RULE:${'a'.repeat(100_000)}/x/`, 'a')!, /cannot read$/);
});

test('a subject does not become another user through the spaces and letters of Unicode', () => {
  for (const word of [String.raw`\S`, String.raw`[^,\s]`, String.raw`[\S]`]) {
    assert.equal(userOf(`RULE:^CN=(${word}+).*$/$1/`, 'CN=admin\u00a0x y'), 'admin\u00a0x');
  }
  assert.equal(userOf(String.raw`RULE:^CN=\s*(.*)$/$1/`, 'CN=\t\ufeffadmin'), '\ufeffadmin');
  assert.equal(userOf('RULE:^CN=([a-z.]+).*$/$1/', 'CN=admin\u0085'), null);
  assert.match(userOf(String.raw`RULE:^CN=([^\v]+)$/$1/`, 'CN=admin\n')!, /cannot read/);
  assert.equal(userOf('RULE:(?i)^CN=([a-z]+)$/$1/L', 'CN=Kafka'), 'kafka');
  assert.equal(userOf('RULE:(?i)^CN=([a-z]+)$/$1/L', 'CN=\u212aafka'), null);
  const rules = 'RULE:(?i)^CN=(\\w+) .*OU=guests$/guest-$1/,RULE:^CN=(\\w+) .*$/$1/';
  assert.equal(userOf(rules, 'CN=admin Koeln OU=guests'), 'guest-admin');
  assert.equal(userOf(rules, 'CN=admin \u212aoeln OU=guests'), 'guest-admin');
  assert.equal(userOf(String.raw`RULE:(?i)^CN=[\u00c0-\u017f]*([a-z]+)$/$1/`, 'CN=sadmin'), 'sadmin');
  assert.equal(userOf(String.raw`RULE:(?i)^CN=([^\u0080-\uffff]+)$/$1/`, 'CN=kafka'), 'kafka');
  assert.equal(userOf(String.raw`RULE:(?i)^cn=([-a-c]+\x41[^d]\p{Lu})$/$1/`, 'CN=B-ae\u00e4'), 'B-ae\u00e4');
  assert.equal(userOf('RULE:(?i)^CN=[^d]$/x/', 'CN=D'), null);
  assert.equal(userOf('RULE:(?i)^CN=\u00e4$/x/', 'CN=\u00c4'), null);
});

test('a group with its own flags is refused, because Node applies them to the wrong letters', () => {
  for (const pattern of ['CN=(?i:admin|root)', '(?i)cn=(?-i:admin)', 'CN=(?s:.*)', 'CN=(?m-s:admin$)']) {
    assert.match(userOf(`RULE:${pattern}/x/`, 'CN=admin')!, /has a group with its own flags/, pattern);
  }
  assert.equal(userOf(String.raw`RULE:CN=\(?i:[(?i:]/x/`, 'CN=(i::'), 'x');
});

test('the rule in the docs keeps users apart, and is refused if a shell has halved its backslashes', () => {
  const page = readFileSync(new URL('../../docs/authentication.md', import.meta.url), 'utf8');
  const line = /ssl\.principal\.mapping\.rules=.*/.exec(page)![0];
  const rulesOf = (file: string): string => resolveFile(file).values.setting('ssl.principal.mapping.rules').text!;
  for (const subject of ['CN=alice', 'CN=alice,O=Example']) assert.equal(userOf(rulesOf(line), subject), 'alice');
  assert.equal(userOf(rulesOf(line), 'CN=Smith\\, Jane'), 'CN=Smith\\, Jane');
  assert.match(userOf(rulesOf(line.replaceAll('\\\\', '\\')), 'CN=alice')!, /cannot read/);
});

test('a letter beyond ASCII is a part of its word', () => {
  const rule = String.raw`RULE:^.*\bCN=(\w+)\b.*$/$1/`;
  assert.equal(userOf(rule, 'O=a,CN=admin,C=b'), 'admin');
  for (const subject of ['CN=adminé', 'CN=admin\u0301', 'éCN=admin']) assert.equal(userOf(rule, subject), null);
  assert.equal(userOf(String.raw`RULE:^CN=(a)\B.$/$1/`, 'CN=aé'), 'a');
});

test('a backslash that was doubled outside a properties file is refused', () => {
  assert.match(userOf(String.raw`RULE:CN=[\\s]?(.*)/$1/`, 'CN=sadmin')!, /has a backslash too many in \\\\s/);
  for (const escape of String.raw`\\h \\t \\x20 \\\\s`.split(' ')) {
    assert.match(userOf(`RULE:CN=[${escape}]?(.*)/$1/`, 'CN=admin')!, /has a backslash too many/);
  }
  for (const name of [String.raw`a\\\\s`, String.raw`[\\a-z]+`, String.raw`(?:\\.|[^,\\])+`, String.raw`.+(?:\\\s)?`]) {
    assert.equal(userOf(`RULE:CN=${name}/x/`, String.raw`CN=a\\s`), 'x', name);
  }
});

test('a doubled backslash that turns a dash into a range is refused', () => {
  for (const signs of [String.raw`.\\-_`, String.raw`\\-\\.`, String.raw`\\\\-_`]) {
    assert.match(userOf(`RULE:CN=([a-z${signs}]+).*/$1/`, 'CN=admin-test')!, /too many .* write \\-,/);
  }
  for (const signs of [String.raw`\-_`, String.raw`\\-`, String.raw`\\\-_`]) {
    assert.equal(userOf(`RULE:CN=([a-z${signs}]+).*/$1/`, 'CN=admin-test'), 'admin-test');
  }
});

test('a backslash of a name can follow an escaped bracket', () => {
  assert.equal(userOf(String.raw`RULE:CN=\[a\\\\b\]/x/`, String.raw`CN=[a\\b]`), 'x');
});

test('a doubled backslash before a dot is refused, unless the two match an escaped character', () => {
  for (const name of String.raw`([a-z]+(?:\\.[a-z]+)*).* (.*)\\.test (.*)\\.(test|dev)`.split(' ')) {
    assert.match(userOf(`RULE:CN=${name}/$1/,DEFAULT`, 'CN=admin.test')!, /too many .* write \\\.,/);
  }
  for (const name of String.raw`(?:[^,\\]|\\.)+ a(?:\\.[^,\\]*)* a\\.* [\\.a-z,]+ a[\\].b`.split(' ')) {
    assert.equal(userOf(`RULE:CN=${name}/x/`, String.raw`CN=a\,b`), 'x', name);
  }
});

test('a rule that means its two backslashes is told a spelling that keeps its users apart', () => {
  const userWith = (escape: string) => userOf(`RULE:CN=([a-z]*(?:${escape}[a-z]*)*).*/$1/`, String.raw`CN=admin\,test`);
  const advised = /real backslash, write (\S+)/.exec(userWith(String.raw`\\.`)!)?.[1] ?? '';
  assert.equal(userWith(advised), String.raw`admin\,test`);
});

test('two backslashes before a dot are meant if the rest of the pattern is not doubled', () => {
  for (const name of String.raw`(?:[^,\\]|\\.?)+ \w+\\.\w+ [^,\\]*\\.([^,]*)`.split(' ')) {
    assert.equal(userOf(`RULE:CN=${name}/x/`, String.raw`CN=a\,b`), 'x', name);
  }
  assert.match(userOf(String.raw`RULE:CN=([^,\\\\]+)\\.test/$1/`, 'CN=admin.test')!, /too many/);
});
