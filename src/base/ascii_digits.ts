/** Replaces the digits of every script with 0 to 9. Java reads all of them in a number. */
export function withAsciiDigits(text: string): string {
  return text.replaceAll(/\p{Nd}/gu, asciiDigit);
}

/** Converts a digit by its place: Unicode has the ten digits of each script in a row. */
function asciiDigit(digit: string): string {
  let before = 0;
  while (/\p{Nd}/u.test(String.fromCodePoint(digit.codePointAt(0)! - before - 1))) before++;
  return String(before % 10);
}
