import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { chmodSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { COMMANDS } from '../../src/cli/command_table.ts';
import { toolUrl } from '../../src/platform/program_files.ts';
import type { Entry } from '../../src/tools/common/entry.ts';
import { fileOf, run, scratchDirectory } from './run_command.ts';

const directory = scratchDirectory();

test('a wrong argument is reported in one sentence, and the exit code is 1', async () => {
  const wrong: readonly (readonly [readonly string[], RegExp])[] = [
    [['--prot', '1'], /^millrace: unknown option '--prot' \(Did you mean --port\?\)\n$/],
    [['--port', '70000'], /^millrace: option '-p, --port <number>' argument '70000' is invalid\. It must be .*\n$/],
    [['--shards', '0'], /^millrace: .* It must be a number from 1 to 62\.\n$/],
    [['tune', '--rounds', '0'], /^millrace: .* It must be a number from 1 to 100\.\n$/],
    [['tune', '--seconds', '1e3'], /^millrace: .* It must be a number from 0\.05 to 600\.\n$/],
    [['tune', '--for', 'fun'], /^millrace: .* It must be throughput or cpu\.\n$/],
    [['tune', '--only', 'fun'], /^millrace: .* It must be shards, flush or arena\.\n$/],
    [['tune', '--apply'], /^millrace: --apply needs --config FILE, the file to change\n$/],
    [
      ['tune', '--apply', '-c', 'f', '--no-bench'],
      /^millrace: --apply cannot be used with --no-bench, because it needs measurements\n$/,
    ],
    [['tune', '-c', '/no/such/file'], /^millrace: Cannot read \/no\/such\/file: the file does not exist\n$/],
    [['--override', 'novalue'], /^millrace: .* It must be key=value\.\n$/],
    [['-o', 'ssl.key.password:hunter2'], /argument 'ssl\.key\.password…' is invalid\. It must be key=value\.\n$/],
    [['format', '--add-scrum=[password=hunter2]'], /^millrace: unknown option '--add-scrum'[^=]*$/],
    [['--secure=true'], /write it without a value/],
    [['format', '-phunter2'], /^millrace: unknown option '-p…'; --help lists the options\n$/],
    [['--nonsense'], /^millrace: unknown option '--nonsense'; --help lists the options\n$/],
    [['dump', 'data/orders-0'], /^millrace: unknown command 'dump'; see millrace --help\n$/],
    [['topcs'], /^millrace: unknown command 'topcs' \(Did you mean topic\?\)\n$/],
    [['help', 'topc'], /Did you mean topic\?/],
    [['lag', 'packers'], /Did you mean group lag\?/],
    [['console'], /each node serves the console/],
    [['docter'], /^millrace: unknown command 'docter' \(Did you mean doctor\?\)\n$/],
    [['profles', 'list', '-o', 'json'], /^millrace: unknown command 'profles' \(Did you mean profile\?\)\n$/],
    [['config', 'chek'], /^millrace: unknown command 'chek' \(Did you mean check\?\)\n$/],
    [['frobnicate'], /^millrace: unknown command 'frobnicate'; see millrace --help\n$/],
    [['config', 'check'], /^millrace: missing the file; try millrace config check server\.properties\n$/],
    [['server.properties'], /^millrace: unknown command 'server\.properties'; .*use --config\n$/],
    [['--log.dirs=/d'], /^millrace: 'log\.dirs' is a key of the configuration; use --override log\.dirs=VALUE\n$/],
  ];
  for (const [args, sentence] of wrong) {
    const { request, said, complained } = await run(args);
    deepEqual(request, { kind: 'end', exitCode: 1 }, args.join(' '));
    match(complained, sentence);
    equal(said, '');
  }
});

test('options before the name of a command are refused if it would miss them, and otherwise get a warning', async () => {
  const [early, late] = [join(directory, 'early'), join(directory, 'late')];
  const format = await run(['--config', early, 'format', '-d', late]);
  deepEqual(format.request, { kind: 'end', exitCode: 1 });
  equal(format.complained, "millrace: options before the command have no effect; write --config after 'format'\n");
  ok(!existsSync(late));

  const rejoin = await run(['-d', early, '--yes', 'quorum', 'rejoin', '-d', late]);
  deepEqual(rejoin.request, { kind: 'end', exitCode: 2 });
  match(rejoin.complained, /write --data-dir, --yes after 'rejoin'\n$/);

  const repeated = await run(['-d', early, 'format', '-d', late, '--standalone']);
  deepEqual(repeated.request, { kind: 'end', exitCode: 0 });
  match(repeated.complained, /^warning: .*write --data-dir after 'format'\n$/);

  const start = await run(['-d', early, 'start']);
  deepEqual(start.request, (await run(['start'])).request);
  match(start.complained, /^warning: .*write --data-dir after 'start'\n$/);
  equal((await run(['-d', early])).complained, '');
});

test('an option that stands too early, or is one of another tool, gets a hint', async () => {
  for (const [line, hint] of [
    ['-b a:1 topic list', "write it after 'topic list'"],
    ['txn --profile=p list', "write it after 'transaction list'"],
    ['topic create t --dry-run=false', 'write it without a value, or leave it out'],
    ['-o json topic list', 'write -o json after the command'],
    ['config show -o json', '--override here; with topic, group and the like, write -o json after the command'],
    ['topic --bootstrap-server a:1 --list', "write 'millrace topic list', and then the options"],
    ['topic create --topic t', "write 'millrace topic create TOPIC'"],
    ['topic alter t --partitions 3', "use 'millrace topic partitions'"],
    ['consume --topic t', "write 'millrace consume TOPIC'"],
    ['group describe --group g', "write 'millrace group describe GROUP'"],
    ['consume t --from-beginning', 'use --from start, which is the default'],
    ['produce t --from-beginning', '--help lists the options'],
    [
      'user create ann --password=hunter2',
      "'--password'; use --password-file, because other users can see a command line",
    ],
  ] as const) {
    const { complained } = await run(line.split(' '));
    ok(complained.endsWith(`${hint}\n`), complained);
  }
});

test('--help and --version print what they say', async () => {
  const help = await run(['--help']);
  deepEqual(help.request, { kind: 'end', exitCode: 0 });
  for (const text of ['--port', '--data-dir', '--shards', '--config', '--override', 'config', 'Examples:']) {
    match(help.said, new RegExp(text));
  }
  equal((await run(['--version'])).said, '1.2.3\n');
});

test('help is a command, too', async () => {
  match((await run(['help'])).said, /^Usage: millrace \[options\] \[command\]\n/);
  match((await run(['help', 'format'])).said, /^Usage: millrace format /);
  match((await run(['help', 'topic', 'create'])).said, /^Usage: millrace topic create /);
  match((await run(['config', 'help', 'show'])).said, /^Usage: millrace config show /);
});

test('every command takes the configuration file as an argument or an option', async () => {
  const file = fileOf(directory, 'node.id=4\nnum.partitions=x');
  for (const command of [['config', 'check'], ['config', 'show'], ['format'], ['tune']]) {
    for (const args of [[file], ['--config', file]]) {
      const { complained } = await run([...command, ...args]);
      match(complained, /num\.partitions = x .*server\.properties:2\)/, [...command, ...args].join(' '));
    }
  }
});

