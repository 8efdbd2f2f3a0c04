/** `millrace produce` and `millrace consume` against one broker. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { after, before, describe, test } from 'node:test';
import { CODEC_NAMES } from '../../../src/admin/records/record_bytes.ts';
import { viewOf } from '../../../src/base/bytes.ts';
import { codecOf } from '../../../src/protocol/record_batch.ts';
import { offsetCommitRequest, offsetCommitResponse } from '../../../src/protocol/schema/08_offset_commit.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../../src/protocol/schema/09_offset_fetch.ts';
import { deleteRecordsRequest, deleteRecordsResponse } from '../../../src/protocol/schema/21_delete_records.ts';
import { kcat, runToolWell, skipKcat } from '../../clients/runtimes.ts';
import { BrokerProcess, ChildProgram } from '../broker_process.ts';
import { hangLimitMs } from '../hang_limit.ts';
import { askPatiently } from '../patient_requests.ts';
import { WireClient } from '../wire_client.ts';
import { FIND, WireProducer } from '../wire_transactions.ts';
import { CommandRunner } from '../commands/command_runner.ts';
import { numberedLines, Run, type Plumbing } from './record_commands.ts';

let broker: BrokerProcess;
let client: WireClient;
const server = (): string => `127.0.0.1:${broker.port}`;
const run = (line: string, plumbing?: Plumbing): Run => new Run(server(), line, plumbing);
const produce = (line: string, input: string | Buffer): Promise<string> => run(`produce ${line}`, { input }).text();
const consume = (line: string): Promise<string> => run(`consume ${line}`).text();
const sorted = (text: string): string[] => text.split('\n').sort();

before(async () => {
  const overrides = {
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    'transaction.state.log.replication.factor': 1,
    'transaction.state.log.min.isr': 1,
  };
  broker = await BrokerProcess.start({ shards: 1, overrides });
  client = await WireClient.connect(broker.port);
});
after(async () => {
  client[Symbol.dispose]();
  await broker[Symbol.asyncDispose]();
});

describe('produce', { timeout: hangLimitMs }, () => {
  test('sends keys, headers, times and tombstones from a file of Windows', async () => {
    await produce('keys -K : -H a=1 -H a=ü -Z --timestamp 2020-01-01T00:00Z', '\ufeffk:v:w\r\n\r\ngone:');
    const rest = 'a=1,a=ü|2020-01-01T00:00:00.000Z|%';
    equal(
      await consume('keys -e --null NULL -f %t[%p]@%o|%k|%K|%v|%S|%h|%d|%%\\n'),
      `keys[0]@0|k|1|v:w|3|${rest}\nkeys[0]@1|gone|4|NULL|-1|${rest}\n`,
    );
  });

  test('refuses options whose bytes were not UTF-8, because different keys would become one', async () => {
    for (const option of ['-k M\ufffdller', '-H name=\ufffd', '-K \ufffd', '-D \ufffd']) {
      match(await run(`produce latin ${option}`).failure(), /must be in UTF-8/, option);
    }
  });

  test('fails if Ctrl-C in a terminal leaves a file unsent', async () => {
    const typing = run('produce typed - package.json', { input: Object.assign(new PassThrough(), { isTTY: true }) });
    await typing.printed(/Type records/);
    typing.interruption.abort();
    match(await typing.failure(), /interrupted/);
  });

  test('stops at a line that the terminal has cut', async () => {
    const whole = `${'x'.repeat(4094)}\n`;
    const input = Object.assign(new PassThrough().end(`${whole}x${whole}`), { isTTY: true });
    match(await run('produce pasted', { input }).failure(), /line 2: a terminal cuts/);
    equal(await consume('pasted -e'), whole);
  });

  test('warns of records that are older than the retention', async () => {
    for (const age of ['6d', '8d']) {
      const sending = run(`produce aged --timestamp ${age}`, { input: 'a' });
      await sending.text();
      equal(sending.complained.includes('raise its retention.ms'), age === '8d');
    }
  });

  test('compresses with every codec', async () => {
    const lines = numberedLines(20_000);
    for (const [codec, name] of CODEC_NAMES.entries()) {
      await produce(`${name} -z ${name}`, lines);
      equal(codecOf(viewOf(await client.batchAt(name, 0, 0)), 0), codec);
      equal(await consume(`${name} -e`), lines);
    }
  });

  test('keeps every byte of a whole file, also through JSON, hex and base64', async () => {
    const bytes = Buffer.from(Array.from({ length: 256 }, (_, at) => 255 - at));
    await produce('binary --whole -k ff00 --key-encoding hex -H a=', bytes);
    const json = await consume('binary -e -o json');
    await produce('copy --json', json);
    match(await run('produce copy --json', { input: '{"partition":9,"value":""}' }).failure(), /or use --repartition/);
    equal(await consume('copy -e -o json'), json.replace('binary', 'copy'));
    for (const encoding of ['hex', 'base64']) {
      await produce(`copy --value-encoding ${encoding}`, await consume(`binary -e --value-encoding ${encoding}`));
    }
    const reading = run('consume copy -e -f %k%v');
    await reading.text();
    deepEqual(reading.output, Buffer.concat([Buffer.of(255, 0), bytes, bytes, bytes]));
  });

  test('chooses the same partitions as the murmur2 of kcat', { skip: skipKcat }, async () => {
    const input = Array.from({ length: 50 }, (_, at) => `${at}${'€'.repeat(at % 9)}:v\n`).join('');
    for (const topic of ['ours', 'theirs']) await client.createTopic(topic, 7);
    await produce('ours -K :', input);
    await runToolWell(kcat, ['-b', server(), '-P', '-t', 'theirs', '-K:', '-X', 'partitioner=murmur2'], { input });
    deepEqual(sorted(await consume('ours -e -f %k@%p\\n')), sorted(await consume('theirs -e -f %k@%p\\n')));
  });

  test('warns that the stored records of several partitions need not be the first', async () => {
    await client.createTopic('gaps', 2, { 'max.message.bytes': '1000' });
    const input = `a:1\nb:2\nc:3\nd:4\ne:${'x'.repeat(1000)}\n`;
    match(await run('produce gaps -K :', { input }).failure(), /4 acknowledged\.\n.* need not be the first/);
    match(await run('produce gaps -K : -p 0', { input }).failure(), /4 acknowledged\.\s*$/);
  });

  test('splits batches for a small limit, and stops at a record that is too large', async () => {
    await client.createTopic('small', 1, { 'max.message.bytes': '1000' });
    const input = `${numberedLines(500)}${'x'.repeat(1000)}\nlater\n`;
    match(
      await run('produce small -H a=b', { input }).failure(),
      /max.message.bytes.*\nStopped with 502 records read and 500 acknowledged\./,
    );
    equal(await consume('small -e -f %v%h'), numberedLines(500).replaceAll('\n', 'a=b'));
  });

  test('names a wrong line, and sends those in front of it', async () => {
    match(
      await run('produce wrong -K :', { input: 'a:1\nb\nc:3\n' }).failure(),
      /line 2: there is no ':'.*\n.* 1 acknowledged/,
    );
    match(await run('produce wrong - /no/such/file', { input: 'x' }).failure(), /does not exist/);
    match(await run('produce wrong -p 1', { input: 'x' }).failure(), /has no partition 1/);
    equal(await consume('wrong -e'), '1\n');
  });

  test('sends no half line if Ctrl-C ends the writer of the pipe first', async () => {
    const input = new PassThrough().end('whole\nha');
    const producer = run('produce halved', { input });
    input.on('end', () => setImmediate(() => producer.interruption.abort()));
    match(await producer.failure(), /interrupted before the end.+1 record read and 1 acknowledged/s);
  });

  test('outlasts SIGHUP without a terminal, but sends no half line of a writer that it has ended', async () => {
    await client.createTopic('hung');
    const script = `exec "$0" src/cli/launch.cjs produce hung -b "$1" < <(printf 'whole\\nha'; read -r)`;
    await using producer = new ChildProgram({
      program: 'bash',
      arguments: ['-c', script, process.execPath, server()],
      hasInput: true,
    });
    await consume('hung -n 1');
    producer.signal('SIGHUP');
    producer.write('\n');
    equal((await producer.exited).code, 2);
    equal(await consume('hung -e'), 'whole\n');
  });

  test('sends a line before the next one comes, and no half line after Ctrl-C', async () => {
    await client.createTopic('slow');
    const input = new PassThrough();
    const typing = run('produce slow', { input });
    input.write('a\nb');
    equal(await consume('slow -n 1'), 'a\n');
    typing.interruption.abort();
    match(await typing.failure(), /interrupted.*\n.* 1 acknowledged/);
  });
});

describe('consume', { timeout: hangLimitMs }, () => {
  test('reads from and until offsets and times', async () => {
    const lines = [0, 1, 2, 3, 4].map((day) =>
      JSON.stringify({ value: `${day}`, timestampMs: Date.UTC(2020, 0, 10 + day) }),
    );
    await client.createTopic('days', 1, { 'retention.ms': '-1' });
    await produce('days --json', lines.join('\n'));
    const cases = {
      '--offset 1 --until-offset 3': '12',
      '--from 2020-01-12T00:00Z --until 2020-01-14T00:00Z': '23',
      '--last 2 -e': '34',
      '--last 9 -n 3': '012',
      '--from end -e': '',
      '--until now': '01234',
    };
    for (const [options, values] of Object.entries(cases)) {
      equal(await consume(`days -f %v ${options}`), values, options);
    }
    match(await run('consume days --offset 6').failure(), /ends at offset 5/);
    match(await run('consume nights').failure(), /nights does not exist/);

    const deletion = { topics: [{ name: 'days', partitions: [{ partitionIndex: 0, offset: 4n }] }], timeoutMs: 30_000 };
    await askPatiently(client)({ request: deleteRecordsRequest, response: deleteRecordsResponse }, 1, deletion);
    const late = run('consume days --offset 1 -e');
    equal(await late.text(), '4\n');
    match(late.complained, /from 1 to 3 have been deleted/);
  });

  test('--until finds records behind newer ones, but a group commits past none that it leaves out', async () => {
    const lines = [2, 5, 1, 3].map((day) => JSON.stringify({ value: `${day}`, timestampMs: Date.UTC(2020, 0, day) }));
    await client.createTopic('imported', 1, { 'retention.ms': '-1' });
    await produce('imported --json', lines.join('\n'));
    const until = 'imported -f %v --until 2020-01-04T00:00Z';
    equal(await consume(until), '213');
    equal(await consume(`${until} --from 2020-01-02T00:00Z -n 2`), '23');
    equal(await consume(`${until} -g importer`), '2');
    equal(await consume('imported -f %v -e -g importer'), '513');
  });

  test('fails if its output cannot be synced, with or without a group', async () => {
    await produce('unsynced', 'a');
    const sync = () => Promise.reject(new Error('ENOSPC'));
    for (const end of ['-e', '-n 1', '-e -g unsynced']) {
      match(await run(`consume unsynced ${end}`, { sync }).failure(), /standard output: ENOSPC/);
    }
    equal(await consume('unsynced -e -g unsynced'), 'a\n');
  });

  test('warns that a copy can lack keys if a compacted topic grows meanwhile', async () => {
    for (const policy of ['compact', 'delete']) {
      const topic = `copied-${policy}`;
      await client.createTopic(topic, 1, { 'cleanup.policy': policy });
      await produce(`${topic} -k key`, 'old');
      const quiet = run(`consume ${topic} -e`);
      deepEqual([await quiet.text(), quiet.complained], ['old\n', '']);
      const busy = run(`consume ${topic} --offset 0 -e`, {
        beforeWrite: () => produce(`${topic} -k key`, 'new').then(() => null),
      });
      equal(await busy.text(), 'old\n');
      equal(busy.complained.includes('can lack keys'), policy === 'compact');
    }
  });

  test('leaves out aborted and open transactions, and does not count markers', async () => {
    await client.createTopic('paid');
    const roles = { coordinator: askPatiently(client), leader: askPatiently(client) };
    await roles.coordinator(FIND, 2, { key: 'payer', keyType: 1 });
    const producer = new WireProducer('payer', false);
    await producer.init(roles);
    for (const value of 'AbCde') {
      await producer.send(roles, 'paid', value);
      if (value !== 'e') await producer.end(roles, value < 'a');
    }
    const held = run('consume paid -e -f %v');
    equal(await held.text(), 'AC');
    match(held.complained, /an open transaction holds back the newest records of paid-0/);
    equal(await consume('paid -e -f %v --last 1'), 'C');
    equal(await consume('paid -e -f %v --uncommitted'), 'AbCde');
  });

  test('--until in a group ignores a newer record that the group has passed', async () => {
    await produce('unordered -p 0', 'new');
    await consume('unordered -g unordered -e');
    await produce('unordered -p 0 --timestamp 3h', 'old');
    equal(await consume('unordered -g unordered --until 1h'), 'old\n');
  });

  test('--until in a group does not stop at markers or aborted records', async () => {
    await client.createTopic('dated', 1, { 'retention.ms': '-1' });
    const roles = { coordinator: askPatiently(client), leader: askPatiently(client) };
    await roles.coordinator(FIND, 2, { key: 'dater', keyType: 1 });
    const years = [2020, 2022, 2020, 2022, 2020];
    const producer = new WireProducer('dater', false, () => Date.UTC(years.shift()!));
    await producer.init(roles);
    for (const value of 'AbCDE') {
      await producer.send(roles, 'dated', value);
      await producer.end(roles, value < 'a');
    }
    equal(await consume('dated -g dated -f %v --until 2021-01-01T00:00Z'), 'AC');
    equal(await consume('dated -g dated -f %v -n 2'), 'DE');
  });

  test('fails if Ctrl-C comes before the end that it was given', async () => {
    await produce('saved', numberedLines(30_000));
    const beforeWrite = ({ interruption }: Run): null => (interruption.abort(), null);
    for (const end of ['-e', '-n 30000', '--until-offset 30000', '-e -g saver']) {
      match(await run(`consume saved ${end}`, { beforeWrite }).failure(), /interrupted before the end/, end);
    }
    await run('consume saved', { beforeWrite }).text();
  });

  test('fails if its reader leaves before the end that it was given', async () => {
    const beforeWrite = (): Error => Object.assign(new Error('closed'), { code: 'EPIPE' });
    match(await run('consume saved -e', { beforeWrite }).failure(), /closed before the end/);
  });

  test('escapes records on a terminal', async () => {
    await produce('controls --whole -k \x07 -H a=\r', Buffer.from('\x1b[2J\n\xff', 'latin1'));
    equal(
      await run('consume controls -e -f %k\\t%h\\t%v', { isTerminal: true }).text(),
      '\\u{7}\ta=\\r\t\\u{1b}[2J\\n\\xff',
    );
  });

  test('works between real pipes, and ends quietly behind head', { skip: process.platform === 'win32' }, async () => {
    const script =
      'm() { "$0" src/main.ts "$@"; echo "exit $?" >&2; }; seq 99999 | m produce piped -b $1; m consume piped -b $1 | head -1';
    await using shell = new ChildProgram({ program: 'sh', arguments: ['-c', script, process.execPath, server()] });
    await shell.exited;
    deepEqual(sorted(shell.output), ['1', 'Produced 99,999 records to piped.', 'exit 0', 'exit 0']);
  });
});

describe('consume in a group', { timeout: hangLimitMs }, () => {
  test('commits exactly what was written, whatever ends it', async () => {
    const lines = numberedLines(60_000);
    await produce('work', lines);
    let written = await consume('work -g exact -n 3');
    const endings = [
      [0, () => Object.assign(new Error('closed'), { code: 'EPIPE' })],
      [2, () => new Error('the disk is full')],
      [0, ({ interruption }: Run) => new Promise<null>(() => interruption.abort())],
    ] as const;
    for (const [exitCode, end] of endings) {
      const cut = run('consume work -g exact', { beforeWrite: (own) => (own.output.length === 0 ? null : end(own)) });
      equal(await cut.exitCode, exitCode, cut.complained);
      written += cut.output.toString();
    }
    ok(written.length < lines.length);
    equal(written + (await consume('work -g exact -e')), lines);
  });

  test('commits where it begins before it prints a record', async () => {
    await client.createTopic('begun');
    await produce('begun', 'first');
    let offsets: number[] = [];
    const beforeWrite = async (): Promise<null> => {
      const api = { request: offsetFetchRequest, response: offsetFetchResponse };
      const { topics } = await askPatiently(client)(api, 7, { groupId: 'begun', topics: null });
      offsets = topics.flatMap(({ partitions }) => partitions.map(({ committedOffset }) => committedOffset));
      return null;
    };
    await run('consume begun -g begun --from 1h -e', { beforeWrite }).text();
    deepEqual(offsets, [0]);
  });

  test('refuses a name whose bytes were not UTF-8, because different groups would become one', async () => {
    match(await run('consume work -e -g M\ufffdller').failure(), /must be in UTF-8/);
  });

  test('commits nothing to a topic that has replaced the one that was read', async () => {
    await client.createTopic('replaced');
    await produce('replaced', 'old');
    const beforeWrite = async (): Promise<null> => {
      await client.deleteTopic('replaced');
      await client.createTopic('replaced');
      await produce('replaced', 'new');
      return null;
    };
    await run('consume replaced -g late -e', { beforeWrite }).failure();
    equal(await consume('replaced -g late -e'), 'new\n');
  });

  test('takes a signal that arrives twice for one', { skip: process.platform === 'win32' }, async () => {
    const repeat =
      'process.on("newListener", function add(name) { if (name !== "SIGTERM") return; process.off("newListener", add); process.once(name, () => setImmediate(() => process.kill(process.pid))); })';
    const line = ['src/main.ts', 'consume', 'work', '--from', 'end', '-g', 'twice', '-b', server()];
    await using member = new ChildProgram({
      program: process.execPath,
      arguments: ['--import', `data:text/javascript,${repeat}`, ...line],
    });
    await member.line(/Assigned 1 /);
    member.signal('SIGTERM');
    equal((await member.exited).code, 0);
  });

  test('reads all of a partition that is added later, whatever --from says', async () => {
    for (const topic of ['grown', 'beside']) await client.createTopic(topic);
    const member = run('consume grown -g growing --from now');
    await member.printed(/Assigned 1 /);
    await new CommandRunner(server()).expect('topic partitions grown --count 2 -y');
    await produce('grown -p 1 --timestamp 1h', 'early');
    // Another member starts the rebalance sooner.
    await consume('beside -g growing -e');
    await member.printed(/Assigned 2 /);
    await produce('grown -p 1', 'late');
    await member.printed(/late\n/);
    equal(await member.stop(), 'early\nlate\n');
  });

  test('leaves all of a partition to the next run if it was added just before the stop', async () => {
    await client.createTopic('widened');
    const member = run('consume widened -g widening --from end');
    await member.printed(/Assigned 1 /);
    await new CommandRunner(server()).expect('topic partitions widened --count 2 -y');
    await produce('widened -p 1', 'early');
    equal((await member.stop()) + (await consume('widened -g widening --from end -e')), 'early\n');
  });

  test('begins at the ends of its own start in a partition that it gets later', async () => {
    await client.createTopic('awaited');
    await produce('awaited', 'old');
    await produce('blocking', 'one');
    // A member that cannot write holds up the rebalance.
    const [writing, written] = [Promise.withResolvers<null>(), Promise.withResolvers<null>()];
    const beforeWrite = (): Promise<null> => {
      writing.resolve(null);
      return written.promise;
    };
    const slow = run('consume blocking -g awaiting -n 1', { beforeWrite });
    await writing.promise;
    const member = run('consume awaited -g awaiting --from end -e');
    await member.printed(/Joining/);
    await produce('awaited', 'meanwhile');
    written.resolve(null);
    await slow.text();
    equal(await member.text(), 'meanwhile\n');
  });

  test('does not hold up a rebalance while it waits for a transaction', async () => {
    await produce('pending', 'a\nb');
    await produce('beside', 'c');
    const roles = { coordinator: askPatiently(client), leader: askPatiently(client) };
    for (const keyType of [0, 1]) await roles.coordinator(FIND, 2, { key: 'holder', keyType });
    const producer = new WireProducer('holder', false);
    await producer.init(roles);
    await producer.sendOffset(roles, 'holder', 'pending', 1);
    const waiting = run('consume pending -g holder -e -X request.timeout.ms=2000');
    await waiting.printed(/in an open transaction/);
    equal(await consume('beside -g holder -e'), 'c\n');
    await producer.end(roles, true);
    equal(await waiting.text(), 'b\n');
  });

  test('suggests a reset for a commit beyond the end', async () => {
    await client.createTopic('overshot');
    await produce('overshot', 'only');
    await consume('overshot -g far -e');
    const api = { request: offsetCommitRequest, response: offsetCommitResponse };
    const topics = [
      { name: 'overshot', partitions: [{ partitionIndex: 0, committedOffset: 9, committedMetadata: '' }] },
    ];
    await askPatiently(client)(api, 7, { groupId: 'far', memberId: '', topics });
    const advice = /run: millrace (group reset -b \S+ far .*)/.exec(await run('consume overshot -g far -e').failure());
    ok(advice);
    await new CommandRunner(server()).expect(`${advice[1]} -y`);
    equal(await consume('overshot -g far -e'), 'only\n');
  });

  test('reads all of a partition that is added between two runs, also after a reset', async () => {
    const cli = new CommandRunner(server());
    await client.createTopic('spread');
    await cli.expect('group reset spreading -t spread --to-latest -y');
    await consume('spread -g spreading --from end -e');
    await cli.expect('topic partitions spread --count 2 -y');
    await produce('spread -p 1', 'early');
    equal(await consume('spread -g spreading --from end -e'), 'early\n');
  });

  test('a reset warns of partitions in which a replay would lack records', async () => {
    const cli = new CommandRunner(server());
    await client.createTopic('replayed', 2);
    await produce('replayed -p 1', 'unread');
    await cli.expect('group reset narrow -t replayed:0 --to-earliest -y');
    await cli.expect('group reset wide -t replayed --to-latest -y');
    await cli.expect('group reset narrow --to-offset 1 --dry-run', /also skips records of replayed-1/);
    await cli.expect('group reset wide --to-group narrow --dry-run', /narrow has no offset in replayed-1/);
  });

  test('shares the partitions with kcat, and takes them back', { skip: skipKcat }, async () => {
    await client.createTopic('shared', 2);
    const send = (value: string): Promise<string> =>
      produce('shared --json', [0, 1].map((partition) => JSON.stringify({ partition, value })).join('\n'));
    await send('a');
    const ours = run('consume shared -g mixed -f %v');
    await ours.printed(/^aa$/);
    await using theirs = new ChildProgram({
      program: kcat,
      arguments: ['-b', server(), '-quc1', '-G', 'mixed', 'shared'],
    });
    await ours.printed(/Assigned 1 partition/);
    await send('b');
    await theirs.exited;
    await send('c');
    await ours.printed(/cc$/);
    deepEqual([await ours.stop(), theirs.output], ['aabcc', 'b']);
  });
});

test('consume joins no group if its properties forbid commits', { timeout: hangLimitMs }, async () => {
  await produce('peeked', 'a');
  const line = 'peeked -e -X enable.auto.commit=false';
  match(await run(`consume ${line} -g peeking`).failure(), /^millrace: enable.auto.commit is off \(-X\)/);
  equal(await consume(line), 'a\n');
  equal(await consume(`${line} -g peeking -X enable.auto.commit=true`), 'a\n');
});

test('consume understands how kcat forbids and allows commits', { timeout: hangLimitMs }, async () => {
  await produce('stored', 'a');
  const line = 'stored -e -g storing -X enable.auto.commit=1 -X enable.auto.offset.store';
  match(await run(`consume ${line}=false`).failure(), /^millrace: enable.auto.offset.store is off/);
  equal(await consume(`${line}=t`), 'a\n');
});
