// All named secrets of the organisation.
import { get } from "./client";
import { type Loaded, useLoad } from "./load";
import type { Page_Secret, Secret } from "./types";

/** The API lists secrets by age, so every page is needed to sort them by name. */
async function sorted(path: string): Promise<Secret[]> {
  let page = await get<Page_Secret>(path);
  const secrets = [...page.items];
  while (page.next_cursor) {
    page = await get<Page_Secret>(`${path}&cursor=${encodeURIComponent(page.next_cursor)}`);
    secrets.push(...page.items);
  }
  return secrets.sort((a, b) => a.name.localeCompare(b.name));
}

export const useSecrets = (seconds = 0): Loaded<Secret[]> => useLoad("/secrets?limit=200", seconds, sorted);
