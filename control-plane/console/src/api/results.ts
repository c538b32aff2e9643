// Searches check results. Each request scans a limited period, so a page may be empty.
import { answer, api } from "./client";
import type { Params } from "./load";
import type { PageCheckResult } from "./types";

/** How many empty pages to skip automatically before the user has to request more. */
const MAX_EMPTY_PAGES = 20;

export async function fetchFirstNonEmptyPage({
  path,
  query,
}: Params<"/monitors/{id}/results">): Promise<PageCheckResult> {
  const fetchPage = (cursor?: string): Promise<PageCheckResult> =>
    answer(api.GET("/monitors/{id}/results", { params: { path, query: { ...query, cursor } } }));

  let page = await fetchPage(query?.cursor);
  for (
    let skippedPages = 0;
    page.items.length === 0 && page.next_cursor && skippedPages < MAX_EMPTY_PAGES;
    skippedPages += 1
  ) {
    page = await fetchPage(page.next_cursor);
  }

  return page;
}
