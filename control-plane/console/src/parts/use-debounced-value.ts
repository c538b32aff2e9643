// Debounces a search field, so that typing doesn't send a request for every key.
import { useEffect, useState } from "preact/hooks";

const TYPING_MS = 250;

export function useSettled(text: string): string {
  const [settled, settle] = useState(text);
  useEffect(() => {
    const timer = window.setTimeout(() => settle(text), TYPING_MS);
    return () => window.clearTimeout(timer);
  }, [text]);
  return settled;
}
