// Brings the first error of a form into view.
import type { RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";

const CONTROLS = "input, textarea, select";

/** Looks in the form or card around `near`, and opens folded sections on the way. */
export function reveal(near: Element | null): void {
  const errors = [
    ...((near?.closest("form") ?? near?.closest(".card, main"))?.querySelectorAll(
      ".field.refused, .refusal",
    ) ?? []),
  ];
  for (const error of errors) {
    for (
      let fold = error.closest("details");
      fold;
      fold = fold.parentElement?.closest("details") ?? null
    )
      fold.open = true;
  }
  errors[0]?.scrollIntoView({ block: "center" });
  errors[0]?.querySelector<HTMLElement>(CONTROLS)?.focus({ preventScroll: true });
}

/** Reveals an error when it appears, unless somebody is typing. Give the result to the element that shows it. */
export function useReveal<T extends Element>(error: string | undefined): RefObject<T | null> {
  const element = useRef<T>(null);
  useEffect(() => {
    if (error && !document.activeElement?.matches(CONTROLS)) reveal(element.current);
  }, [error]);
  return element;
}
