// Asks before a navigation, a reload or a collapsing section discards what the user has entered.
import type { RefObject } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { confirmAction } from "./confirm-dialog";

interface GuardedForm {
  element: RefObject<HTMLElement | null>;
  isDirty: () => boolean;
}

const forms = new Set<RefObject<GuardedForm>>();
let isReplayingClick = false;

/** Whether removing `scope` from the page would lose input. */
export const hasUnsavedInput = (scope: Element = document.body): boolean =>
  [...forms].some(
    ({ current: form }) => form && scope.contains(form.element.current) && form.isDirty(),
  );

/** Whether the list row with this ID is being edited. A filter must not remove such a row. */
export function isRowUnsaved(id: string): boolean {
  const row = document.getElementById(id);
  return row !== null && hasUnsavedInput(row);
}

/** Calls `leave` immediately if `scope` has no unsaved input, and otherwise once the user agrees. */
export async function leaveOrAsk(leave: () => void, scope?: Element): Promise<void> {
  const options = { confirmLabel: "Discard changes", cancelLabel: "Keep editing", danger: true };
  const question = "Discard your changes? They have not been saved.";
  if (!hasUnsavedInput(scope) || (await confirmAction(question, options))) leave();
}

/** An Edit button removes its row's form when it is clicked again. */
function guardCollapse(event: MouseEvent): void {
  const button = (event.target as Element).closest<HTMLElement>("button[aria-expanded=true]");
  const row = button?.closest("li, .bulk");
  if (!button || !row || isReplayingClick || !hasUnsavedInput(row)) return;

  event.stopPropagation();
  void leaveOrAsk(() => {
    isReplayingClick = true;
    button.click();
    isReplayingClick = false;
  }, row);
}

function guardUnload(event: Event): void {
  if ([...forms].some((form) => form.current?.isDirty())) event.preventDefault();
}

/**
 * Guards input outside `Form`, which already uses this hook. Attach the returned ref to the element
 * that contains the input.
 */
export function useUnsavedGuard<T extends HTMLElement>(
  isDirty: () => boolean,
): RefObject<T | null> {
  const element = useRef<T>(null);
  const form = useRef<GuardedForm>({ element, isDirty });
  form.current = { element, isDirty };

  useLayoutEffect(() => {
    forms.add(form);
    // The browser ignores a listener that is already registered.
    window.addEventListener("beforeunload", guardUnload);
    document.addEventListener("click", guardCollapse, true);
    return () => void forms.delete(form);
  }, []);

  return element;
}

/** Returns a string that changes whenever one of the form's controls does. */
export const serialiseControls = (form: Element | null): string =>
  JSON.stringify(
    [...(form?.querySelectorAll<HTMLInputElement>("input, textarea, select, .pick") ?? [])].map(
      (control) => [control.value ?? control.textContent, control.checked],
    ),
  );
