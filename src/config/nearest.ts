/**
 * Returns the candidate that is most similar to a misspelled name, or null if more than a third of the letters differ
 * in all of them. An insertion, a deletion, a replacement or a swap of two neighbours counts as one difference.
 * The name of a time never leads to that of a size, nor the other way round.
 *
 * A long common prefix does not make two names similar. If no candidate is similar and the name has three or more words, the
 * result is the shortest candidate that has all those words and at most two others.
 */
export function nearestName(written: string, candidates: Iterable<string>): string | null {
  const text = written.toLowerCase();
  const unfit = OF_TIME.test(text) ? OF_SIZE : OF_SIZE.test(text) ? OF_TIME : null;
  let best: string | null = null;
  let bestDistance = Math.max(1, Math.floor(text.length / 3)) + 1;
  const words = text.split('.');
  let longer: string | null = null;
  for (const candidate of candidates) {
    if (unfit?.test(candidate) || opensUnasked(words, candidate)) continue;
    if (candidate.length < (longer?.length ?? Infinity) && leavesOutWords(words, candidate)) longer = candidate;
    if (Math.abs(candidate.length - text.length) >= bestDistance) continue;
    const distance = editDistance(text, candidate.toLowerCase());
    // `hasOtherWords` would reject another unit, such as `ms` for `days`, so it does not apply to times and sizes.
    if (distance < bestDistance && (unfit !== null || !hasOtherWords(words, candidate.toLowerCase(), distance))) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best ?? longer;
}

/** Whether the candidate lets other machines in, although no written word is similar to `remote`. */
function opensUnasked(words: readonly string[], candidate: string): boolean {
  return candidate.endsWith('.remote.enable') && words.every((word) => editDistance(word, 'remote') > 2);
}

/** Whether the candidate has all these words in their order, and at most two others. False for fewer than three words. */
function leavesOutWords(words: readonly string[], candidate: string): boolean {
  if (words.length < 3) return false;
  const all = candidate.split('.');
  if (all.length > words.length + 2) return false;
  return all.reduce((found, word) => found + (word === words[found] ? 1 : 0), 0) === words.length;
}

/** Whether more than half of the letters differ in the words between a long common beginning and end of two names. */
function hasOtherWords(words: readonly string[], candidate: string, distance: number): boolean {
  const [own, other] = [[...words], candidate.split('.')];
  while (own.length > 0 && own[0] === other[0]) for (const list of [own, other]) list.shift();
  while (own.length > 0 && own.at(-1) === other.at(-1)) for (const list of [own, other]) list.pop();
  const lengths = [own, other].map((list) => list.join('.').length);
  if (candidate.length - lengths[1]! < LONG_COMMON_PART) return false;
  return !lengths.includes(0) && distance > Math.ceil(Math.max(...lengths) / 2);
}

const LONG_COMMON_PART = 16;
const OF_TIME = /\.(?:ms|time|(?:sec|second|minute|hour|day|week)s?)$/;
const OF_SIZE = /\.(?:bytes|size|[kmgt]i?b)$/;

/**
 * Returns the end of a sentence about an unknown config. It names a unit that the user has not written: whoever changes
 * only the name in `retention.days=7` loses all records.
 */
export function configSuggestion(written: string, meant: string | null): string {
  if (meant === null) return '';
  const unit = /\.(ms|seconds|minutes|hours|bytes)$/.exec(meant)?.[1];
  if (unit === undefined || written.endsWith(unit) || `${written}s`.endsWith(unit)) return `; did you mean ${meant}?`;
  return `; did you mean ${meant}, with the value converted to ${unit === 'ms' ? 'milliseconds' : unit}?`;
}

export type NameSearch = typeof nearestName;

/** Returns `nearestName` for one request of a client. It gives up after 100 names, because each search is slow. */
export function limitedNameSearch(): NameSearch {
  let searchesLeft = 100;
  return (written, candidates) => (searchesLeft-- > 0 ? nearestName(written, candidates) : null);
}

function editDistance(a: string, b: string): number {
  let beforePrevious: number[] = [];
  let previous = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i += 1) {
    const current = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const replaced = at(previous, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      let distance = Math.min(replaced, at(previous, j) + 1, at(current, j - 1) + 1);
      if (i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1]) {
        distance = Math.min(distance, at(beforePrevious, j - 2) + 1);
      }
      current.push(distance);
    }
    beforePrevious = previous;
    previous = current;
  }
  return at(previous, b.length);
}

function at(row: readonly number[], index: number): number {
  return row[index] ?? Infinity;
}
