// Splits a monitor's target into its parts.

/** Matches `user:password@`, even if the password contains `/` or `#`, but not `host:port`. */
const URL_CREDENTIALS_PATTERN = /^[^:/?#@[]*:(?!\d*[/?#])[^@]*@/;

/** Splits a URL or `host:port`. Credentials and the query string are dropped. */
export function splitTarget(target: string): { host: string; port: string; segments: string[] } {
  const [authority = "", ...segments] = target
    .trim()
    .replace(/^\w+:\/\//, "")
    .replace(URL_CREDENTIALS_PATTERN, "")
    .replace(/[?#].*/, "")
    .split("/");

  const [, host = "", port = ""] = /^(?:.*@)?(?:www\.)?(.*?)(?::(\d+))?$/.exec(authority) ?? [];
  return { host, port, segments };
}
