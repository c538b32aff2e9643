// Checkbox and select controls for the monitor form.
import type { JSX } from "preact";
import { Field } from "../parts/form";
import { ControlGroup, type ControlProps } from "./control";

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
  // The JSON view can set any value, and the API accepts some, such as methods, in any case.
  const text = String(value ?? defaultValue ?? "");
  const selected = choices
    .map(([choice]) => String(choice ?? ""))
    .find((choice) => choice.toLowerCase() === text.toLowerCase());

  return (
    <Field label={label} name={path} problems={problems} hint={hint}>
      <select
        aria-label={label}
        value={selected ?? text}
        onChange={(event) => change(choices[event.currentTarget.selectedIndex]?.[0])}
      >
        {choices.map(([choice, choiceLabel]) => (
          <option key={choiceLabel} value={String(choice ?? "")}>
            {choiceLabel}
          </option>
        ))}
        {selected === undefined && text && <option disabled>{text}</option>}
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
