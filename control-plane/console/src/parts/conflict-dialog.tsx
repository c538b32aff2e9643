// Lets the user choose a value for each field that someone else changed at the same time.
import { type JSX, render } from "preact";
import { useState } from "preact/hooks";
import type { Conflict, Side } from "../api/merge";
import { fieldPathToLabel } from "../errors";
import { Cancelled } from "./confirm-dialog";
import { Dialog } from "./dialog";
import "./conflict-dialog.css";

const SIDES = [
  ["mine", "Your version"],
  ["theirs", "Their version"],
] as const;

type Choices = ReadonlyMap<string, Side>;

/** Returns a field's label in the editor. The API calls a status page's components `parts`. */
function formatLabel(path: string): string {
  const field = path.replace(/^parts$/, "components").replace(/^parts\[/, "component[");
  return fieldPathToLabel(field).replace(/^Http\b/, "HTTP");
}

/** Formats a value as plain text, with a line for each field of an object. */
function describe(value: unknown): string {
  if (typeof value === "boolean") return value ? "On" : "Off";
  if (typeof value !== "object" || value === null) {
    return String(value ?? "").replaceAll(/__redacted__(changed__|outdated__)?/g, "(hidden)");
  }
  if (Array.isArray(value)) {
    return value.map(describe).join(typeof value[0] === "object" ? "\n\n" : ", ");
  }
  return Object.entries(value)
    .filter(([, field]) => describe(field) !== "")
    .map(([name, field]) => `${name}: ${describe(field).replaceAll("\n", "\n  ")}`)
    .join("\n");
}

interface ConflictDialogProps {
  conflicts: Conflict[];
  close: (choices?: Choices) => void;
}

function ConflictDialog({ conflicts, close }: ConflictDialogProps): JSX.Element {
  const [choices, setChoices] = useState<Choices>(new Map());
  return (
    <Dialog
      alert
      wide
      title="Someone else changed this while you were editing."
      close={() => close()}
    >
      <p class="consequence">
        You both changed these fields. Choose which version to save. All other changes are kept.
      </p>
      {conflicts.map((conflict) => (
        <fieldset key={conflict.path} class="conflict">
          <legend>{formatLabel(conflict.path)}</legend>
          {SIDES.map(([side, label]) => (
            <label key={side}>
              <input
                type="radio"
                name={conflict.path}
                checked={choices.get(conflict.path) === side}
                onChange={() => setChoices(new Map(choices).set(conflict.path, side))}
              />{" "}
              {label}
              <samp>{describe(conflict[side]) || "(not set)"}</samp>
            </label>
          ))}
        </fieldset>
      ))}
      <div class="answers-row">
        <button type="button" class="button" onClick={() => close()}>
          Keep editing
        </button>
        <button
          type="button"
          class="button main"
          disabled={choices.size < conflicts.length}
          onClick={() => close(choices)}
        >
          Save
        </button>
      </div>
    </Dialog>
  );
}

/** Resolves to the chosen side for each path, or rejects with `Cancelled`. */
export function askAboutConflicts(conflicts: Conflict[]): Promise<Choices> {
  const container = document.body.appendChild(document.createElement("div"));
  return new Promise((resolve, reject) => {
    const cancel = (): void => close();
    const close = (choices?: Choices): void => {
      window.removeEventListener("popstate", cancel);
      render(null, container);
      container.remove();
      if (choices) resolve(choices);
      else reject(new Cancelled());
    };

    window.addEventListener("popstate", cancel);
    render(<ConflictDialog conflicts={conflicts} close={close} />, container);
  });
}
