/**
 * Returns the candidate that is most similar to a misspelled name, or null if more than a third of the letters differ
 * in all of them. An insertion, a deletion, a replacement or a swap of two neighbours counts as one difference.
 * The name of a time never leads to that of a size, nor the other way round.
 */
export function nearestName(written: string, candidates: Iterable<string>): string | null {
  const text = written.toLowerCase();
  const unfit = OF_TIME.test(text) ? OF_SIZE : OF_SIZE.test(text) ? OF_TIME : null;
  let best: string | null = null;
  let bestDistance = Math.max(1, Math.floor(text.length / 3)) + 1;
  for (const candidate of candidates) {
    if (Math.abs(candidate.length - text.length) >= bestDistance || unfit?.test(candidate)) continue;
    const distance = editDistance(text, candidate.toLowerCase());
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

const OF_TIME = /\.(?:ms|(?:sec|second|minute|hour|day|week)s?)$/;
const OF_SIZE = /\.(?:bytes|[kmgt]i?b)$/;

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
