// Debounces a search field, so that typing doesn't send a request for every key.
import { useEffect, useState } from "preact/hooks";

const DEBOUNCE_MS = 250;

export function useDebouncedValue(text: string): string {
  const [debounced, setDebounced] = useState(text);

  useEffect(() => {
    const timer = window.setTimeout(() => setDebounced(text), DEBOUNCE_MS);
    return () => window.clearTimeout(timer);
  }, [text]);

  return debounced;
}