test('a start file that is invalid or cannot be read is refused with its name, and nothing is changed', async () => {
  const dataDirectory = join(directory, 'untouched');
  const unreadable = fileOf(directory, `log.dirs=${dataDirectory}`);
  const cases: [string, RegExp][] = [
    [directory, /Cannot read .*: it is a directory\n$/],
    [join(directory, 'nothing'), /Cannot read .*: the file does not exist\n$/],
  ];
  for (const [file, told] of cases) {
    for (const command of [
      ['config', 'check', file],
      ['config', 'show', '--config', file],
      ['format', '--config', file],
    ]) {
      const { request, said, complained } = await run(command);
      deepEqual(request, { kind: 'end', exitCode: 1 }, command.join(' '));
      match(complained, told);
      equal(said, '');
    }
  }
  const binary = join(directory, 'binary.properties');
  writeFileSync(binary, new Uint8Array([0x1f, 0x8b, 0x08, 0x00, 0x3d, 0x00]));
  match(
    (await run(['config', 'check', binary])).complained,
    /Cannot read .*binary\.properties: it is not a text file\n$/,
  );
  const badEscape = await run(['config', 'check', fileOf(directory, 'num.partitions=\\u12')]);
  match(badEscape.complained, /server\.properties/);
  deepEqual(badEscape.request, { kind: 'end', exitCode: 1 });
  if (process.getuid?.() !== 0) {
    chmodSync(unreadable, 0o000);
    match((await run(['config', 'check', unreadable])).complained, /Cannot read .*: permission denied\n$/);
    chmodSync(unreadable, 0o600);
  }
  const wrong = await run(['format', '--config', fileOf(directory, `log.dirs=${dataDirectory}\nnum.partitions=x`)]);
  match(wrong.complained, /^error: num\.partitions = x .*server\.properties:2\) must be a whole number/);
  ok(!existsSync(dataDirectory));
});

