// A search of results reads a limited time with each request, so its pages may be empty.
import { get } from "./client";
import type { Page_CheckResult } from "./types";

/** The empty pages that are skipped without a click. */
const EMPTY_PAGES = 20;

export function withCursor(path: string, cursor: string): string {
  const [place, query] = path.split("?");
  const asked = new URLSearchParams(query);
  asked.set("cursor", cursor);
  return `${place}?${asked}`;
}

/** The first page from `path` on that has results. */
export async function firstResults(path: string): Promise<Page_CheckResult> {
  let page = await get<Page_CheckResult>(path);
  for (let skipped = 0; page.items.length === 0 && page.next_cursor && skipped < EMPTY_PAGES; skipped += 1) {
    page = await get<Page_CheckResult>(withCursor(path, page.next_cursor));
  }
  return page;
}
