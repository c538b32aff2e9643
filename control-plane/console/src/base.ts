// The path prefix of the control plane's `public_url`, such as "/monitoring". Usually empty.
export const BASE_PATH = new URL(import.meta.url).pathname.replace(/\/(assets|src)\/[^/]*$/, "");
