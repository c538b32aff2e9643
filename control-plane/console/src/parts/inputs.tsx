// Labelled form fields: text inputs, selects and checkboxes.
import type { JSX } from "preact";
import { useId } from "preact/hooks";
import { Field } from "./form";
import type { FieldProps } from "./picker";

export const LOCAL_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

type TextProps = FieldProps<string> & { example?: string };

export const TextField = ({
  value,
  change,
  placeholder,
  ...fieldProps
}: TextProps): JSX.Element => (
  <Field {...fieldProps}>
    <input
      placeholder={placeholder}
      spellcheck={false}
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  </Field>
);

export const TextAreaField = ({
  value,
  change,
  placeholder,
  rows = 2,
  ...fieldProps
}: TextProps & { rows?: number }): JSX.Element => (
  <Field {...fieldProps}>
    <textarea
      rows={rows}
      placeholder={placeholder}
      spellcheck={false}
      autocapitalize="off"
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  </Field>
);

/** Set `withSeconds` if the time refers to checks or incidents, which are shown with seconds. */
export const TimeField = ({
  value,
  change,
  withSeconds,
  ...fieldProps
}: FieldProps<string> & { withSeconds?: boolean }): JSX.Element => (
  <Field {...fieldProps}>
    <input
      type="datetime-local"
      step={withSeconds ? 1 : undefined}
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  </Field>
);

export function TimeZoneField({
  value,
  change,
  placeholder,
  ...fieldProps
}: TextProps): JSX.Element {
  const id = useId();
  return (
    <div>
      <Field example={value ? undefined : "Europe/Berlin"} {...fieldProps}>
        <input
          type="text"
          list={id}
          placeholder={placeholder}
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

interface ChoiceProps<T extends string> {
  options: readonly T[];
  /** Maps options to their labels. An option without a label is displayed as is. */
  optionLabels?: Partial<Record<NoInfer<T>, string>>;
}

export const SelectField = <T extends string>({
  value,
  change,
  options,
  optionLabels,
  ...fieldProps
}: FieldProps<NoInfer<T>> & ChoiceProps<T>): JSX.Element => (
  <Field {...fieldProps}>
    <select value={value} onChange={(event) => change(event.currentTarget.value as T)}>
      {options.map((option) => (
        <option key={option} value={option}>
          {optionLabels?.[option] ?? option}
        </option>
      ))}
    </select>
  </Field>
);

export const CheckboxField = ({
  label,
  value,
  change,
}: Pick<FieldProps<boolean>, "label" | "value" | "change">): JSX.Element => (
  <label class="check-field">
    <input type="checkbox" checked={value} onChange={() => change(!value)} /> {label}
  </label>
);

export const CheckboxGroup = <T extends string>({
  label,
  hint,
  value,
  change,
  options,
  optionLabels,
}: Omit<FieldProps<T[]>, "name" | "problems"> & ChoiceProps<T>): JSX.Element => (
  <fieldset class="check-group">
    <legend>{label}</legend>
    {options.map((option) => (
      <CheckboxField
        key={option}
        label={optionLabels?.[option] ?? option}
        value={value.includes(option)}
        change={(isChecked) =>
          change(
            options.filter((candidate) =>
              candidate === option ? isChecked : value.includes(candidate),
            ),
          )
        }
      />
    ))}
    {hint && <p class="hint">{hint}</p>}
  </fieldset>
);
