// What the text of a control means, and the text of a value.
import type { Option, Shape } from "./field";

const ESCAPES: Record<string, string> = { r: "\r", n: "\n", t: "\t", "\\": "\\" };

/** What is no JSON yet is sent as it is, and refused with its field. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

export function read(text: string, as: Shape = "word"): unknown {
  if (["text", "secret", "code"].includes(as)) return text || undefined;
  if (as === "escaped")
    return (
      text.replace(/\\([rnt\\])/g, (whole, letter: string) => ESCAPES[letter] ?? whole) || undefined
    );
  const word = text.trim();
  if (word === "") return undefined;
  switch (as) {
    case "number":
      return /^\d+\s*%?$/.test(word) ? Number.parseInt(word, 10) : word;
    case "share":
      return /^\d+$/.test(word) ? `${word}%` : word;
    case "list":
      return word
        .replace(/\s+-\s+/g, "-")
        .split(/[\s,]+/)
        .filter(Boolean);
    case "json":
      return parsed(text);
    case "pem":
    case "key":
      return text;
    default:
      return word;
  }
}

export function write(value: unknown, as: Shape = "word"): string {
  if (value === undefined || value === null) return "";
  if (as === "json" && typeof value !== "string") return JSON.stringify(value, null, 2);
  if (as === "escaped")
    return String(value).replace(/[\r\n\t\\]/g, (mark) => JSON.stringify(mark).slice(1, -1));
  return Array.isArray(value) ? value.join(", ") : String(value);
}

export const exampleOf = ({ example, as }: Option): string =>
  as === "json" ? (JSON.stringify(example) ?? "") : write(example, as);
