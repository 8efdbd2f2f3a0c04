/** These complete the sentence "It must be …". */
export const DURATION_FORMS = 'a duration with a unit, such as 500ms, 30s, 15m, 1h30m or 7d';
export const MOMENT_FORMS =
  "a time such as 2026-03-01, 2026-03-01T14:30 (local), 2026-03-01T14:30:00Z, now, 15m or '15m ago', or milliseconds since 1970";

/** Returns milliseconds, or null if the text has none of the `DURATION_FORMS`. */
export function parseDuration(text: string): number | null {
  let rest = text.trim();
  if (rest === '0') return 0;
  let durationMs = 0;
  do {
    const part = /^(\d+(?:\.\d+)?) ?(ms|min|[smhdw]) ?/.exec(rest);
    if (part === null) return null;
    durationMs += Math.round(Number(part[1]) * UNITS_MS[part[2]!]!);
    rest = rest.slice(part[0].length);
  } while (rest !== '');
  return Number.isSafeInteger(durationMs) ? durationMs : null;
}

/**
 * Returns milliseconds since 1970, or null if the text has none of the `MOMENT_FORMS`. The result is never negative,
 * because ListOffsets gives negative times other meanings.
 */
export function parseMoment(text: string, nowMs: number): number | null {
  const written = text.trim();
  if (written === 'now') return nowMs;
  // Any other number is more likely seconds, or a date such as 20260301143000. As milliseconds it would select all records or none.
  if (/^(?:0|\d{13})$/.test(written)) return Number(written);
  const agoMs = parseDuration(written.replace(/^-| ago$/, ''));
  const momentMs = agoMs === null ? parseDate(written) : nowMs - agoMs;
  return Number.isNaN(momentMs) ? null : Math.max(0, momentMs);
}

/** Rewrites a date in UTC, so that it means the same on a machine in another time zone. Any other text stays. */
export function portableMoment(text: string): string {
  const momentMs = parseDate(text.trim());
  return Number.isNaN(momentMs) ? text : new Date(momentMs).toISOString().replace('.000', '');
}

function parseDate(text: string): number {
  const [, day, time = '00:00', zone = ''] = DATE.exec(text.toUpperCase()) ?? [];
  // JavaScript would turn 30 February into a day in March.
  if (day === undefined || new Date(day).getUTCDate() !== Number(day.slice(-2))) return NaN;
  return Date.parse(`${day}T${time}${zone}`);
}

const DATE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?) ?(Z|[+-]\d\d:?\d\d)?)?$/;
const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};