test('a plain start loads no command, and other lines load only those that they can run', async () => {
  const loadedBy = async (...args: readonly string[]): Promise<readonly string[]> => {
    const folders: string[] = [];
    await run(args, {}, (folder) => {
      folders.push(folder);
      return import(toolUrl(folder, 'main').href) as Promise<Entry>;
    });
    return folders;
  };
  deepEqual(await loadedBy('start', '--port', '0'), []);
  deepEqual(await loadedBy('--help'), ['start']);
  deepEqual(await loadedBy('help', 'leave'), ['start', 'cluster']);
  deepEqual(await loadedBy('token', 'list', '--help'), ['token']);
  deepEqual(await loadedBy('token', 'revoke', 'log', '--help'), ['token']);
});

test('each row of the table has the usage that its entry defines', async () => {
  const { said } = await run(['--help']);
  for (const { name } of COMMANDS) {
    // As the value of an option, the name loads the command and does not run it.
    equal((await run(['--config', name, '--help'])).said, said, name);
  }
});

test('a value that covers all named topics or partitions cannot be given once for each', async () => {
  const options = {
    'topic records-delete': ['before-offset', 'before-time'],
    'topic create': ['partitions', 'replication-factor'],
    'group reset': ['to-offset', 'to-time', 'shift-by', 'to-group'],
    'transaction abort': ['start-offset'],
    consume: ['offset', 'from', 'last', 'until', 'until-offset', 'group'],
    produce: ['key', 'partition', 'timestamp'],
  };
  for (const [command, names] of Object.entries(options)) {
    for (const name of names) {
      const option = `--${name}=${/time|from|until$/.test(name) ? '1h' : 1}`;
      match((await run([...command.split(' '), option, option])).complained, /must be the only one/, option);
    }
  }
});

test('an argument that was not UTF-8 gets a warning that does not repeat it', async () => {
  for (const option of ['--data-dir', '-d']) {
    const { request, complained } = await run([option, 'M\ufffdller']);
    equal(request.kind, 'start');
    match(complained, /^warning: argument 2 is not in UTF-8[ -~]+\n$/);
  }
});

test('an option does not take the next option for its value', async () => {
  const outcomes = [
    ['consume t -g -e', /^millrace: -g has no value, because -e follows it; .* --group=VALUE\n$/],
    ['consume t -g --help', /-g has no value/],
    ['consume t -g --command-property=sasl.password=hunter2', /because --command-property follows/],
    ['acl create --principal a --consumer --topic t --group --deny', /--group has no value/],
    ['consume t -g -n5', /-g has no value, because -n follows/],
    ['consume t -g -en5', /-g has no value, because -e follows/],
    ['consume t -g -Xsasl.password=hunter2', /because -X follows/],
    ['consume t -eg --uncommitted', /-g has no value, because --uncommitted follows/],
    ['consume t -g --from-beginning', /because --from-beginning follows/],
    ['consume -g -- t', /because -- follows/],
    ['quota list --user --bootstrap-controller=c:1', /because --bootstrap-controller follows/],
    ['consume t -eg=secret', /the = after -g counts as part of its value/],
    ['consume t -g= -e', /the = after -g counts as part of its value/],
    ['produce t -K= -D=', /host:port/],
    ['consume t -g ---', /host:port/],
    ['consume t -gbig -e', /host:port/],
    ['acl list --delegation-token -tAj17HxjTtKAZwcJFADyA', /host:port/],
    ['consume t --group=-e -e', /host:port/],
    ['consume t -g -export --null - --from -5m', /host:port/],
  ] as const;
  for (const [line, outcome] of outcomes) {
    const { request, complained } = await run([...line.split(' '), '-b', '']);
    deepEqual(request, { kind: 'end', exitCode: 2 }, line);
    match(complained, outcome);
  }
  match((await run(['consume', '-b', '', '--', '-g', '-e'])).complained, /host:port/);
  for (const command of [[], ['start']]) {
    const { request, complained } = await run([...command, '-d', '--port=1']);
    equal(request.kind, 'start');
    match(complained, /^warning: -d has no value/);
  }
});

