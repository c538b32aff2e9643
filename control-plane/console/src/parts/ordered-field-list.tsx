// Repeated groups of fields whose order visitors see.
import type { JSX } from "preact";
import { Repeated } from "./field-list";

export function Ordered<T>({ children, ...list }: Parameters<typeof Repeated<T>>[0]): JSX.Element {
  const { noun, value, change } = list;
  return (
    <div class="ordered">
      <Repeated {...list}>
        {(item, changeItem, place) => (
          <>
            {children(item, changeItem, place)}
            {place > 0 && (
              <button
                type="button"
                class="button small move-up"
                onClick={() => change(value.toSpliced(place, 1).toSpliced(place - 1, 0, item))}
              >
                Move {noun.toLowerCase()} {place + 1} up
              </button>
            )}
          </>
        )}
      </Repeated>
    </div>
  );
}
