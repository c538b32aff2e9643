// Form state that accepts partial updates.
import { useState } from "preact/hooks";

export type UpdateDraft<T> = (fields: Partial<T>) => void;

export function useDraft<T>(createInitial: () => T): [T, UpdateDraft<T>] {
  const [draft, setDraft] = useState(createInitial);
  return [draft, (fields) => setDraft((previous) => ({ ...previous, ...fields }))];
}
