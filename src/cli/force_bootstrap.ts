import { isatty } from 'node:tty';
import type { Output } from './command_line.ts';

const STANDARD_INPUT = 0;

const MEANING = `--force-bootstrap makes this node the first one of a new cluster, without asking the other seeds. Use it only if the
majority of them is lost for good. If they still run, there are two clusters afterwards, and clients may write to either.
Nodes of an old cluster do not join the new one before their data directories are removed.
`;

/** Says what a forced bootstrap means, and asks on the terminal unless there was `--yes`. Returns whether to go on. */
export async function confirm({ yes }: { readonly yes?: boolean }, output: Output): Promise<boolean> {
  output.complain(MEANING);
  if (yes === true) return true;
  if (!isatty(STANDARD_INPUT)) {
    output.complain('millrace: nobody can confirm this, because standard input is no terminal; add --yes\n');
    return false;
  }
  // Loaded only here, because every start would pay for it.
  const { createInterface } = process.getBuiltinModule('node:readline/promises');
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  // Ctrl-D closes the terminal without an answer.
  const closed = new Promise<string>((resolve) => terminal.once('close', () => resolve('')));
  const answer = await Promise.race([terminal.question('Form a new cluster? Type yes: '), closed]);
  terminal.close();
  return answer.trim().toLowerCase() === 'yes';
}
