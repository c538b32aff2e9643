// All named secrets of the organisation, by name.
import { type Loaded, useAll } from "./load";
import type { Secret } from "./types";

export function useSecrets(seconds = 0): Loaded<Secret[]> {
  const loaded = useAll("/secrets", seconds);
  return { ...loaded, data: loaded.data?.toSorted((a, b) => a.name.localeCompare(b.name)) };
}
