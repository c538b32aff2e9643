// The manual's search box and results. The query is in the URL, so that Back returns to the results.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { go, href, narrow, query } from "../routes";
import { plural } from "../time";
import { useManualSearch } from "./use-search";

export const manualQuery = (): string => query.value.get("q") ?? "";

export function ManualSearchBox(): JSX.Element {
  const text = manualQuery().trim();
  const { hits, isLoading, error } = useManualSearch(text);

  // Enter opens the best result, even if it was pressed before the search had loaded.
  const [submittedText, setSubmittedText] = useState<string>();
  useEffect(() => {
    if (submittedText === undefined || isLoading) return;
    setSubmittedText(undefined);
    if (submittedText === text && hits[0]) go(hits[0].to);
  }, [submittedText, isLoading]);

  const handleSubmit = (event: Event): void => {
    event.preventDefault();
    setSubmittedText(text);
  };

  const count = hits.length > 0 ? plural(hits.length, "result") : "No results. Try other words.";

  return (
    <search class="manual-search">
      <form onSubmit={handleSubmit}>
        {/* The `/` key focuses the element with this ID. */}
        <input
          id="filter"
          type="search"
          aria-label="Search the manual"
          placeholder="Search the manual"
          autocomplete="off"
          value={manualQuery()}
          onInput={(event) => narrow({ q: event.currentTarget.value })}
        />
      </form>
      <p role="status">{text && (error || (isLoading ? "Searching…" : count))}</p>
      {hits.length > 0 && (
        <ol class="card lines" aria-label="Results">
          {hits.map(({ to, title, heading, excerpt }) => (
            <li key={to}>
              <a href={href(to)}>
                <b>{heading ? `${title}: ${heading}` : title}</b> <span>{excerpt}</span>
              </a>
            </li>
          ))}
        </ol>
      )}
    </search>
  );
}