test('commands that were released without that check only warn', async () => {
  match((await run(['format', '-t', '-c', 'missing.properties'])).complained, /^warning: -t has no value/);
  const token = ['token', 'create', '--description', '--role=broker for rack 2', '-b', ''];
  match((await run(token)).complained, /^warning: --description has no value/);
  match((await run(['cluster', 'elect', '--topic', '--unclean', '-b', ''])).complained, /^millrace: --topic has no/);
});

test('a start with --secure is refused for each slip', async () => {
  for (const [line, message] of [
    ['--secure start', /^millrace: .*--secure after/],
    ['--data-dir --secure', /^millrace: .*--secure follows/],
    ['start -d --secure', /^millrace: .*--secure follows/],
    ['-o millrace.secure=true start', /^millrace: .*--override after/],
    ['-d --override=millrace.secure=true', /^millrace: .*--override follows/],
    ['-o millrace.secure=True start', /^millrace: .*--override after/],
    ['-d --secure=true', /^millrace: .*--secure follows/],
    ['-c a -c b --secure', /^millrace: only one of/],
  ] as const) {
    const { request, complained } = await run(line.split(' '));
    deepEqual(request, { kind: 'end', exitCode: 1 }, line);
    match(complained, message);
  }
  equal((await run(['start', '--secure'])).request.kind, 'start');
});

test('no override turns --secure off', async () => {
  const { said } = await run('config show -o millrace.secure=false --secure --seeds 127.0.0.1:9093'.split(' '));
  match(said, /^millrace\.secure ?= ?true/m);
});

test('a second start file gets a warning, because only one is read', async () => {
  for (const line of ['--config a --config=b', '-ca -c b', 'start a -c b', 'config check -c a b']) {
    match((await run(line.split(' '))).complained, /^warning: only one of the files (?:a, b|b, a) is read/, line);
  }
  for (const line of ['-c a', 'start a', 'start a -c a']) equal((await run(line.split(' '))).complained, '', line);
  match((await run(['topic', 'create', 't', '-c', 'a=1', '-c', 'b=2', '-b', ''])).complained, /^error: /);
});

test('a credential without its option is refused, and not printed', async () => {
  const { complained } = await run(['format', '-c', 'a', 'SCRAM-SHA-512=[name=c,password=hidden]']);
  deepEqual([complained.includes('its own --add-scram'), complained.includes('hidden')], [true, false]);
  const shown = await run(['config', 'show', '-c', 'a', 'ssl.key.password=hidden']);
  match(shown.complained, /files a, ssl\.key\.password=\.\.\. is read/);
});

test('an option that is appended after -- gets a warning, but the first name there does not', async () => {
  const complaintOf = async (line: string) =>
    (await run([...line.split(' ').slice(0, 2), '-b', '', ...line.split(' ').slice(2)])).complained;
  match(await complaintOf('transaction abort -- -a --yes'), /^warning: --yes counts as a name.*\n.*too many arguments/);
  match(await complaintOf('group delete -- -a -y'), /^warning: -y counts as a name here; write options before the --/);
  match(await complaintOf('group delete -- -a --profile=test'), /^warning: --profile counts as a name here/);
  for (const line of ['group delete -- --yes', 'group delete --yes -- -a -c']) {
    match(await complaintOf(line), /^error: /);
  }
});
