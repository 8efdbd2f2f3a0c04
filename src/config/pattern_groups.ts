/** Finds the groups of a translated pattern that JavaScript treats differently from Java. */

/**
 * Whether the pattern has a group such as `(?i:cn)`. V8 applies such flags to the wrong letters, depending on how much the
 * thread has compiled before. On Node 26.10, `(?i:b|a)` can miss an `A`, and `(?i:b?)a?` can match it.
 */
export function hasGroupWithFlags({ source }: RegExp): boolean {
  return /\(\?[-ims]/.test(source.replace(ESCAPES_AND_CLASSES, '.'));
}

/**
 * Returns the numbers and names of the groups within a repeated group. JavaScript empties them at each repetition, while Java
 * keeps their last match. So different subjects could get the same user name. A repeated group that can be empty counts too,
 * because only Java ends with an empty round.
 */
export function groupsWithinRepetitions({ source }: RegExp): ReadonlySet<number | string> {
  const repeated = quantifiedGroupsOf(source).filter(({ quantifier }) => !/^(?:\?|\{0,1\})/.test(quantifier));
  return new Set(
    repeated.flatMap(({ alternatives, own, inner }) => inner.concat(alternatives.some(canBeEmpty) ? own : [])),
  );
}

/**
 * Whether a repeated group can match a run of one letter or digit in several ways, as in `(\w+-?)+` or `(\w|\d)+`. Java remembers
 * what has failed. JavaScript tries all ways, so each character of a name that does not fit doubles the time.
 */
export function repeatsAmbiguously({ source }: RegExp): boolean {
  return quantifiedGroupsOf(source).some(
    ({ alternatives, quantifier }) => MANY_ROUNDS.test(quantifier) && isAmbiguous(alternatives),
  );
}

/**
 * Whether an optional or repeated group prefers to match nothing, although it can match more. Java then leaves it empty.
 * JavaScript rejects an empty round and takes more, so `(.*?)?CN=(\w+).*` would make `admin` of `CN=alice,CN=admin`.
 */
export function skipsEmptyRound({ source }: RegExp): boolean {
  return quantifiedGroupsOf(source).some(({ alternatives, quantifier }) => {
    if (!TAKES_MORE.test(quantifier)) return false;
    const last = alternatives.at(-1)!;
    // Without a lazy quantifier or a choice, the empty match comes last.
    const mayTryShorterFirst = /[?*+}]\?|\|/.test(last.replace(ESCAPES_AND_CLASSES, '.'));
    return alternatives.slice(0, -1).some(canBeEmpty) || (mayTryShorterFirst && canBeEmpty(last));
  });
}

/** Whether a pattern can match nothing at some place of some text. So each assertion is assumed to hold. */
function canBeEmpty(pattern: string): boolean {
  const withoutAssertions = pattern.replace(TOKENS, (token) => {
    if (/^\(\?<?[=!]$/.test(token)) return '(?:|';
    return /^(?:[$^]|\\[bB])$/.test(token) ? '(?:)' : token;
  });
  return new RegExp(`^(?:${withoutAssertions})$`, 'u').test('');
}

/**
 * Whether the first match may end before a text that the pattern matches as a whole. That takes a choice which can prefer the
 * shorter way: a lazy quantifier, alternatives, or a group with a quantifier. A final `$` or `.*` rules it out.
 */
export function canEndEarly({ source }: RegExp): boolean {
  let hasChoice = false;
  let previous = '';
  /** For the pattern and each open group, whether its earlier alternatives and its present one run to the end of the text. */
  const open = [{ earlier: true, present: false }];
  for (const [token, quantifier] of source.replace(/\\[upP]\{\w+\}/g, 'x').matchAll(TOKENS)) {
    const group = open.at(-1)!;
    hasChoice ||= token === '|' || quantifier !== undefined || (token === '?' && /^[?*+}]$/.test(previous));
    if (token === '|') Object.assign(group, { earlier: group.earlier && group.present, present: false });
    else if (token.startsWith('(')) open.push({ earlier: !/[=!]$/.test(token), present: false });
    else if (token.startsWith(')')) {
      open.pop();
      open.at(-1)!.present = group.earlier && group.present && quantifier === undefined;
    } else group.present = token === '$' || (previous === ANY_CHARACTER && /^[*+]$/.test(token));
    previous = token;
  }
  return hasChoice && !(open[0]!.earlier && open[0]!.present);
}

/** The dot of Java, which takes U+0085 for a line break too. */
export const ANY_CHARACTER = String.raw`[^\n\r\x85\u2028\u2029]`;

interface QuantifiedGroup {
  readonly alternatives: readonly string[];
  /** Such as `?`, `*?` or `{1,3}`. */
  readonly quantifier: string;
  /** Its number and name, if it captures. */
  readonly own: readonly (number | string)[];
  /** The numbers and names of the capturing groups within it. */
  readonly inner: readonly (number | string)[];
}

function quantifiedGroupsOf(source: string): QuantifiedGroup[] {
  const groups: QuantifiedGroup[] = [];
  const captures: (number | string)[] = [];
  let count = 0;
  /** The pattern itself, and each group that is not closed yet. */
  const open = [{ opening: '', alternatives: [''], ownFrom: 0, innerFrom: 0 }];
  const append = (text: string): void => {
    const { alternatives } = open.at(-1)!;
    alternatives.push(alternatives.pop()! + text);
  };
  for (const [token, quantifier] of source.matchAll(TOKENS)) {
    if (token === '|') open.at(-1)!.alternatives.push('');
    else if (token.startsWith('(')) {
      const ownFrom = captures.length;
      if (token === '(') captures.push(++count);
      else if (token.endsWith('>')) captures.push(++count, token.slice('(?<'.length, -1));
      open.push({ opening: token, alternatives: [''], ownFrom, innerFrom: captures.length });
    } else if (token.startsWith(')')) {
      const { opening, alternatives, ownFrom, innerFrom } = open.pop()!;
      const own = captures.slice(ownFrom, innerFrom);
      if (quantifier !== undefined) groups.push({ alternatives, quantifier, own, inner: captures.slice(innerFrom) });
      append(opening + alternatives.join('|') + token);
    } else append(token);
  }
  return groups;
}

/** Whether two of the alternatives match the same run, or one repetition matches as much as two. */
function isAmbiguous(alternatives: readonly string[]): boolean {
  // One more letter follows the run, because a repetition that ends with `$` or `\b` cannot stop within a word.
  const patterns = alternatives.map((one) => new RegExp(`^(?:${one}).$`, 'u'));
  const ways = (run: string): number => patterns.filter((pattern) => pattern.test(run + run[0]!)).length;
  return RUNS.some((run) => ways(run) > 0 && ways(run) + ways(run + run) > 1);
}

/** An escape, a class, the opening of a group, its end with a quantifier, or any other character. */
const TOKENS = /\\.|\[(?:\\.|[^\\\]])*\]|\((?:\?(?:<?[=!]|.*?[:>]))?|\)((?:[?*+]|\{[\d,]+\})\??)?|[^]/g;
const ESCAPES_AND_CLASSES = /\\[upP]\{\w+\}|\\.|\[(?:\\.|[^\\\]])*\]/g;
const MANY_ROUNDS = /^(?:[*+]|\{\d+,(?:\d\d+)?\})/;
/** A quantifier that tries one more round before it goes on, or demands several. */
const TAKES_MORE = /^[?*+]$|,\d*\}$|^\{(?:[2-9]|\d\d)/;
const RUNS = ['a', 'A', '0'].flatMap((one) => [one, one.repeat(2), one.repeat(3)]);
