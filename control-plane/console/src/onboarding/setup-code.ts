// The one-time code in the address that a one-host installation prints.

/** The code in an address such as `http://192.0.2.7:4000/#setup=CODE`. */
export const codeInAddress = (address: string): string | undefined =>
  /#setup=([^\s&]+)/.exec(address)?.[1];

/** People paste the code, or the whole address. */
export const typedCode = (text: string): string => codeInAddress(text) ?? text.trim();
