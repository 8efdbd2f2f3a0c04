import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jaasFileOf, parseLoginModule } from '../../src/config/jaas.ts';
import { InvalidValue } from '../../src/config/value.ts';
import { resolveFile } from './sources.ts';

test('a semicolon between the options of a module is named as the mistake', () => {
  const readText = () => 'KafkaServer {\n  M required a="1";\n  user_b="2";\n};';
  const problem = jaasFileOf({ KAFKA_OPTS: '-Djava.security.auth.login.config=f' }, { readText })!.read();
  assert.match((problem as InvalidValue).requirement, /line 3, column 3.*only the last option of a module/);
  const inline = parseLoginModule('M required a="1"; user_b="2";');
  assert.match((inline as InvalidValue).requirement, /only the last option of a module/);
});

test('a section that is not closed is named as the mistake', () => {
  for (const text of ['A {\n  M required;\n', 'A {\n  M required;\nB {\n  M required;\n};']) {
    const problem = jaasFileOf({ KAFKA_OPTS: '-Djava.security.auth.login.config=f' }, { readText: () => text })!.read();
    assert.match((problem as InvalidValue).requirement, /needs the \} that closes a section/);
  }
});

test('a login module is read with quotes, escapes, bare words and comments', () => {
  const module = parseLoginModule(String.raw`a.B$C REQUIRED // why
    user_a-b="x;\"y\\" /* no=1; */ "user_c d"='//z' useKeyTab=true tab="\t\101" empty="" ;`);
  const options = { 'user_a-b': 'x;"y\\', 'user_c d': '//z', useKeyTab: 'true', tab: '\tA', empty: '' };
  assert.deepEqual(module, { className: 'a.B$C', options: new Map(Object.entries(options)) });
});

test('an error says where the syntax breaks, and quotes nothing', () => {
  const broken = ['', 'M password="hunter2";', 'M required password="hunter2"', 'M required password="hunter2;'];
  for (const text of [...broken, 'M required hunter2;', 'M required; N required password="hunter2";']) {
    const problem = parseLoginModule(text);
    assert.ok(problem instanceof InvalidValue, text);
    assert.doesNotMatch(problem.requirement, /hunter2/);
  }
  assert.match((parseLoginModule('M required\n  a=;') as InvalidValue).requirement, /line 2, column 5/);
  assert.match((parseLoginModule('M required\n# users\na=b;') as InvalidValue).requirement, /begins with \/\//);
});

test('KAFKA_OPTS names the file in each form that Java takes', () => {
  const source = { readText: () => 'A { M required; N optional a=b; };\nb.A {};' };
  for (const value of ['=/etc/jaas', '==/etc/jaas', '=file:/etc/jaas', '=file:///etc/jaas', '="/etc/jaas"']) {
    assert.equal(
      jaasFileOf({ KAFKA_OPTS: `-Xmx1g -Djava.security.auth.login.config${value} -Da=b` }, source)?.path,
      '/etc/jaas',
    );
  }
  assert.equal(jaasFileOf({ KAFKA_OPTS: '-Xmx1g' }, source), null);
  assert.equal(jaasFileOf({ KAFKA_OPTS: '-Dchild=-Djava.security.auth.login.config=f' }, source), null);
  const sections = jaasFileOf({ KAFKA_OPTS: '-Djava.security.auth.login.config=f' }, source)!.read();
  assert.ok(!(sections instanceof InvalidValue));
  assert.deepEqual(
    [...sections].map(([name, modules]) => [name, modules.length]),
    [
      ['A', 2],
      ['b.A', 0],
    ],
  );
});

test('of several variables that name a JAAS file, the one that Java reads last counts', () => {
  const variables: Record<string, string> = {};
  for (const variable of ['JAVA_TOOL_OPTIONS', 'KAFKA_JMX_OPTS', 'KAFKA_OPTS', 'EXTRA_ARGS', '_JAVA_OPTIONS']) {
    variables[variable] = `-Djava.security.auth.login.config=/${variable}`;
    assert.equal(jaasFileOf(variables, { readText: () => '' })?.path, `/${variable}`);
  }
});

test('a line separator of Unicode does not end a comment', () => {
  const module = parseLoginModule('M required // gone:\u2028 user_a=a \u2029 user_b=b\r user_c=c;');
  assert.deepEqual(module, { className: 'M', options: new Map([['user_c', 'c']]) });
});

test('the errors about a missing login module name the JAAS file and its sections', () => {
  const lines = `
    listeners=SASL_PLAINTEXT://localhost:1
    inter.broker.listener.name=SASL_PLAINTEXT
    sasl.enabled.mechanisms=PLAIN
    sasl.mechanism.inter.broker.protocol=PLAIN`;
  const text = 'KafkaClient { org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b"; };';
  const { errors, warnings } = resolveFile(lines, {
    environment: { KAFKA_OPTS: '-Djava.security.auth.login.config=/etc/jaas.conf' },
    secrets: { variable: () => undefined, readText: () => text },
  });
  const advice = 'check the section sasl_plaintext.KafkaServer or else KafkaServer in /etc/jaas.conf, or set ';
  assert.deepEqual(
    errors.map((error) => error.includes(advice)),
    [true, true],
  );
  assert.deepEqual(warnings, []);
});

test('a # in a value of one line gets advice that works there', () => {
  const { requirement } = parseLoginModule('M required a="1" # b="2" c="3";') as InvalidValue;
  assert.match(requirement, /between \/\* and \*\//);
  assert.ok(!(parseLoginModule('M required a="1" /* b="2" */ c="3";') instanceof InvalidValue));
});

test('a quoted text of 16 MB does not overflow the stack', () => {
  for (const quote of ['"', "'"]) {
    assert.ok(!(parseLoginModule(`M required a=${quote}${'x'.repeat(16e6)}${quote};`) instanceof InvalidValue));
    assert.ok(parseLoginModule(`M required a=${quote}${'\\x'.repeat(8e6)}`) instanceof InvalidValue);
  }
});

test('a space behind a backslash that should continue a value is named', () => {
  const warningsOf = (end: string): string =>
    resolveFile(`sasl.jaas.config=M required ${end}\n  a="hush";`).warnings.join('\n');
  for (const end of ['\\ ', '\\\t\r']) {
    assert.match(warningsOf(end), /line server.properties:1 has a space behind its last backslash/);
  }
  for (const end of ['\\', '\\\\ ']) assert.doesNotMatch(warningsOf(end), /space behind/);
});
