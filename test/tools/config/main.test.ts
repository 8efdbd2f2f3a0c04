import { deepEqual, equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileOf, run, scratchDirectory } from '../../cli/run_command.ts';

const directory = scratchDirectory();

test('config check ignores the environment', async () => {
  const right = await run(['config', 'check', fileOf(directory, 'node.id=4\nlisteners=PLAINTEXT://[::1]:5')], {
    KAFKA_NODE_ID: 'x',
  });
  deepEqual(right.request, { kind: 'end', exitCode: 0 });
  match(right.said, /is valid: node 4 \(broker and controller\), PLAINTEXT on \[::1\]:5, data in \.\/data\n$/);
  const wrong = await run(['config', 'check', fileOf(directory, 'node.id=x\nnode.di=2\nnum.partitions=\u001b[2J')]);
  deepEqual(wrong.request, { kind: 'end', exitCode: 1 });
  match(
    wrong.complained,
    /warning: node\.di .*did you mean node\.id\?\nerror: node\.id = x .*\nerror: num\.partitions = \\u\{1b\}\[2J/,
  );
  const missing = await run(['config', 'check', join(directory, 'nothing')]);
  match(missing.complained, /Cannot read .*nothing: the file does not exist\n$/);
});

test('a start file that is not UTF-8 is read as ISO 8859-1, as Java does', async () => {
  const file = join(directory, 'latin-1.properties');
  writeFileSync(file, '# für den Test\nbroker.rack=Köln\n', 'latin1');
  match((await run(['config', 'show', '--config', file])).said, /^broker\.rack=Köln$/m);
  writeFileSync(file, '\ufeffbroker.rack=Köln\n');
  match((await run(['config', 'show', '--config', file])).said, /^broker\.rack=Köln$/m);
});

test('config show prints a valid properties file without secrets', async () => {
  const file = fileOf(directory, 'broker.rack=${env:RACK}\nssl.key.password=p\nlog.dirs=a\\\\b');
  const { said } = await run(['config', 'show', '--config', file, '--origin', '--override', 'node.id=2'], {
    RACK: 'secret',
    KAFKA_NUM_PARTITIONS: '3',
  });
  deepEqual(said.split('\n'), [
    `# ${file}:1`,
    'broker.rack=******',
    `# ${file}:3`,
    'log.dirs=a\\\\b',
    '# derived from a quarter of 8192 MiB (memory of the machine), at most 512 MiB, divided by 1 shard, but at least the largest request',
    'millrace.arena.bytes=536870912',
    '# derived from a quarter of 8192 MiB (memory of the machine), divided by 1 shard, but 32 to 512 MiB',
    'millrace.groups.bytes.max=536870912',
    '# derived from 2 cores',
    'millrace.shards=1',
    '# derived from a sixteenth of 8192 MiB (memory of the machine), divided by 1 shard, but 16 to 128 MiB',
    'millrace.transactions.bytes.max=134217728',
    '# --override',
    'node.id=2',
    '# KAFKA_NUM_PARTITIONS',
    'num.partitions=3',
    `# ${file}:2`,
    'ssl.key.password=******',
    '',
  ]);
  const written = ['--shards', '1', '--override', 'millrace.arena.bytes=209715200'];
  written.push('--override', 'millrace.groups.bytes.max=209715200');
  written.push('--override', 'millrace.transactions.bytes.max=209715200');
  equal((await run(['config', 'show', ...written, '--origin'])).said.includes('derived'), false);
  const all = await run(['config', 'show', '--all']);
  match(all.said, /^millrace\.shards=1$/m);
  match(all.said, /^log\.segment\.bytes=1073741824$/m);
});

test('config check opens the stores, except those that the start would write', async () => {
  const check = (...lines: string[]) => run(['config', 'check', fileOf(directory, lines.join('\n'))]);
  const missing = await check(
    'listeners=SSL://127.0.0.1:5',
    'inter.broker.listener.name=SSL',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${join(directory, 'nothing.pem')}`,
  );
  deepEqual(missing.request, { kind: 'end', exitCode: 0 });
  match(missing.complained, /^warning: a start here would fail at the listener SSL: .*nothing\.pem/);
  const secret = 'millrace.cluster.secret=9f86d081884c7d659a2feaa0c55ad015';
  equal((await check('millrace.seeds=127.0.0.1:5', 'millrace.secure=true', secret)).complained, '');
});

test('config check warns of a key store that only HTTP uses', async () => {
  const lines = [
    'millrace.http.tls.enable=true',
    'listener.name.http.ssl.keystore.type=PEM',
    `listener.name.http.ssl.keystore.location=${join(directory, 'nothing.pem')}`,
  ];
  const { complained } = await run(['config', 'check', fileOf(directory, lines.join('\n'))]);
  match(complained, /^warning: a start here would fail at the listener HTTP: .*nothing\.pem/);
});

test('config check reads the JAAS file that KAFKA_OPTS names', async () => {
  const jaas = join(directory, 'jaas.conf');
  writeFileSync(jaas, 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b"; };');
  const lines = 'listeners=PLAINTEXT://127.0.0.1:5,SASL_PLAINTEXT://127.0.0.1:6\nsasl.enabled.mechanisms=PLAIN';
  const { request, complained } = await run(['config', 'check', fileOf(directory, lines)], {
    KAFKA_OPTS: `-Djava.security.auth.login.config=${jaas}`,
  });
  deepEqual([request, complained], [{ kind: 'end', exitCode: 0 }, '']);
});

test('config check warns of a missing file with the keys of an issuer', async () => {
  const keys = join(directory, 'keys.json');
  const lines = [
    'listeners=PLAINTEXT://127.0.0.1:5,SASL_PLAINTEXT://127.0.0.1:6',
    'sasl.enabled.mechanisms=OAUTHBEARER',
    `sasl.oauthbearer.jwks.endpoint.url=file:${keys}`,
    'sasl.oauthbearer.expected.issuer=me',
    'sasl.oauthbearer.expected.audience=kafka',
  ];
  const check = () => run(['config', 'check', fileOf(directory, lines.join('\n'))]);
  const missing = await check();
  deepEqual(missing.request, { kind: 'end', exitCode: 0 });
  match(missing.complained, /^warning: a start here would fail.* OAUTHBEARER: .*keys\.json/);
  writeFileSync(keys, '{"keys":[]}');
  equal((await check()).complained, '');
});
