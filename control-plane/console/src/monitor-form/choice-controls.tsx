// Checkbox and select controls for the monitor form.
import type { JSX } from "preact";
import { Field } from "../parts/form";
import { type ControlProps, ControlGroup } from "./control";

export const CheckboxControl = ({ field, value, problems, change }: ControlProps): JSX.Element => (
  <ControlGroup errorLabel={field.label} error={Object.values(problems)[0]} hint={field.hint}>
    <label>
      <input
        type="checkbox"
        checked={Boolean(value ?? field.defaultValue)}
        onChange={(event) => change(event.currentTarget.checked)}
      />{" "}
      {field.label}
    </label>
  </ControlGroup>
);

export function SelectControl({
  field: { path, label, hint, defaultValue, choices = [] },
  value,
  problems,
  change,
}: ControlProps): JSX.Element {
  return (
    <Field label={label} name={path} problems={problems} hint={hint}>
      <select
        aria-label={label}
        value={String(value ?? defaultValue ?? "")}
        onChange={(event) => change(choices[event.currentTarget.selectedIndex]?.[0])}
      >
        {choices.map(([choice, text]) => (
          <option key={text} value={String(choice ?? "")}>
            {text}
          </option>
        ))}
      </select>
    </Field>
  );
}

export function MultiSelectControl({
  field: { label, hint, choices = [] },
  value,
  problems,
  change,
}: ControlProps): JSX.Element {
  const selected: unknown[] = [value ?? []].flat();

  const toggle = (choice: unknown): void =>
    change(
      selected.includes(choice)
        ? selected.filter((existing) => existing !== choice)
        : [...selected, choice],
    );

  return (
    <ControlGroup label={label} error={Object.values(problems)[0]} hint={hint}>
      <fieldset class="checks" aria-label={label}>
        {choices.map(([choice, text]) => (
          <label key={text}>
            <input
              type="checkbox"
              checked={selected.includes(choice)}
              onChange={() => toggle(choice)}
            />{" "}
            {text}
          </label>
        ))}
      </fieldset>
    </ControlGroup>
  );
}
