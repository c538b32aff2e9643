// An editor for adding, reordering and removing a monitor's steps.
import { ArrowDown, ArrowUp, X } from "lucide-preact";
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import type { Kind } from "../api/types";
import { type Problems, Rest } from "../parts/form";
import { type ControlProps, ControlGroup } from "./control";
import { type FormValues, type FormSection, fieldPaths, isJsonEqual, visibleFields } from "./field";

interface StepsControlProps extends ControlProps {
  kind: Kind;
  /** Renders the fields of one step. */
  children: (step: {
    sections: FormSection[];
    values: FormValues;
    problems: Problems;
    change: (values: FormValues) => void;
  }) => JSX.Element;
}

/** Selects one step's errors and rewrites their paths: `flow.steps[0].name` becomes `step.name`. */
const problemsForStep = (problems: Problems, path: string): Problems =>
  Object.fromEntries(
    Object.entries(problems)
      .filter(([field]) => field.startsWith(path))
      .map(([field, rule]) => [`step${field.slice(path.length)}`, rule]),
  );

export function StepsControl({
  field: { path, label, hint, steps: stepConfig },
  kind,
  value,
  problems,
  change,
  children,
}: StepsControlProps): JSX.Element | null {
  const steps: unknown[] = Array.isArray(value) ? value : [];

  // Give each step a stable key. When the user reorders the steps, each step then keeps its focus,
  // its open sections and its errors.
  const stepKeyState = useRef({
    keys: [] as number[],
    nextKey: 0,
    problems: {},
    keysAtValidation: [] as number[],
  }).current;
  stepKeyState.keys = steps.map((_, index) => stepKeyState.keys[index] ?? stepKeyState.nextKey++);
  if (!isJsonEqual(stepKeyState.problems, problems)) {
    Object.assign(stepKeyState, { problems, keysAtValidation: stepKeyState.keys });
  }
  if (!stepConfig) return null;

  const { sections, maxSteps, createStep } = stepConfig;

  /** Moves the step at index `from` to index `to`. Removes the step if `to` is omitted. */
  const moveOrRemoveStep = (from: number, to?: number): void => {
    const reorder = <T,>(list: T[]): T[] =>
      list
        .toSpliced(from, 1)
        .toSpliced(to ?? 0, 0, ...(to === undefined ? [] : list.slice(from, from + 1)));

    stepKeyState.keys = reorder(stepKeyState.keys);
    change(reorder(steps));
  };

  return (
    <>
      {stepKeyState.keys.map((key, index) => {
        const values = { step: steps[index] };
        const stepProblems = problemsForStep(
          problems,
          `${path}[${stepKeyState.keysAtValidation.indexOf(key)}]`,
        );

        return (
          <fieldset key={key} class="step-editor" aria-label={`${label} ${index + 1}`}>
            <header>
              <b>
                {label} {index + 1}
              </b>
              <button
                type="button"
                class="button square"
                title="Move up"
                disabled={index === 0}
                onClick={() => moveOrRemoveStep(index, index - 1)}
              >
                <ArrowUp aria-hidden="true" />
              </button>
              <button
                type="button"
                class="button square"
                title="Move down"
                disabled={index === steps.length - 1}
                onClick={() => moveOrRemoveStep(index, index + 1)}
              >
                <ArrowDown aria-hidden="true" />
              </button>
              <button
                type="button"
                class="button square"
                title="Remove step"
                onClick={() => moveOrRemoveStep(index)}
              >
                <X aria-hidden="true" />
              </button>
            </header>
            <Rest
              problems={stepProblems}
              shown={visibleFields(sections, kind, values).flatMap(fieldPaths)}
            />
            {children({
              sections,
              values,
              problems: stepProblems,
              change: ({ step }) => change(steps.with(index, step)),
            })}
          </fieldset>
        );
      })}
      <ControlGroup error={problems[path]} hint={hint}>
        <button
          type="button"
          class="button"
          disabled={steps.length >= maxSteps}
          onClick={() => change([...steps, createStep(steps)])}
        >
          Add a step
        </button>
      </ControlGroup>
    </>
  );
}
