// The editor of steps: add, move and remove.
import { ArrowDown, ArrowUp, X } from "lucide-preact";
import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import type { Kind } from "../api/types";
import { type Problems, Rest } from "../parts/form";
import { type ControlProps, Group } from "./control";
import { type Scope, type Section, fieldsOf, isSame, shownOptions } from "./field";

interface StepsProps extends ControlProps {
  kind: Kind;
  /** Draws the fields of one step. */
  children: (step: {
    sections: Section[];
    scope: Scope;
    problems: Problems;
    change: (scope: Scope) => void;
  }) => JSX.Element;
}

/** The problems below `at`, as those of the scope `{ step }`. */
const problemsAt = (problems: Problems, at: string): Problems =>
  Object.fromEntries(
    Object.entries(problems)
      .filter(([field]) => field.startsWith(at))
      .map(([field, rule]) => [`step${field.slice(at.length)}`, rule]),
  );

export function Steps({
  option: { at, label, hint, steps: table },
  kind,
  value,
  problems,
  change,
  children,
}: StepsProps): JSX.Element | null {
  const steps: unknown[] = Array.isArray(value) ? value : [];
  // A step keeps its key when it moves, and with it its focus, its open sections and its errors.
  const order = useRef({
    keys: [] as number[],
    next: 0,
    problems: {},
    refused: [] as number[],
  }).current;
  order.keys = steps.map((_, place) => order.keys[place] ?? order.next++);
  if (!isSame(order.problems, problems)) Object.assign(order, { problems, refused: order.keys });
  if (!table) return null;
  const { sections, most, fresh } = table;
  /** Without `to`, it removes the step. */
  const move = (from: number, to?: number): void => {
    const moved = <T,>(list: T[]): T[] =>
      list
        .toSpliced(from, 1)
        .toSpliced(to ?? 0, 0, ...(to === undefined ? [] : list.slice(from, from + 1)));
    order.keys = moved(order.keys);
    change(moved(steps));
  };
  return (
    <>
      {order.keys.map((key, place) => {
        const [scope, own] = [
          { step: steps[place] },
          problemsAt(problems, `${at}[${order.refused.indexOf(key)}]`),
        ];
        return (
          <fieldset key={key} class="step-editor" aria-label={`${label} ${place + 1}`}>
            <header>
              <b>
                {label} {place + 1}
              </b>
              <button
                type="button"
                class="button square"
                title="Move up"
                disabled={place === 0}
                onClick={() => move(place, place - 1)}
              >
                <ArrowUp aria-hidden="true" />
              </button>
              <button
                type="button"
                class="button square"
                title="Move down"
                disabled={place === steps.length - 1}
                onClick={() => move(place, place + 1)}
              >
                <ArrowDown aria-hidden="true" />
              </button>
              <button
                type="button"
                class="button square"
                title="Remove step"
                onClick={() => move(place)}
              >
                <X aria-hidden="true" />
              </button>
            </header>
            <Rest problems={own} shown={shownOptions(sections, kind, scope).flatMap(fieldsOf)} />
            {children({
              sections,
              scope,
              problems: own,
              change: ({ step }) => change(steps.with(place, step)),
            })}
          </fieldset>
        );
      })}
      <Group rule={problems[at]} hint={hint}>
        <button
          type="button"
          class="button"
          disabled={steps.length >= most}
          onClick={() => change([...steps, fresh(steps)])}
        >
          Add a step
        </button>
      </Group>
    </>
  );
}
