// Renders the sections and fields that are defined in `fields/`.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Kind } from "../api/types";
import { type Problems, ruleOf } from "../parts/form";
import { ChannelPicker, LabelPicker, MonitorPicker } from "../parts/resource-pickers";
import { SecretHint } from "../secrets/secret-input";
import { linkedField } from "../routes";
import { SelectControl, MultiSelectControl, CheckboxControl } from "./choice-controls";
import type { ControlProps } from "./control";
import { REGIONS_SECTION } from "./fields/policy";
import {
  type FieldDefinition,
  type FormValues,
  type FormSection,
  fieldPaths,
  getFieldValue,
  hasCustomValue,
  isJsonEqual,
  setFieldValue,
  visibleFields,
} from "./field";
import { QuorumNote, RegionsControl } from "./regions-control";
import { RowsControl } from "./rows-control";
import { StepsControl } from "./steps-control";
import { TextControl } from "./text-control";
import "./form.css";

interface FormValuesProps {
  kind: Kind;
  values: FormValues;
  problems: Problems;
  change: (values: FormValues) => void;
}

export const FormSections = ({
  sections,
  ...props
}: FormValuesProps & { sections: FormSection[] }): JSX.Element => (
  <div class="sections">
    {sections.map((section) => (
      <SectionFields key={section.title} section={section} {...props} />
    ))}
  </div>
);

/**
 * Returns a field's validation errors. Errors in a nested field are excluded, because the nested
 * field displays them itself.
 */
function problemsForField(
  problems: Problems,
  field: FieldDefinition,
  fields: FieldDefinition[],
): Problems {
  const nestedPaths = fields
    .map(({ path }) => path)
    .filter((path) => path.startsWith(`${field.path}.`));
  return Object.fromEntries(
    Object.entries(problems).filter(
      ([problemPath, rule]) =>
        ruleOf({ [problemPath]: rule }, fieldPaths(field)) &&
        !ruleOf({ [problemPath]: rule }, nestedPaths),
    ),
  );
}

function SectionFields({
  section,
  kind,
  values,
  problems,
  change,
}: FormValuesProps & { section: FormSection }): JSX.Element | null {
  const fields = visibleFields([section], kind, values);
  const [wasOpened, setOpened] = useState(false);

  // Once the section opens, keep it open. It must not collapse when the user clears a field.
  const shouldStayOpen = useRef(false);
  shouldStayOpen.current ||= fields.some(
    (field) =>
      field.path === linkedField.value ||
      hasCustomValue(values, field) ||
      ruleOf(problems, fieldPaths(field)),
  );

  // A choice such as the check type or the auth type removes the fields that don't apply to it. Until
  // something else is edited, each new choice starts from the values before the first one.
  const lastChoice = useRef<{ path: string; before: FormValues; after: FormValues } | null>(null);
  const changeField = (field: FieldDefinition, value: unknown): void => {
    if (field.control !== "select" || !field.set) {
      change(setFieldValue(values, field, value));
      return;
    }

    const last = lastChoice.current;
    const before =
      last?.path === field.path && isJsonEqual(last.after, values) ? last.before : values;
    const isOriginal = isJsonEqual(getFieldValue(before, field), value);
    const after = isOriginal ? before : setFieldValue(before, field, value);
    lastChoice.current = { path: field.path, before, after };
    change(after);
  };
  if (fields.length === 0) return null;

  const content = (
    <>
      <div class="options">
        {fields.map((field) => (
          <div
            key={field.path}
            class={`option as-${field.control ?? "trimmed"}${field.isWide ? " whole-row" : ""}`}
            data-field={field.path}
          >
            <FieldControl
              field={field}
              kind={kind}
              values={values}
              problems={problemsForField(problems, field, fields)}
              value={getFieldValue(values, field)}
              change={(value) => changeField(field, value)}
            />
          </div>
        ))}
      </div>
      {section === REGIONS_SECTION && <QuorumNote spec={values} />}
      {!("step" in values) && fields.some(({ control }) => control === "secret") && (
        <SecretHint fieldNames="Passwords, tokens and headers" />
      )}
    </>
  );
  if (!section.title) return content;
  if (!section.isCollapsible) {
    return (
      <fieldset>
        <legend>{section.title}</legend>
        {content}
      </fieldset>
    );
  }

  return (
    <details class="more" open={shouldStayOpen.current} onToggle={() => setOpened(true)}>
      <summary>{section.title}</summary>
      {(wasOpened || shouldStayOpen.current) && content}
    </details>
  );
}

function FieldControl({ kind, ...props }: ControlProps & { kind: Kind }): JSX.Element {
  const { field, values, value, problems, change } = props;
  const pickerProps = {
    label: field.label,
    name: field.path,
    hint: field.hint,
    placeholder: field.placeholder,
    problems,
    change,
  };
  switch (field.control) {
    case "checkbox":
      return <CheckboxControl {...props} />;
    case "select":
      return <SelectControl {...props} />;
    case "multiselect":
      return <MultiSelectControl {...props} />;
    case "regions":
      return <RegionsControl {...props} />;
    case "labels":
      return (
        <LabelPicker
          assignsLabels
          {...pickerProps}
          value={(value ?? {}) as Record<string, string>}
        />
      );
    case "channels":
      return <ChannelPicker {...pickerProps} value={[value ?? []].flat() as string[]} />;
    case "monitors":
      return (
        <MonitorPicker
          {...pickerProps}
          value={[value ?? []].flat() as string[]}
          exclude={[String(values.name)]}
        />
      );
    case "rows":
    case "pairs":
    case "headers":
      return <RowsControl {...props} />;
    case "steps":
      return (
        <StepsControl {...props} kind={kind}>
          {(step) => <FormSections {...step} kind={kind} />}
        </StepsControl>
      );
    default:
      return <TextControl {...props} />;
  }
}
