// Fields whose text stands for a list, pairs or a number. What is typed stays as it is typed.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Shape } from "./options";
import { SecretInput } from "./secret-hint";

const words = (text: string, between: RegExp): string[] => text.split(between).map((word) => word.trim()).filter(Boolean);

/** `name: value` or `name=value`, each. */
export const pairs = (lines: string[]): Record<string, string> =>
  Object.fromEntries(lines.map((line) => line.split(/[:=](.*)/s).map((word) => word.trim())).map(([name = "", value = ""]) => [name, value]));

/** What is no JSON yet is sent as it is, and refused with its field. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** What a text means. */
export function read(text: string, as: Shape): unknown {
  if (text.trim() === "") return undefined;
  if (as === "number") return Number.isNaN(Number(text)) ? text : Number(text);
  if (as === "json") return parsed(text);
  if (as === "list") return words(text, /,/);
  if (as === "lines") return words(text, /\n/);
  if (as === "pairs" || as === "labels") return pairs(words(text, as === "pairs" ? /\n/ : /,/));
  return text;
}

export function write(value: unknown, as: Shape): string {
  if (value === undefined || value === null) return "";
  if (as === "json" && typeof value !== "string") return JSON.stringify(value, null, 2);
  if (as === "labels") return Object.entries(value as object).map((pair) => pair.join(":")).join(", ");
  if (as === "pairs") return Object.entries(value as object).map((pair) => pair.join(": ")).join("\n");
  return Array.isArray(value) ? value.join(as === "lines" ? "\n" : ", ") : String(value);
}

interface TypedProps {
  as: Shape;
  value: unknown;
  change: (value: unknown) => void;
  placeholder?: string;
  isSecret?: boolean;
}

export function Typed({ as, value, change, placeholder, isSecret }: TypedProps): JSX.Element {
  const [typed, setTyped] = useState("");
  if (as === "yes") return <input type="checkbox" checked={value === true} onChange={(event) => change(event.currentTarget.checked || undefined)} />;
  if (typeof as !== "string") {
    return (
      <select value={String(value ?? as[0])} onChange={(event) => change(event.currentTarget.value)}>
        {as.map((word) => <option key={word} value={word}>{word || "none"}</option>)}
      </select>
    );
  }
  // Another value came from elsewhere: that one is shown.
  const isSame = JSON.stringify(read(typed, as)) === JSON.stringify(value ?? undefined);
  const text = isSame ? typed : write(value, as);
  const input = (next: string): void => {
    setTyped(next);
    change(read(next, as));
  };
  if (isSecret) return <SecretInput value={text} change={input} placeholder={placeholder} />;
  return as === "pairs" || as === "lines" || as === "long" || as === "json" ? (
    <textarea rows={as === "json" && text ? 12 : 3} spellcheck={false} placeholder={placeholder} value={text} onInput={(event) => input(event.currentTarget.value)} />
  ) : (
    <input inputMode={as === "number" ? "numeric" : undefined} placeholder={placeholder} value={text} onInput={(event) => input(event.currentTarget.value)} />
  );
}
