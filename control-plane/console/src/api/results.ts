// A search of results reads a limited time with each request, so its pages may be empty.
import { answer, api } from "./client";
import type { Params } from "./load";
import type { PageCheckResult } from "./types";

/** The empty pages that are skipped without a click. */
const EMPTY_PAGES = 20;

/** The first page that has results. */
export async function firstResults({
  path,
  query,
}: Params<"/monitors/{id}/results">): Promise<PageCheckResult> {
  const read = (cursor?: string): Promise<PageCheckResult> =>
    answer(api.GET("/monitors/{id}/results", { params: { path, query: { ...query, cursor } } }));
  let page = await read(query?.cursor);
  for (
    let skipped = 0;
    page.items.length === 0 && page.next_cursor && skipped < EMPTY_PAGES;
    skipped += 1
  ) {
    page = await read(page.next_cursor);
  }
  return page;
}
