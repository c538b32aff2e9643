// Scrolls to the element that the URL fragment refers to, such as a heading or a form field.
// Browsers do this only if the element exists on page load. The console loads its content later, so
// this module waits for the element and keeps it in view.

/** Longer than the API request timeout, so that slow content has time to appear. */
const ANCHOR_TRACKING_TIMEOUT_MS = 20_000;
const USER_INPUT_EVENTS = ["wheel", "touchmove", "pointerdown", "keydown"];

let activeController = new AbortController();

/** `#field-timeout` links to the element with `data-field="timeout"`. */
export const fieldFromAnchor = (id: string): string => /^field-(.+)/.exec(id)?.[1] ?? "";

function focusAnchor(id: string): void {
  const field = fieldFromAnchor(id)
    ? document.querySelector<HTMLElement>(
        `#content [data-field="${CSS.escape(fieldFromAnchor(id))}"]`,
      )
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

/**
 * Keeps the element in view until the user scrolls, clicks or types. If `id` is empty, only the
 * previous highlight is removed.
 */
export function scrollToAnchor(id: string): void {
  activeController.abort();
  for (const highlighted of document.querySelectorAll("[data-target]")) {
    highlighted.removeAttribute("data-target");
  }

  if (!id) return;

  const controller = new AbortController();
  activeController = controller;

  const mutationObserver = new MutationObserver(() => focusAnchor(id));
  mutationObserver.observe(document.body, { childList: true, subtree: true });

  // A `ResizeObserver` fires once immediately, and again when images change the layout.
  const resizeObserver = new ResizeObserver(() => focusAnchor(id));
  resizeObserver.observe(document.body);
  controller.signal.addEventListener("abort", () => {
    mutationObserver.disconnect();
    resizeObserver.disconnect();
  });

  const stop = (): void => controller.abort();
  for (const name of USER_INPUT_EVENTS) {
    window.addEventListener(name, stop, {
      capture: true,
      passive: true,
      signal: controller.signal,
    });
  }

  window.setTimeout(stop, ANCHOR_TRACKING_TIMEOUT_MS);
}
