// Whole fields for one text, one choice, or several choices.
import type { JSX } from "preact";
import { useId } from "preact/hooks";
import { Field } from "./form";
import type { PickerProps } from "./picker";

export const LOCAL_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

type TextProps = PickerProps<string> & { example?: string };

export const TextField = ({ value, change, empty, ...field }: TextProps): JSX.Element => (
  <Field {...field}>
    <input
      placeholder={empty}
      spellcheck={false}
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  </Field>
);

export const LinesField = ({
  value,
  change,
  empty,
  rows = 2,
  ...field
}: TextProps & { rows?: number }): JSX.Element => (
  <Field {...field}>
    <textarea
      rows={rows}
      placeholder={empty}
      spellcheck={false}
      autocapitalize="off"
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  </Field>
);

export const TimeField = ({ value, change, ...field }: PickerProps<string>): JSX.Element => (
  <Field {...field}>
    <input
      type="datetime-local"
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  </Field>
);

export function ZoneField({ value, change, empty, ...field }: TextProps): JSX.Element {
  const id = useId();
  return (
    <div>
      <Field example={value ? undefined : "Europe/Berlin"} {...field}>
        <input
          type="text"
          list={id}
          placeholder={empty}
          spellcheck={false}
          value={value}
          onInput={(event) => change(event.currentTarget.value)}
        />
      </Field>
      <datalist id={id}>
        {Intl.supportedValuesOf("timeZone").map((zone) => (
          <option key={zone} value={zone} />
        ))}
      </datalist>
    </div>
  );
}

interface Choices<T extends string> {
  options: readonly T[];
  /** An option without words shows itself. */
  words?: Partial<Record<NoInfer<T>, string>>;
}

export const SelectField = <T extends string>({
  value,
  change,
  options,
  words,
  ...field
}: PickerProps<NoInfer<T>> & Choices<T>): JSX.Element => (
  <Field {...field}>
    <select value={value} onChange={(event) => change(event.currentTarget.value as T)}>
      {options.map((option) => (
        <option key={option} value={option}>
          {words?.[option] ?? option}
        </option>
      ))}
    </select>
  </Field>
);

export const CheckField = ({
  label,
  value,
  change,
}: Pick<PickerProps<boolean>, "label" | "value" | "change">): JSX.Element => (
  <label class="check-field">
    <input type="checkbox" checked={value} onChange={() => change(!value)} /> {label}
  </label>
);

export const CheckGroup = <T extends string>({
  label,
  hint,
  value,
  change,
  options,
  words,
}: Omit<PickerProps<T[]>, "name" | "problems"> & Choices<T>): JSX.Element => (
  <fieldset class="check-group">
    <legend>{label}</legend>
    {options.map((option) => (
      <CheckField
        key={option}
        label={words?.[option] ?? option}
        value={value.includes(option)}
        change={(isOn) =>
          change(options.filter((one) => (one === option ? isOn : value.includes(one))))
        }
      />
    ))}
    {hint && <p class="hint">{hint}</p>}
  </fieldset>
);
