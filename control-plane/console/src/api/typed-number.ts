// Number fields whose text the API parses.

/**
 * Returns the number that the user typed, or else their text. The API accepts text such as
 * `"99,9 %"` for a number, and its errors then describe the user's value instead of a substitute.
 */
export function asTypedNumber(text: string): number {
  const number = Number(text);
  return text.trim() !== "" && Number.isFinite(number) ? number : (text as unknown as number);
}
