// A list of like groups of fields, to which one can add.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

interface RepeatedProps<T> {
  /** Names a group, with its number. */
  noun: string;
  add: string;
  blank: T;
  value: T[];
  change: (value: T[]) => void;
  children: (item: T, change: (part: Partial<T>) => void, index: number) => ComponentChildren;
}

export function Repeated<T>({
  noun,
  add,
  blank,
  value,
  change,
  children,
}: RepeatedProps<T>): JSX.Element {
  // A removal renews the keys, so that half-typed text does not move to the next group.
  const [removals, setRemovals] = useState(0);
  const groups = value.map((item, index) => ({ item, index, title: `${noun} ${index + 1}` }));
  return (
    <>
      {groups.map(({ item, index, title }) => (
        <fieldset key={`${title} ${removals}`} class="repeated" aria-label={title}>
          {children(item, (part) => change(value.with(index, { ...item, ...part })), index)}
          <button
            type="button"
            class="button small"
            onClick={() => {
              setRemovals(removals + 1);
              change(value.toSpliced(index, 1));
            }}
          >
            Remove {title.toLowerCase()}
          </button>
        </fieldset>
      ))}
      <button type="button" class="button small" onClick={() => change([...value, blank])}>
        {add}
      </button>
    </>
  );
}
