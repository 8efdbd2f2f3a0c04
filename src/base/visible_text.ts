/**
 * Characters that could control a terminal, or hide or reorder the text around them. The joiners U+200C and U+200D are
 * harmless, and some languages need them.
 */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}]|(?![\u200c\u200d])\p{Cf}/gu;
const JSON_CONTROLS = /[\x7f-\x9f\p{Cf}\p{Zl}\p{Zp}]/gu;
const PLAIN = /^[\x20-\x7e]*$/;
const PIECE_LENGTH = 16_384;
const PIECES = new RegExp(`.{1,${PIECE_LENGTH}}`, 'gsu');
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Escapes control characters, so that text from outside cannot control the terminal or fake lines of output. */
export function visibleText(text: string): string {
  if (PLAIN.test(text)) return text;
  return text.replace(CONTROLS, (found) => SHORT_ESCAPES[found] ?? `\\u{${found.codePointAt(0)!.toString(16)}}`);
}

/** Quotes a name that begins or ends with a space. In a table, it would look like the name without that space. */
export function quotedIfPadded(name: string): string {
  const shown = visibleText(name);
  return shown === shown.trim() ? name : `"${name}"`;
}

/** Escapes the control characters that JSON allows in its strings, but on which a terminal may act. */
export function visibleJson(json: string): string {
  if (PLAIN.test(json)) return json;
  const escaped = (text: string): string => text.replace(JSON_CONTROLS, unicodeEscapes);
  // V8 keeps all matches of a text in memory at once, which takes many times the size of the result.
  return json.length <= PIECE_LENGTH ? escaped(json) : json.replace(PIECES, escaped);
}

function unicodeEscapes(character: string): string {
  let escapes = '';
  for (let at = 0; at < character.length; at++) {
    escapes += `\\u${character.charCodeAt(at).toString(16).padStart(4, '0')}`;
  }
  return escapes;
}

/** Cuts a long text, and marks the cut. The result is a copy, because a slice would keep the whole text in memory. */
export function shortened(text: string, charactersMax = 255): string {
  return text.length <= charactersMax ? text : [...text.split('', charactersMax - 3), '...'].join('');
}
