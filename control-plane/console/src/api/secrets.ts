// Loads the organisation's secrets, sorted by name.
import { type Loaded, useAll } from "./load";
import type { Secret } from "./types";

export function useSecrets(refreshSeconds = 0): Loaded<Secret[]> {
  const loaded = useAll("/secrets", refreshSeconds);
  return { ...loaded, data: loaded.data?.toSorted((a, b) => a.name.localeCompare(b.name)) };
}
