import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { CommandContext } from '../../../src/tools/common/entry.ts';
import { addTokenVerbs, type TokenCommand, type TokenRequest } from '../../../src/tools/token/token_arguments.ts';
import { only, run } from '../../cli/run_command.ts';

async function read(line: string) {
  let asked = null as TokenRequest | null;
  const note =
    ({ end }: CommandContext) =>
    (request: TokenRequest) => {
      asked = request;
      return Promise.resolve(end(7));
    };
  const entry = only({
    token: (command, context) => addTokenVerbs(command, note(context)),
  });
  return { ...(await run(line.split(' '), {}, entry)), asked };
}

test('the commands about tokens are read with their options', async () => {
  const token = {
    kind: 'create token',
    role: 'any',
    lifetimeMs: 86_400_000,
    isReusable: false,
    description: '',
  } as const;
  const lines: readonly (readonly [string, TokenCommand])[] = [
    ['token create', token],
    [
      'token create --ttl 30m --role broker --reusable',
      { ...token, role: 'broker', lifetimeMs: 1_800_000, isReusable: true },
    ],
    ['token list', { kind: 'list tokens' }],
    ['token revoke f00d', { kind: 'revoke token', tokenId: 'f00d' }],
    ['token revoke f00d.its-secret', { kind: 'revoke token', tokenId: 'f00d' }],
  ];
  for (const [line, command] of lines) {
    const { asked, request } = await read(`${line} -b a:1 -o json`);
    deepEqual(asked, { command, client: { servers: 'a:1', commandConfig: null, output: 'json' } });
    deepEqual(request, { kind: 'end', exitCode: 7 });
  }
});

test('wrong options are refused with 2', async () => {
  const votingBroker = 'token create --role broker --voter-directory bdZd3u_BTRuI7DXw33ZEeA';
  for (const line of [
    'token create --ttl 3',
    'token create --ttl 366d',
    'token create --role chef',
    'token revoke',
    votingBroker,
  ]) {
    const { asked, request, complained } = await read(line);
    equal(asked, null);
    deepEqual(request, { kind: 'end', exitCode: 2 }, line);
    match(complained, /^millrace: /);
  }
});
