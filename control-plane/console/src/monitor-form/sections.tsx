// Draws the tables of `fields/`: sections, and the control of each field.
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Kind } from "../api/types";
import { type Problems, ruleOf } from "../parts/form";
import { ChannelPicker, LabelPicker, MonitorPicker } from "../parts/resource-pickers";
import { SecretHint } from "../secrets/secret-input";
import { linkedField } from "../routes";
import { Select, Several, Switch } from "./choice-controls";
import type { ControlProps } from "./control";
import { REGIONS } from "./fields/policy";
import {
  type Option,
  type Scope,
  type Section,
  fieldsOf,
  getOption,
  isUsed,
  setOption,
  shownOptions,
} from "./field";
import { QuorumNote, Regions } from "./regions-control";
import { Rows } from "./rows-control";
import { Steps } from "./steps-control";
import { Typed } from "./text-control";
import "./form.css";

interface ScopeProps {
  kind: Kind;
  scope: Scope;
  problems: Problems;
  change: (scope: Scope) => void;
}

export const Sections = ({
  sections,
  ...props
}: ScopeProps & { sections: Section[] }): JSX.Element => (
  <div class="sections">
    {sections.map((section) => (
      <Part key={section.title} section={section} {...props} />
    ))}
  </div>
);

/** The problems of `option`, without those that a field within it shows. */
function ownProblems(problems: Problems, option: Option, options: Option[]): Problems {
  const inner = options.map(({ at }) => at).filter((at) => at.startsWith(`${option.at}.`));
  return Object.fromEntries(
    Object.entries(problems).filter(
      ([field, rule]) =>
        ruleOf({ [field]: rule }, fieldsOf(option)) && !ruleOf({ [field]: rule }, inner),
    ),
  );
}

function Part({
  section,
  kind,
  scope,
  problems,
  change,
}: ScopeProps & { section: Section }): JSX.Element | null {
  const options = shownOptions([section], kind, scope);
  const [wasOpened, setOpened] = useState(false);
  // A section stays open when its last value is deleted, so that the next one can be typed.
  const wasNeeded = useRef(false);
  wasNeeded.current ||= options.some(
    (option) =>
      option.at === linkedField.value ||
      isUsed(scope, option) ||
      ruleOf(problems, fieldsOf(option)),
  );
  if (options.length === 0) return null;
  const fields = (
    <>
      <div class="options">
        {options.map((option) => (
          <div
            key={option.at}
            class={`option as-${option.as ?? "word"}${option.isWide ? " whole-row" : ""}`}
            data-field={option.at}
          >
            <Control
              option={option}
              kind={kind}
              scope={scope}
              problems={ownProblems(problems, option, options)}
              value={getOption(scope, option)}
              change={(value) => change(setOption(scope, option, value))}
            />
          </div>
        ))}
      </div>
      {section === REGIONS && <QuorumNote spec={scope} />}
      {!("step" in scope) && options.some(({ as }) => as === "secret") && (
        <SecretHint fields="Passwords, tokens and headers" />
      )}
    </>
  );
  if (!section.title) return fields;
  if (!section.isFolded)
    return (
      <fieldset>
        <legend>{section.title}</legend>
        {fields}
      </fieldset>
    );
  return (
    <details class="more" open={wasNeeded.current} onToggle={() => setOpened(true)}>
      <summary>{section.title}</summary>
      {(wasOpened || wasNeeded.current) && fields}
    </details>
  );
}

function Control({ kind, ...props }: ControlProps & { kind: Kind }): JSX.Element {
  const { option, scope, value, problems, change } = props;
  const picker = {
    label: option.label,
    name: option.at,
    hint: option.hint,
    empty: option.empty,
    problems,
    change,
  };
  switch (option.as) {
    case "yes":
      return <Switch {...props} />;
    case "choice":
      return <Select {...props} />;
    case "several":
      return <Several {...props} />;
    case "regions":
      return <Regions {...props} />;
    case "labels":
      return <LabelPicker sets {...picker} value={(value ?? {}) as Record<string, string>} />;
    case "channels":
      return <ChannelPicker {...picker} value={[value ?? []].flat() as string[]} />;
    case "monitors":
      return (
        <MonitorPicker
          {...picker}
          value={[value ?? []].flat() as string[]}
          without={[String(scope.name)]}
        />
      );
    case "rows":
    case "pairs":
    case "headers":
      return <Rows {...props} />;
    case "steps":
      return (
        <Steps {...props} kind={kind}>
          {(step) => <Sections {...step} kind={kind} />}
        </Steps>
      );
    default:
      return <Typed {...props} />;
  }
}
