// Errors as whole sentences. The API sends fragments, such as the field `name` with the rule "must not be empty".
import type { FieldProblem } from "./api/types";

/** A rule that starts with a verb has its field as its subject. */
const STARTS_WITH_VERB =
  /^(must|may|should|can|cannot|is|are|was|has|have|does|already|needs|names|uses|contains|refers|belongs|would|requires|exceeds|includes|references|matches|expires|applies|only|accepts|supports|specifies|overlaps|conflicts|could)\b/;
/** The words of Chromium, Firefox and Safari for a request without an answer. */
const NO_ANSWER = /^(Failed to fetch|NetworkError|Load failed)/;

/** Adds the capital and the full stop. A first word such as `orders-api` is a name, and keeps its case. */
function whole(fragment: string): string {
  const text = fragment
    .trim()
    .replace(/(?<=(after|of) )starts_at\b/, "the start time")
    .replace(/^[a-z](?=[a-z]*(?:[,;:]?\s|$))/, (letter) => letter.toUpperCase());
  return text === "" || /[.?!]$/.test(text) ? text : `${text}.`;
}

/** A label for a field that no form shows: `escalate[0].after` is "Escalate 1, after". */
export const fieldLabel = (field: string): string =>
  field
    .replace(/\[(\d+)\]/g, (_, index: string) => ` ${Number(index) + 1}`)
    .replaceAll("_", " ")
    .replaceAll(".", ", ")
    .replace(/^[a-z]/, (letter) => letter.toUpperCase());

/** A broken rule, with the label of its field as the subject. */
export function ruleSentence(label: string, rule: string): string {
  if (!STARTS_WITH_VERB.test(rule)) return whole(rule);
  // This is about the value, and not about the field.
  if (rule.startsWith("already has an account")) return whole(`this email address ${rule}`);
  return whole(label ? `“${label}” ${rule}` : `this value ${rule}`);
}

/** A broken rule that is shown apart from its field, and so always names it. */
export function problemSentence({ field, rule }: FieldProblem): string {
  return field === "" || STARTS_WITH_VERB.test(rule)
    ? ruleSentence(fieldLabel(field), rule)
    : whole(`${fieldLabel(field)}: ${rule}`);
}

/** What went wrong, for anything that was thrown, or for a message. */
export function sentence(error: unknown): string {
  if (!(error instanceof Error)) return whole(String(error ?? ""));
  if (error.name === "TimeoutError") return "The request timed out. Try again.";
  if (error instanceof TypeError && NO_ANSWER.test(error.message))
    return "Could not reach the control plane. Check your connection and try again.";
  const { fields = [] } = error as { fields?: FieldProblem[] };
  return fields.length > 0 ? fields.map(problemSentence).join(" ") : whole(error.message);
}
