import { Properties } from 'properties-file/parser';
import { assert } from '../base/assert.ts';

/** A key and its new value. The value must not contain characters that need an escape. */
export interface PropertyChange {
  readonly name: string;
  readonly text: string;
}

export interface EditedProperties {
  readonly text: string;
  /** Removed (`-`) and added (`+`) lines with their line numbers. Empty if nothing had to change. */
  readonly diff: readonly string[];
}

/**
 * Sets keys in the text of a valid properties file. Every other byte stays the same: comments, order, unknown keys,
 * line endings. If a key occurs twice, the last one is changed, because that one is used. A new key is added at the
 * end.
 */
export function editProperties(text: string, changes: readonly PropertyChange[]): EditedProperties {
  // The byte order mark would be lost with the first line, and UTF-16 cannot be read without it.
  const mark = text.startsWith('\ufeff') ? '\ufeff' : '';
  let edited = text.slice(mark.length);
  const diff: string[] = [];
  for (const change of changes) {
    assert(/^[\w.,:-]+$/.test(change.text), 'the value needs no escapes');
    edited = setProperty(edited, change, diff);
  }
  return { text: mark + edited, diff };
}

function setProperty(text: string, { name, text: value }: PropertyChange, diff: string[]): string {
  const node = new Properties(text).getPropertyNodes(name).at(-1);
  const lines = text.split(/(?<=\r\n|\n|\r(?!\n))/);
  if (node === undefined) {
    const end = /\r\n|\n|\r/.exec(text)?.[0] ?? '\n';
    const line = `${name}=${value}`;
    const isOpen = text !== '' && !/[\r\n]$/.test(text);
    // Without an empty line, a last backslash would make the new key a part of the value in front of it.
    const isContinued = /\\\r?\n?$/.test(text);
    const count = lines.filter((one) => one !== '').length + Number(isContinued);
    diff.push(`+${count + 1}: ${line}`);
    return `${text}${isOpen ? end : ''}${isContinued ? end : ''}${line}${end}`;
  }
  if (node.value === value) return text;
  const { startingLineNumber: first, endingLineNumber: last } = node;
  const went = lines.slice(first - 1, last);
  const separator = `${node.separatorLeading}${node.separatorChar ?? (node.separatorLeading === '' ? '=' : '')}`;
  const came = `${node.leadingWhitespace}${node.escapedKey}${separator}${node.separatorTrailing}${value}`;
  went.forEach((line, index) => diff.push(`-${first + index}: ${line.replace(/[\r\n]+$/, '')}`));
  diff.push(`+${first}: ${came}`);
  const end = /[\r\n]*$/.exec(went.at(-1) ?? '')?.[0] ?? '';
  return [...lines.slice(0, first - 1), `${came}${end}`, ...lines.slice(last)].join('');
}
