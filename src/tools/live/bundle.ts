import { existsSync } from 'node:fs';
import { access, constants, open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { gzipSync } from 'node:zlib';
import { createTar } from 'nanotar';
import { AdminError, orFailure } from '../../admin/admin_error.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { bytesText } from '../../base/figures.ts';
import { visibleJson, visibleText } from '../../base/visible_text.ts';
import type { Report } from '../common/cluster_command.ts';
import { writeError } from '../common/file_errors.ts';
import type { Output } from '../common/output.ts';
import { Progress } from '../common/progress.ts';
import { PARTS } from './bundle_parts.ts';

/**
 * Gathers all parts at once. A part that fails is named in the archive, and keeps no other out of it.
 *
 * @param version of this program. Brokers do not tell theirs.
 */
export async function writeBundle(
  cluster: ClusterClient,
  output: Output,
  path?: string,
  version?: string,
): Promise<Report> {
  if (path === '' || path === '-') {
    throw new AdminError('invalid', 'the bundle goes into a file, not to standard output; name a new file, or none');
  }
  const time = new Date().toISOString();
  const folder = `millrace-debug-${time.replace(/[-:]|\.\d+/g, '')}`;
  const file = path ?? `${folder}.tar.gz`;
  await checkWritable(file);
  const contents = new Map<string, object>();
  const problems: string[] = [];
  const unsupported: string[] = [];
  using progress = new Progress(output, 'gathering parts');
  let done = 0;
  const gather = async ([name, take]: (typeof PARTS)[number]): Promise<void> => {
    using own = cluster.fork();
    const part = await orFailure(take(own));
    progress.show(++done, PARTS.length);
    if (!(part instanceof AdminError)) {
      contents.set(name, part);
      for (const why of new Set(part.missing?.map((node) => node.why))) problems.push(`${name} is incomplete: ${why}`);
    } else if (part.kind === 'unsupported') unsupported.push(name);
    else problems.push(`${name} is left out: ${part.message}`);
  };
  await Promise.all(PARTS.map(gather));
  if (contents.size === 0) throw new AdminError('unavailable', `no part could be gathered; ${problems[0]}`);

  const manifest = {
    time,
    writtenBy: { version, node: process.versions.node, platform: process.platform, arch: process.arch },
    parts: [...contents.keys()].sort(),
    unsupported: unsupported.sort(),
    problems: problems.sort(),
  };
  const files = Array.from(contents.set('manifest', manifest), ([name, content]) => ({
    name: `${folder}/${name}.json`,
    data: `${visibleJson(JSON.stringify(content, masked, 1))}\n`,
  }));
  const archive = gzipSync(Buffer.concat([createTar(files, { attrs: FILE_ATTRIBUTES }), END_OF_TAR]));
  await writeNew(file, archive);
  const lacking = unsupported.length === 0 ? '' : `These parts need a current Millrace: ${unsupported.join(', ')}.\n`;
  return {
    text: `wrote ${visibleText(file)} (${bytesText(archive.length)})\n`,
    note: `${lacking}It names hosts, users, topics, groups and transactional ids. It has no records, and secrets are masked.\n`,
    facts: { file, bytes: archive.length, ...manifest },
    warnings: problems,
    exitCode: problems.length === 0 ? 0 : 1,
  };
}

/** Brokers withhold the configs that they know to be secret. This also hides the logins and queries in URLs. */
function masked(this: { readonly isSensitive?: boolean }, key: string, value: unknown): unknown {
  if (key === 'value' && this.isSensitive === true) return MASK;
  if (typeof value !== 'string') return value;
  return value.replace(/(?<=:\/\/)\S+/g, (rest) => {
    // Either the password has a `?` or the query has an `@`, so any part may be secret.
    if (/^[^?]*\?.*@/.test(rest)) return MASK;
    return rest.replace(/^.*@/, `${MASK}@`).replace(/\?.*/, `?${MASK}`);
  });
}

/** Gathering can take long in an outage, so a wrong name must fail before it. */
async function checkWritable(file: string): Promise<void> {
  if (existsSync(file)) throw existsError(file);
  await access(dirname(file), constants.W_OK).catch((error: Error) => Promise.reject(writeError(file, error)));
}

async function writeNew(file: string, bytes: Uint8Array): Promise<void> {
  let isCreated = false;
  try {
    await using handle = await open(file, 'wx', 0o600);
    isCreated = true;
    await handle.writeFile(bytes);
  } catch (error) {
    if (isCreated) await rm(file, { force: true });
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw writeError(file, error as Error);
    throw existsError(file);
  }
}

function existsError(file: string): AdminError {
  return new AdminError('invalid', `${file} exists already; name a new file`);
}

/** `tar` keeps the owner if root unpacks the archive, and nanotar's default is whoever has the id 1000. */
const FILE_ATTRIBUTES = { mode: '600', uid: 0, gid: 0 };
const MASK = '[hidden]';
/** An archive must end with two empty blocks, or `tar` warns. nanotar only pads it to a multiple of 20 blocks. */
const END_OF_TAR = new Uint8Array(2 * 512);
