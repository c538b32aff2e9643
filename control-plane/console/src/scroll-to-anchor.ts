// Shows the element that the `#` of an address names: a heading of the manual, a row of a list, or a form field.
//
// A browser does that only for what is there at once. Pages load in parts, so this follows the element as it moves.

/** Longer than a request may take. */
const FOLLOW_MS = 20_000;
const OWN_MOVES = ["wheel", "touchmove", "pointerdown", "keydown"];

let following = new AbortController();

/** `#field-timeout` links to the element with `data-field="timeout"`. */
export const fieldName = (id: string): string => /^field-(.+)/.exec(id)?.[1] ?? "";

function show(id: string): void {
  const field = fieldName(id)
    ? document.querySelector<HTMLElement>(`#content [data-field="${CSS.escape(fieldName(id))}"]`)
    : null;
  const element = field ?? document.querySelector<HTMLElement>(`#content #${CSS.escape(id)}`);
  if (!element) return;
  element.dataset.target = "";
  element.tabIndex = -1;
  (field?.querySelector<HTMLElement>("input, textarea, select, button") ?? element).focus({
    preventScroll: true,
  });
  element.scrollIntoView({ block: element.matches("h2, h3, h4") ? "start" : "center" });
}

/** Follows the element until the person scrolls, points or types. An empty `id` only removes the mark. */
export function showTarget(id: string): void {
  following.abort();
  for (const marked of document.querySelectorAll("[data-target]"))
    marked.removeAttribute("data-target");
  if (!id) return;
  const mine = new AbortController();
  following = mine;
  const changes = new MutationObserver(() => show(id));
  changes.observe(document.body, { childList: true, subtree: true });
  // It also reports the present size, and pictures that have loaded.
  const sizes = new ResizeObserver(() => show(id));
  sizes.observe(document.body);
  mine.signal.addEventListener("abort", () => {
    changes.disconnect();
    sizes.disconnect();
  });
  const stop = (): void => mine.abort();
  for (const name of OWN_MOVES)
    window.addEventListener(name, stop, { capture: true, passive: true, signal: mine.signal });
  window.setTimeout(stop, FOLLOW_MS);
}
