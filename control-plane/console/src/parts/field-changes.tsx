// Lists the fields that an edit changed, with their old and new values.
import type { JSX } from "preact";

/** Display text for the placeholders that the API returns instead of secrets. */
const SECRET_LABELS = new Map([
  ["a secret", "(hidden)"],
  ["another secret", "(new hidden value)"],
]);

function formatValue(value: unknown): string {
  if (value === null || value === undefined) return "none";
  return typeof value === "string" ? (SECRET_LABELS.get(value) ?? value) : JSON.stringify(value);
}

/** Each value in `changes` is a `[before, after]` pair. */
export function FieldChanges({ changes }: { changes: object }): JSX.Element {
  const entries = Object.entries(changes) as [string, [unknown, unknown]][];
  return (
    <ul>
      {entries.map(([field, [before, after]]) => (
        <li key={field} class="message">
          <code>{field}</code>: {formatValue(before)} → {formatValue(after)}
        </li>
      ))}
    </ul>
  );
}
