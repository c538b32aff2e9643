// The buttons for moving through a list that the API returns in pages.
import type { JSX } from "preact";

interface PagerProps {
  /** The cursor of the current page. Undefined on the first page. */
  cursor: string | undefined;
  next: string | null | undefined;
  setCursor: (cursor: string | undefined) => void;
  /** Set this for a list that isn't sorted by age. */
  isRanked?: boolean;
}

export function Pager({ cursor, next, setCursor, isRanked }: PagerProps): JSX.Element | null {
  if (!cursor && !next) return null;

  return (
    <div class="inline">
      {cursor && (
        <button type="button" class="button small" onClick={() => setCursor(undefined)}>
          {isRanked ? "First page" : "Newest"}
        </button>
      )}
      {next && (
        <button type="button" class="button small" onClick={() => setCursor(next)}>
          {isRanked ? "Next page" : "Older"}
        </button>
      )}
    </div>
  );
}
