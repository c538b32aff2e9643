// Scrolls to the heading, row or form field in the URL fragment. Browsers only do this for elements
// that exist on page load, so this module tracks the element while content loads.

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

/** Keeps the element in view until the user interacts. An empty `id` just clears the highlight. */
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
