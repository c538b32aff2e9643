// A `FieldList` whose items can be reordered.
import type { JSX } from "preact";
import { FieldList } from "./field-list";

export function OrderedFieldList<T>({
  children,
  ...listProps
}: Parameters<typeof FieldList<T>>[0]): JSX.Element {
  const { itemLabel, value, change } = listProps;
  return (
    <div class="ordered">
      <FieldList {...listProps}>
        {(item, changeItem, index) => (
          <>
            {children(item, changeItem, index)}
            {index > 0 && (
              <button
                type="button"
                class="button small move-up"
                onClick={() => change(value.toSpliced(index, 1).toSpliced(index - 1, 0, item))}
              >
                Move {itemLabel.toLowerCase()} {index + 1} up
              </button>
            )}
          </>
        )}
      </FieldList>
    </div>
  );
}
