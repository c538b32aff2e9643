// Lists of texts, and of names with values: a row for each, and an empty one for the next.
import { X } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Field } from "../parts/form";
import { SecretInput } from "../secrets/secret-input";
import { type ControlProps, Group } from "./control";
import { isSame } from "./field";
import { selectMarker } from "./text-control";

/** In a list, the name is empty. */
type Row = [name: string, text: string];

const SECRET_NAME = /auth|token|key|secret|pass|cookie|session|signature|credential|jwt/i;
const REPEATED = "Duplicate name. Each name can be used only once.";

const isFilled = (row: Row): boolean => row.join("").trim() !== "";

const rowsOf = (value: unknown, isList: boolean): Row[] =>
  isList
    ? [value ?? []].flat().map((text) => ["", String(text)])
    : Object.entries(value ?? {}).map(([name, text]) => [name, String(text)]);

function meaning(rows: Row[], isList: boolean): unknown {
  const filled = rows.filter(isFilled);
  if (filled.length === 0) return undefined;
  return isList
    ? filled.map(([, text]) => text.trim())
    : Object.fromEntries(filled.map(([name, text]) => [name.trim(), text]));
}

export function Rows({
  option: { at, as, label, hint, example },
  value,
  problems,
  change,
}: ControlProps): JSX.Element {
  const isList = as === "rows";
  const [typed, setTyped] = useState<Row[]>([]);
  const known = isSame(meaning(typed, isList), value) ? typed : rowsOf(value, isList);
  const rows: Row[] = known.slice(-1).every(isFilled) ? [...known, ["", ""]] : known;
  const input = (next: Row[]): void => {
    setTyped(next);
    change(meaning(next, isList));
  };
  const fields = rows.map((row) =>
    isList
      ? `${at}[${rows.filter(isFilled).indexOf(row)}]`
      : `${at}.${isFilled(row) ? row[0].trim() : " "}`,
  );
  const [sample] = rowsOf(example, isList);
  return (
    <Group
      label={label}
      hint={isList ? hint : `Enter one name and value per row. ${hint ?? ""}`}
      example={sample?.filter(Boolean).join(": ")}
      rule={Object.entries(problems).find(([field]) => !fields.includes(field))?.[1]}
    >
      {[...rows.entries()].map(([place, row]) => {
        const [name, text] = row;
        const [title, field] = [`${label} ${place + 1}`, fields[place] ?? ""];
        const repeated = isFilled(row) && fields.indexOf(field) < place ? REPEATED : "";
        const setText = (next: string): void => input(rows.with(place, [name, next]));
        return (
          <Group key={place} subject={title} rule={repeated || problems[field]}>
            <div class={isList ? "entry" : "entry pair"} onFocusIn={selectMarker}>
              {!isList && (
                <input
                  ref={(element) => element?.setCustomValidity(repeated)}
                  aria-label={`${title}: key`}
                  spellcheck={false}
                  autocapitalize="off"
                  value={name}
                  onInput={(event) => input(rows.with(place, [event.currentTarget.value, text]))}
                />
              )}
              {as === "headers" && SECRET_NAME.test(name) ? (
                <Field label={`${title}: value`} name={field}>
                  <SecretInput value={text} change={setText} />
                </Field>
              ) : (
                <textarea
                  rows={1}
                  aria-label={isList ? title : `${title}: value`}
                  spellcheck={false}
                  autocapitalize="off"
                  value={text}
                  onInput={(event) => setText(event.currentTarget.value)}
                  onKeyDown={toNextRow}
                />
              )}
              <button
                type="button"
                class="button square"
                title={`Remove ${title.toLowerCase()}`}
                disabled={place === rows.length - 1}
                onClick={() => input(rows.toSpliced(place, 1))}
              >
                <X aria-hidden="true" />
              </button>
            </div>
          </Group>
        );
      })}
    </Group>
  );
}

/** Enter goes on to the next row. With Shift, it breaks the line. */
function toNextRow(event: KeyboardEvent): void {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  (event.target as Element)
    .closest(".field")
    ?.nextElementSibling?.querySelector<HTMLElement>("input, textarea")
    ?.focus();
}
