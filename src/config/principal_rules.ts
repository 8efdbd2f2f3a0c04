import { compileJavaPattern, groupsOf } from './java_pattern.ts';
import { canEndEarly, groupsWithinRepetitions } from './pattern_groups.ts';
import { InvalidValue } from './value.ts';

/** One rule of `ssl.principal.mapping.rules` (KIP-371), which turns the subject of a certificate into a user name. */
export type PrincipalRule = 'DEFAULT' | Replacement;

/** A pattern of Java, and what takes the place of its matches. The rules for Kerberos names use it too. */
export interface Replacement {
  /** The rule applies if this matches, which is the pattern from the beginning to the end of the subject. */
  readonly whole: RegExp;
  /** Each match of this is replaced. */
  readonly pattern: RegExp;
  /** Texts, and the numbers or names of groups of the pattern. */
  readonly parts: readonly (string | { readonly group: number | string })[];
  /** The first `$n` for which the pattern has no group, or null. `parts` has it as text. */
  readonly missingGroup: string | null;
  readonly letters: 'L' | 'U' | '';
  /** The pattern and the replacement as the user wrote them, for messages. */
  readonly written: readonly [string, string];
}

/** Returns the user name by the first rule that applies, or null if the client is refused. */
export function userOfSubject(rules: readonly PrincipalRule[], subject: string): string | null {
  for (const rule of rules) {
    if (rule === 'DEFAULT') return subject;
    if (rule.whole.test(subject)) return applyReplacement(rule, subject, true);
  }
  return null;
}

/** Whether a rule captures a name, but has only the remains of `$1`. A shell removes `$1`, and sed's `\1` is a digit here. */
export function hasLostReference(rule: PrincipalRule): boolean {
  if (rule === 'DEFAULT' || groupsOf(rule.pattern)!.length === 1) return false;
  const texts = rule.parts.filter((part) => typeof part === 'string');
  // A fixed name such as `broker` is meant. `@`, `app-$1` and `CN=` are not.
  return texts.length === rule.parts.length && /^\P{L}*$|\$\d|=\d*$/u.test(texts.join(''));
}

/**
 * Returns a remark if a rule can leave a part of the subject in the name, and otherwise null. As in Kafka, the whole subject
 * decides whether a rule applies, but the replacement takes the first match, which can be shorter.
 */
export function leftoverRemark(rule: PrincipalRule): string | null {
  if (rule === 'DEFAULT' || !canEndEarly(rule.pattern)) return null;
  const [pattern, replacement] = rule.written;
  const [, flag = '', rest = ''] = /^(?:\^?(\(\?i\)))?\^?(.*)$/s.exec(pattern)!;
  const closed = /\\Q(?!.*\\E)/.test(rest) ? `${rest}\\E` : rest;
  const ruleWith = (text: string): string => `RULE:${text}/${replacement}/${rule.letters}`;
  const corrected = ruleWith(`${flag}^${closed.includes('|') ? `(?:${closed})` : closed}$`);
  const doubling = corrected.includes('\\') ? ' (in a properties file, with each backslash twice)' : '';
  return (
    `has ${ruleWith(pattern)}, which may replace only a part of a subject and keep the rest, so a certificate could get ` +
    `the name of another user; write ${corrected}${doubling}`
  );
}

/** Replaces each match, or only the first, and then changes the case of the letters. */
export function applyReplacement(rule: Replacement, subject: string, replacesAll: boolean): string {
  let user = '';
  let end = 0;
  for (const match of subject.matchAll(rule.pattern)) {
    user += subject.slice(end, match.index);
    for (const part of rule.parts) {
      if (typeof part === 'string') user += part;
      else user += (typeof part.group === 'number' ? match[part.group] : match.groups![part.group]) ?? '';
    }
    end = match.index + match[0].length;
    if (!replacesAll) break;
  }
  user += subject.slice(end);
  return rule.letters === 'L' ? user.toLowerCase() : rule.letters === 'U' ? user.toUpperCase() : user;
}

/** Parses a list of `DEFAULT` and `RULE:pattern/replacement/`, where `L` or `U` may follow for lower or upper case. */
export function parsePrincipalRules(text: string): readonly PrincipalRule[] | InvalidValue {
  const next = /[\s,]*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)\/?)\s*(?:,[\s,]*|$)/y;
  const rules: PrincipalRule[] = [];
  while (next.lastIndex < text.length) {
    const rest = text.slice(next.lastIndex);
    const match = next.exec(text);
    if (match === null) {
      return new InvalidValue(
        `must be a list of DEFAULT and RULE:pattern/replacement/[LU], but contains '${rest}'; write \\/ for a slash within a rule`,
      );
    }
    const [, pattern, replacement, letters] = match;
    const rule =
      pattern === undefined ? 'DEFAULT' : compileReplacement(pattern, replacement!, letters as Replacement['letters']);
    if (rule instanceof InvalidValue) return rule;
    rules.push(rule);
  }
  return rules;
}

export function compileReplacement(
  javaPattern: string,
  replacement: string,
  letters: Replacement['letters'],
): Replacement | InvalidValue {
  const pattern = compileJavaPattern(javaPattern);
  if (pattern instanceof InvalidValue) return pattern;
  const groups = groupsOf(pattern)!;
  const parts: Replacement['parts'][number][] = [];
  let missingGroup: string | null = null;
  for (const [token, escaped, name, digits] of replacement.matchAll(/\\(.)|\$\{(\w+)\}|\$(\d+)|./g)) {
    if (name !== undefined) {
      const isGroup = Object.hasOwn(groups.groups ?? {}, name);
      if (!isGroup) return new InvalidValue(`refers to ${token}, which its pattern lacks`);
      parts.push({ group: name });
    } else if (token === '$') {
      // Kafka refuses each client then. Taken as text, `$name` would make all of them one user.
      return new InvalidValue(`has a $ without a group in '${replacement}'; write $1, \${name}, or \\$ for the sign`);
    } else if (digits === undefined) {
      parts.push(escaped ?? token);
    } else {
      // As in Java, the number is the longest that names a group. Without any, Kafka keeps the text if there are other groups.
      let length = digits.length;
      while (length > 0 && Number(digits.slice(0, length)) >= groups.length) length--;
      if (length === 0 && groups.length === 1) return new InvalidValue(`refers to ${token}, which its pattern lacks`);
      if (length === 0) missingGroup ??= token;
      parts.push(length === 0 ? '$' : { group: Number(digits.slice(0, length)) }, digits.slice(length));
    }
  }
  const repeated = groupsWithinRepetitions(pattern);
  if (parts.some((part) => typeof part !== 'string' && repeated.has(part.group))) {
    return new InvalidValue(
      `refers to a group of '${javaPattern}' that lies within a repeated group, or is repeated and can be empty; move it outside the repetition`,
    );
  }
  const whole = new RegExp(`^(?:${pattern.source})$`, 'u');
  return { whole, pattern, parts, missingGroup, letters, written: [javaPattern, replacement] };
}
