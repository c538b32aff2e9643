// An editor for lists and key-value pairs. The last row is always empty, ready for a new entry.
import { X } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Field } from "../parts/form";
import { SecretInput } from "../secrets/secret-input";
import { type ControlProps, ControlGroup } from "./control";
import { isJsonEqual } from "./field";
import { selectIfRedacted } from "./text-control";

/** `name` is only used for key-value pairs. */
type Row = [name: string, text: string];

const SECRET_HEADER_PATTERN = /auth|token|key|secret|pass|cookie|session|signature|credential|jwt/i;
const DUPLICATE_NAME_ERROR = "Duplicate name. Each name can be used only once.";

const isFilled = (row: Row): boolean => row.join("").trim() !== "";

const valueToRows = (value: unknown, isList: boolean): Row[] =>
  isList
    ? [value ?? []].flat().map((text) => ["", String(text)])
    : Object.entries(value ?? {}).map(([name, text]) => [name, String(text)]);

function rowsToValue(rows: Row[], isList: boolean): unknown {
  const filledRows = rows.filter(isFilled);
  if (filledRows.length === 0) return undefined;
  return isList
    ? filledRows.map(([, text]) => text.trim())
    : Object.fromEntries(filledRows.map(([name, text]) => [name.trim(), text]));
}

export function RowsControl({
  field: { path, control, label, hint, example },
  value,
  problems,
  change,
}: ControlProps): JSX.Element {
  const isList = control === "rows";
  const [draftRows, setDraftRows] = useState<Row[]>([]);
  const currentRows = isJsonEqual(rowsToValue(draftRows, isList), value)
    ? draftRows
    : valueToRows(value, isList);
  const rows: Row[] = currentRows.slice(-1).every(isFilled)
    ? [...currentRows, ["", ""]]
    : currentRows;

  const updateRows = (newRows: Row[]): void => {
    setDraftRows(newRows);
    change(rowsToValue(newRows, isList));
  };

  const rowPaths = rows.map((row) =>
    isList
      ? `${path}[${rows.filter(isFilled).indexOf(row)}]`
      : `${path}.${isFilled(row) ? row[0].trim() : " "}`,
  );
  const [exampleRow] = valueToRows(example, isList);

  return (
    <ControlGroup
      label={label}
      hint={isList ? hint : `Enter one name and value per row. ${hint ?? ""}`}
      example={exampleRow?.filter(Boolean).join(": ")}
      error={Object.entries(problems).find(([rowPath]) => !rowPaths.includes(rowPath))?.[1]}
    >
      {[...rows.entries()].map(([index, row]) => {
        const [name, text] = row;
        const title = `${label} ${index + 1}`;
        const rowPath = rowPaths[index] ?? "";
        const duplicateError =
          isFilled(row) && rowPaths.indexOf(rowPath) < index ? DUPLICATE_NAME_ERROR : "";
        const setText = (newText: string): void => updateRows(rows.with(index, [name, newText]));

        return (
          <ControlGroup key={index} errorLabel={title} error={duplicateError || problems[rowPath]}>
            <div class={isList ? "entry" : "entry pair"} onFocusIn={selectIfRedacted}>
              {!isList && (
                <input
                  ref={(element) => element?.setCustomValidity(duplicateError)}
                  aria-label={`${title}: key`}
                  spellcheck={false}
                  autocapitalize="off"
                  value={name}
                  onInput={(event) =>
                    updateRows(rows.with(index, [event.currentTarget.value, text]))
                  }
                />
              )}
              {control === "headers" && SECRET_HEADER_PATTERN.test(name) ? (
                <Field label={`${title}: value`} name={rowPath}>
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
                  onKeyDown={focusNextRowOnEnter}
                />
              )}
              <button
                type="button"
                class="button square"
                title={`Remove ${title.toLowerCase()}`}
                disabled={index === rows.length - 1}
                onClick={() => updateRows(rows.toSpliced(index, 1))}
              >
                <X aria-hidden="true" />
              </button>
            </div>
          </ControlGroup>
        );
      })}
    </ControlGroup>
  );
}

/** Moves the focus to the next row on Enter. Shift+Enter still inserts a line break. */
function focusNextRowOnEnter(event: KeyboardEvent): void {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;

  event.preventDefault();
  (event.target as Element)
    .closest(".field")
    ?.nextElementSibling?.querySelector<HTMLElement>("input, textarea")
    ?.focus();
}
