// Searches the manual from a component. The pages and the search library load on the first query.
import { useMemo } from "preact/hooks";
import { useRead } from "../api/load";
import type { ManualHit, ManualSearch } from "./search";

let loadedSearch: Promise<ManualSearch> | undefined;

async function loadSearch(): Promise<ManualSearch> {
  try {
    const [{ MANUAL_PAGES }, { createManualSearch }] = await Promise.all([
      import("./pages"),
      import("./search"),
    ]);
    return await createManualSearch(MANUAL_PAGES);
  } catch (cause) {
    loadedSearch = undefined;
    throw new Error("The manual could not be loaded. Reload the page.", { cause });
  }
}

export interface ManualResults {
  hits: ManualHit[];
  isLoading: boolean;
  error: string;
}

export function useManualSearch(text: string): ManualResults {
  const { data: search, error } = useRead(text === "" ? null : "manual", () => {
    loadedSearch ??= loadSearch();
    return loadedSearch;
  });
  const hits = useMemo(() => search?.(text) ?? [], [search, text]);
  return { hits, isLoading: text !== "" && !search && !error, error };
}
