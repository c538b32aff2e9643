// What a form holds until it is saved.
import { useState } from "preact/hooks";

export type Change<T> = (fields: Partial<T>) => void;

export function useDraft<T>(first: () => T): [T, Change<T>] {
  const [draft, setDraft] = useState(first);
  return [draft, (fields) => setDraft((before) => ({ ...before, ...fields }))];
}
