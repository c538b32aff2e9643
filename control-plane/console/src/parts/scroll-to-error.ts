// Scrolls a form's first validation error into view.
import type { RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";

const INPUT_SELECTOR = "input, textarea, select";

/**
 * Scrolls to the first error in the form or card around `element`. Collapsed sections are expanded
 * if they contain an error.
 */
export function scrollToFirstError(element: Element | null): void {
  const container = element?.closest("form") ?? element?.closest(".card, main");
  const errors = [...(container?.querySelectorAll(".field.refused, .refusal") ?? [])];
  for (const error of errors) {
    for (
      let details = error.closest("details");
      details;
      details = details.parentElement?.closest("details") ?? null
    ) {
      details.open = true;
    }
  }

  errors[0]?.scrollIntoView({ block: "center" });
  errors[0]?.querySelector<HTMLElement>(INPUT_SELECTOR)?.focus({ preventScroll: true });
}

/** Scrolls to a new error, unless the user is typing. Attach the returned ref to the field. */
export function useScrollToError<T extends Element>(
  error: string | undefined,
): RefObject<T | null> {
  const element = useRef<T>(null);

  useEffect(() => {
    if (error && !document.activeElement?.matches(INPUT_SELECTOR)) {
      scrollToFirstError(element.current);
    }
  }, [error]);

  return element;
}
