// Loads the organisation's secrets, sorted by name.
import { type Loaded, useAll } from "./load";
import type { Secret } from "./types";

export function useSecrets(refreshSeconds = 0): Loaded<Secret[]> {
  const secretsQuery = useAll("/secrets", refreshSeconds);
  return {
    ...secretsQuery,
    data: secretsQuery.data?.toSorted((a, b) => a.name.localeCompare(b.name)),
  };
}
