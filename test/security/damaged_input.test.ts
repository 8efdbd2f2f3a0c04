/** Gives damaged input to the parsers of logins and their settings. `FUZZ_ROUNDS` makes the run longer. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { jaasFileOf } from '../../src/config/jaas.ts';
import { localNameOf, parseKerberosRule } from '../../src/config/kerberos_rules.ts';
import { parsePrincipalRules, userOfSubject } from '../../src/config/principal_rules.ts';
import { InvalidValue } from '../../src/config/value.ts';
import { readKeys } from '../../src/platform/tls/stores.ts';
import { formatBearerMessage, parseBearerMessage } from '../../src/security/sasl/oauth/bearer_message.ts';
import { parseJwt, unsignedJwt } from '../../src/security/sasl/oauth/jwt.ts';
import { plainServer } from '../../src/security/sasl/plain.ts';
import { scramClient } from '../../src/security/sasl/scram_client.ts';
import { scramServer } from '../../src/security/sasl/scram_server.ts';
import { SCRAM_MECHANISMS } from '../../src/security/scram_credential.ts';
import { fileWith, fixture } from '../platform/tls/fixtures.ts';
import { SeededRandom } from '../simulation/random.ts';
import { kernels } from '../tools/kernels.ts';
import { mutate, MUTATIONS } from '../tools/mutation.ts';
import {
  bytesOf,
  clientStep,
  LoginBench,
  mechanism,
  PLAIN_USERS,
  serverStep,
  textOf,
  tokenOf,
} from './sasl/login_bench.ts';

const ROUNDS = Number(process.env['FUZZ_ROUNDS'] ?? 500);

function* damaged(whole: Uint8Array, rounds = ROUNDS): Generator<Uint8Array> {
  const random = new SeededRandom(1);
  for (let round = 0; round < rounds; round++) {
    let bytes: Uint8Array = new Uint8Array(whole);
    for (let left = random.between(1, 3); left > 0; left--) {
      bytes = mutate(bytes, { how: random.pick(MUTATIONS), at: random.uint32(), value: random.uint32() });
    }
    if (Buffer.compare(bytes, whole) !== 0) yield bytes;
  }
}

function* damagedTexts(whole: string): Generator<string> {
  for (const bytes of damaged(bytesOf(whole))) yield textOf(bytes);
}

test('no damaged message of PLAIN logs in', () => {
  const begin = plainServer(mechanism('PLAIN', PLAIN_USERS), new LoginBench().tools);
  assert.equal(serverStep(begin(), '\0alice\0secret').kind, 'success');
  for (const text of damagedTexts('\0alice\0secret')) assert.equal(serverStep(begin(), text).kind, 'failure', text);
});

test('no damaged message of SCRAM logs in', () => {
  // With constant nonces, one proof fits every exchange.
  const bench = new LoginBench({ entropy: { fill: (bytes) => bytes.fill(1), uint32: () => 1 } });
  const scram = SCRAM_MECHANISMS[0]!;
  const config = mechanism(scram.name, { username: 'alice', password: 'secret' });
  bench.addUser('alice', 'secret', scram.name);
  const begin = scramServer(scram, config, bench.tools);
  const client = scramClient(scram, config, bench.tools)();
  const first = tokenOf(clientStep(client, null));
  const final = tokenOf(clientStep(client, tokenOf(serverStep(begin(), first))));
  const logsIn = (one: string, other: string): boolean => {
    const server = begin();
    return serverStep(server, one).kind === 'challenge' && serverStep(server, other).kind === 'success';
  };
  assert.ok(logsIn(first, final));
  for (const text of damagedTexts(first)) assert.ok(!logsIn(text, final), text);
  // The last two characters of base64 can spell the same proof in several ways.
  for (const text of damagedTexts(final)) assert.ok(text.startsWith(final.slice(0, -2)) || !logsIn(first, text), text);
});

test('a damaged message of OAUTHBEARER throws nothing', () => {
  for (const text of damagedTexts(formatBearerMessage(unsignedJwt({ sub: 'alice', exp: 9 }, kernels), [['a', 'b']]))) {
    assert.doesNotThrow(() => {
      const message = parseBearerMessage(text);
      if (typeof message !== 'string') parseJwt(message.token, kernels);
    }, text);
  }
});

test('the error for a damaged JAAS file quotes no password', () => {
  for (const text of damagedTexts('A { a.B required /* c */ p="hunter2\\101" // d\n q=\'hunter2\' r=hunter2; };')) {
    const sections = jaasFileOf(
      { KAFKA_OPTS: '-Djava.security.auth.login.config=f' },
      { readText: () => text },
    )!.read();
    if (sections instanceof InvalidValue) assert.doesNotMatch(sections.requirement, /hunter/, text);
  }
});

test('a damaged rule that is accepted at the start throws nothing at a login', () => {
  for (const text of damagedTexts('RULE:(?i)^\\QCN\\E=(?<n>[\\w-.\\s]+)(,.*)?$/${n}$2\\//L,DEFAULT')) {
    const rules = parsePrincipalRules(text);
    if (!(rules instanceof InvalidValue)) assert.doesNotThrow(() => userOfSubject(rules, 'CN=a.b,O=c'), text);
  }
  for (const text of damagedTexts('RULE:[2:$1@$0](.*@HOME)s/(.*)@.*/$1/g/L')) {
    const rule = parseKerberosRule(text);
    if (typeof rule !== 'string') assert.doesNotMatch(localNameOf('a/b@HOME', [rule], 'HOME') ?? '', /[/@]/, text);
  }
});

test('a damaged key store is refused, or still gives its key', (t) => {
  const path = fileWith(t, '');
  const pem = Buffer.concat([fixture('ec.key'), fixture('ec.chain')]);
  for (const whole of [fixture('ec.jks'), fixture('ec.bare.p12'), fixture('ec.empty.p12'), pem]) {
    const read = (bytes: Uint8Array) => {
      writeFileSync(path, bytes);
      // Without the store's password, no digest is checked, so the damage reaches the parser.
      return readKeys({ path, type: 'JKS', password: null, keyPassword: 'key-secret' });
    };
    const intact = read(whole);
    assert.ok(typeof intact !== 'string');
    for (const bytes of damaged(whole, ROUNDS / 10)) {
      const keys = read(bytes);
      assert.ok(typeof keys === 'string' || keys[0]!.key.equals(intact[0]!.key));
    }
  }
});
