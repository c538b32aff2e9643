// Parses the one-time setup code that an installation prints.

/** Extracts the code from a URL such as `https://192.0.2.7:4000/#setup=CODE`. */
export const setupCodeFromUrl = (url: string): string | undefined =>
  /#setup=([^\s&]+)/.exec(url)?.[1];

/** Accepts either the code or the full setup URL. */
export const parseSetupCode = (text: string): string => setupCodeFromUrl(text) ?? text.trim();
