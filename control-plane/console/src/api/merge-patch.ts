// Builds JSON merge patches (RFC 7396).

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Returns a patch that replaces `stored` with `wanted`, by setting every other key to null. */
export function markRemoved<T>(stored: unknown, wanted: T): T {
  if (!isObject(stored) || !isObject(wanted)) return wanted;
  const keys = Object.keys({ ...stored, ...wanted });
  return Object.fromEntries(
    keys.map((key) => [key, markRemoved(stored[key], wanted[key] ?? null)]),
  ) as T;
}
