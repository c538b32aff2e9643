// Converts between field values and the text in their inputs.
import type { FieldDefinition, ControlType } from "./field";

const CHARACTER_BY_ESCAPE: Record<string, string> = { r: "\r", n: "\n", t: "\t", "\\": "\\" };

/** Returns invalid JSON as plain text. The API then reports a validation error for the field. */
function parseJsonOrText(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

export function parseInput(text: string, control: ControlType = "trimmed"): unknown {
  if (["text", "secret", "code"].includes(control)) return text || undefined;
  if (control === "escaped") {
    return (
      text.replace(
        /\\([rnt\\])/g,
        (match, letter: string) => CHARACTER_BY_ESCAPE[letter] ?? match,
      ) || undefined
    );
  }

  const trimmed = text.trim();
  if (trimmed === "") return undefined;

  switch (control) {
    case "number":
      return /^\d+\s*%?$/.test(trimmed) ? Number.parseInt(trimmed, 10) : trimmed;
    case "percentage":
      return /^\d+$/.test(trimmed) ? `${trimmed}%` : trimmed;
    case "list":
      return trimmed
        .replace(/\s+-\s+/g, "-")
        .split(/[\s,]+/)
        .filter(Boolean);
    case "json":
      return parseJsonOrText(text);
    case "pem":
    case "key":
      return text;
    default:
      return trimmed;
  }
}

export function formatInput(value: unknown, control: ControlType = "trimmed"): string {
  if (value === undefined || value === null) return "";
  if (control === "json" && typeof value !== "string") return JSON.stringify(value, null, 2);
  if (control === "escaped") {
    return String(value).replace(/[\r\n\t\\]/g, (character) =>
      JSON.stringify(character).slice(1, -1),
    );
  }
  return Array.isArray(value) ? value.join(", ") : String(value);
}

export const formatExample = ({ example, control }: FieldDefinition): string =>
  control === "json" ? (JSON.stringify(example) ?? "") : formatInput(example, control);
