// Addresses of pages. Each page, filter and time has one, so that a link shows a colleague the same.
import { signal } from "@preact/signals";
import { BASE_PATH } from "./base";

const ROOT = `${BASE_PATH}/ui`;

const present = (): string => location.pathname.slice(location.pathname.startsWith(ROOT) ? ROOT.length : "/ui".length) || "/";

export const path = signal(present());
export const query = signal(new URLSearchParams(location.search));

export const href = (to: string): string => `${ROOT}${to}`;

function read(): void {
  path.value = present();
  query.value = new URLSearchParams(location.search);
}

export function go(to: string): void {
  history.pushState(null, "", href(to));
  read();
  window.scrollTo(0, 0);
  document.getElementById("content")?.focus({ preventScroll: true });
}

/** Changes the query of the present page, without a step in the browser's history. */
export function narrow(changes: Record<string, string | null>): void {
  const next = new URLSearchParams(location.search);
  for (const [name, value] of Object.entries(changes)) {
    if (value) next.set(name, value);
    else next.delete(name);
  }
  const text = next.toString();
  history.replaceState(null, "", location.pathname + (text ? `?${text}` : ""));
  read();
}

window.addEventListener("popstate", read);
document.addEventListener("click", (event) => {
  const link = (event.target as Element).closest?.("a");
  const isPlain = event.button === 0 && !event.metaKey && !event.ctrlKey && !event.shiftKey && !event.altKey;
  if (!link || !isPlain || event.defaultPrevented || link.target || link.origin !== location.origin) return;
  if (!link.pathname.startsWith(`${ROOT}/`)) return;
  event.preventDefault();
  go(link.pathname.slice(ROOT.length) + link.search);
});
