// Formats errors for display. The API sends an error in fragments, such as the field `name` and the
// rule "must not be empty". This module combines the fragments into sentences.
import type { FieldProblem } from "./api/types";

/**
 * Matches a validation message that starts with a verb. Such a message needs the field's label in
 * front of it to form a sentence.
 */
const STARTS_WITH_VERB =
  /^(must|may|should|can|cannot|is|are|was|has|have|does|already|needs|names|uses|contains|refers|belongs|would|requires|exceeds|includes|references|matches|expires|applies|only|accepts|supports|specifies|overlaps|conflicts|could)\b/;

/** The messages that Chromium, Firefox and Safari use when `fetch` fails. */
const NETWORK_ERROR_PATTERN = /^(Failed to fetch|NetworkError|Load failed)/;

/** Capitalises the text and adds a full stop. Identifiers such as `orders-api` keep their case. */
function toSentence(fragment: string): string {
  const text = fragment
    .trim()
    .replace(/(?<=(after|of) )starts_at\b/, "the start time")
    .replace(/^[a-z](?=[a-z]*(?:[,;:]?\s|$))/, (letter) => letter.toUpperCase());
  return text === "" || /[.?!]$/.test(text) ? text : `${text}.`;
}

/** Derives a label from a field path: `escalate[0].after` becomes "Escalate 1, after". */
export const fieldPathToLabel = (field: string): string =>
  field
    .replace(/\[(\d+)\]/g, (_, index: string) => ` ${Number(index) + 1}`)
    .replaceAll("_", " ")
    .replaceAll(".", ", ")
    .replace(/^[a-z]/, (letter) => letter.toUpperCase());

/** Formats a validation error that is shown next to its field. */
export function formatFieldError(label: string, rule: string): string {
  if (!STARTS_WITH_VERB.test(rule)) return toSentence(rule);
  // This message describes the email address that was entered, rather than the field.
  if (rule.startsWith("already has an account")) return toSentence(`this email address ${rule}`);
  return toSentence(label ? `“${label}” ${rule}` : `this value ${rule}`);
}

/**
 * Formats a validation error for display away from its field. The text therefore names the field.
 */
export function formatProblem({ field, rule }: FieldProblem): string {
  return field === "" || STARTS_WITH_VERB.test(rule)
    ? formatFieldError(fieldPathToLabel(field), rule)
    : toSentence(`${fieldPathToLabel(field)}: ${rule}`);
}

/** Converts a thrown value or an error message into a sentence for the user. */
export function formatError(error: unknown): string {
  if (!(error instanceof Error)) return toSentence(String(error ?? ""));
  if (error.name === "TimeoutError") return "The request timed out. Try again.";
  if (error instanceof TypeError && NETWORK_ERROR_PATTERN.test(error.message)) {
    return "Could not reach the control plane. Check your connection and try again.";
  }

  const { fields = [] } = error as { fields?: FieldProblem[] };
  return fields.length > 0 ? fields.map(formatProblem).join(" ") : toSentence(error.message);
}
