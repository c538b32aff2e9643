// Controls with fixed choices.
import type { JSX } from "preact";
import { Field } from "../parts/form";
import { type ControlProps, Group } from "./control";

export const Switch = ({ option, value, problems, change }: ControlProps): JSX.Element => (
  <Group subject={option.label} rule={Object.values(problems)[0]} hint={option.hint}>
    <label>
      <input
        type="checkbox"
        checked={Boolean(value ?? option.usual)}
        onChange={(event) => change(event.currentTarget.checked)}
      />{" "}
      {option.label}
    </label>
  </Group>
);

export function Select({
  option: { at, label, hint, usual, choices = [] },
  value,
  problems,
  change,
}: ControlProps): JSX.Element {
  return (
    <Field label={label} name={at} problems={problems} hint={hint}>
      <select
        aria-label={label}
        value={String(value ?? usual ?? "")}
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

export function Several({
  option: { label, hint, choices = [] },
  value,
  problems,
  change,
}: ControlProps): JSX.Element {
  const chosen: unknown[] = [value ?? []].flat();
  const toggle = (choice: unknown): void =>
    change(chosen.includes(choice) ? chosen.filter((one) => one !== choice) : [...chosen, choice]);
  return (
    <Group label={label} rule={Object.values(problems)[0]} hint={hint}>
      <fieldset class="checks" aria-label={label}>
        {choices.map(([choice, text]) => (
          <label key={text}>
            <input
              type="checkbox"
              checked={chosen.includes(choice)}
              onChange={() => toggle(choice)}
            />{" "}
            {text}
          </label>
        ))}
      </fieldset>
    </Group>
  );
}
