// A repeatable group of form fields, with buttons to add and remove items.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";

interface FieldListProps<T> {
  /** Used in numbered labels, such as "Step 2". */
  itemLabel: string;
  addLabel: string;
  emptyItem: T;
  value: T[];
  change: (value: T[]) => void;
  children: (item: T, change: (changes: Partial<T>) => void, index: number) => ComponentChildren;
}

export function FieldList<T>({
  itemLabel,
  addLabel,
  emptyItem,
  value,
  change,
  children,
}: FieldListProps<T>): JSX.Element {
  // This count is part of each item's key, so removing an item remounts all items. Otherwise, the
  // next item would inherit the removed item's unsaved input.
  const [removalCount, setRemovalCount] = useState(0);
  const groups = value.map((item, index) => ({ item, index, title: `${itemLabel} ${index + 1}` }));

  return (
    <>
      {groups.map(({ item, index, title }) => (
        <fieldset key={`${title} ${removalCount}`} class="repeated" aria-label={title}>
          {children(item, (changes) => change(value.with(index, { ...item, ...changes })), index)}
          <button
            type="button"
            class="button small"
            onClick={() => {
              setRemovalCount(removalCount + 1);
              change(value.toSpliced(index, 1));
            }}
          >
            Remove {title.toLowerCase()}
          </button>
        </fieldset>
      ))}
      <button type="button" class="button small" onClick={() => change([...value, emptyItem])}>
        {addLabel}
      </button>
    </>
  );
}
