import { Properties, PropertiesNodeType } from 'properties-file/parser';
import type { ConfigEntry } from './origin.ts';

export interface PropertiesFile {
  readonly entries: readonly ConfigEntry[];
  /** A text for each key that is in the file more than once, with its line numbers. The last value is used. */
  readonly repeated: readonly string[];
  readonly rawLines: readonly RawLine[];
}

/** A line of an entry, as it is written. */
interface RawLine {
  /** The key of the entry. */
  readonly name: string;
  readonly line: number;
  readonly text: string;
  /** Whether the line follows a backslash. */
  readonly isContinuation: boolean;
}

/** Why a text is not a valid properties file. */
export class BrokenProperties {
  /** An error message that contains the path of the file. */
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

/** Parses the text of a Java properties file. `path` is only used in messages. */
export function readProperties(text: string, path: string): PropertiesFile | BrokenProperties {
  const parsed = parse(text);
  if (typeof parsed === 'string') return new BrokenProperties(`${path} is not a valid properties file: ${parsed}`);
  const entries: ConfigEntry[] = [];
  const lines = new Map<string, number[]>();
  for (const node of parsed.nodes) {
    if (node.type !== PropertiesNodeType.PROPERTY) continue;
    const line = node.startingLineNumber;
    entries.push({
      name: node.key,
      text: node.value,
      isSecret: false,
      origin: { kind: 'file', place: `${path}:${line}` },
    });
    lines.set(node.key, [...(lines.get(node.key) ?? []), line]);
  }
  const repeated = [...lines]
    .filter(([, where]) => where.length > 1)
    .map(([name, where]) => `${name} (lines ${where.join(', ')} of ${path})`);
  const rawLines = parsed.nodes
    .filter((node) => node.type === PropertiesNodeType.PROPERTY)
    .flatMap((node) =>
      node.rawLines.map((raw, at) => ({
        name: node.key,
        line: node.startingLineNumber + at,
        text: raw,
        isContinuation: at > 0,
      })),
    );
  return { entries, repeated, rawLines };
}

/** The package throws if `\u` is not followed by four hexadecimal digits. Returns its message then. */
function parse(text: string): Properties | string {
  try {
    return new Properties(withoutLoneBackslashes(text));
  } catch (error) {
    return error instanceof Error ? error.message : 'it cannot be parsed';
  }
}

/**
 * Removes each backslash that is alone in its line and continues no value. Java skips such a line. The package would take a
 * comment behind it for a key, and a backslash at the end of that comment would then swallow the next config.
 */
function withoutLoneBackslashes(text: string): string {
  let isContinued = false;
  return text.replace(/([^\r\n]*)(\r\n?|\n|$)/g, (whole, line: string, end: string) => {
    if (!isContinued && /^[ \t\f]*[#!]/.test(line)) return whole;
    // Without the space, a CR before this line and an LF after it would join into one line break.
    if (!isContinued && /^[ \t\f]*\\$/.test(line)) return ` ${end}`;
    let backslashes = 0;
    while (line.at(-1 - backslashes) === '\\') backslashes++;
    isContinued = backslashes % 2 === 1;
    return whole;
  });
}
