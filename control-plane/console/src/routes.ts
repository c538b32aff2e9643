// Addresses of pages. Each page, filter and time has one, so that a link shows a colleague the same.
import { signal } from "@preact/signals";
import { BASE_PATH } from "./base";
import { fieldFromAnchor, scrollToAnchor } from "./scroll-to-anchor";

const ROOT = `${BASE_PATH}/ui`;

const present = (): string => location.pathname.slice(location.pathname.startsWith(ROOT) ? ROOT.length : "/ui".length) || "/";

export const path = signal(present());
export const query = signal(new URLSearchParams(location.search));

/** The form field that the URL links to, or an empty string. */
export const linkedField = signal(fieldFromAnchor(location.hash.slice(1)));

export const href = (to: string): string => `${ROOT}${to}`;

type Query = Record<string, string | null | undefined>;

function search(values: Query): string {
  const text = new URLSearchParams(Object.entries(values).filter((pair): pair is [string, string] => Boolean(pair[1]))).toString();
  return text && `?${text}`;
}

export const monitorHref = (id: string, values: Query = {}): string => href(`/monitors/${id}${search(values)}`);
export const regionHref = (name: string, values: Query = {}): string => href(`/regions/${encodeURIComponent(name)}${search(values)}`);

/** The present page with a changed query. */
export const changedHref = (changes: Query): string => href(path.value + search({ ...Object.fromEntries(query.value), ...changes }));

function read(): void {
  path.value = present();
  query.value = new URLSearchParams(location.search);
  linkedField.value = fieldFromAnchor(location.hash.slice(1));
}

/** Links to a channel also name it in the query. */
const target = (): string => location.hash.slice(1) || (query.peek().get("channel") ?? "");

export function go(to: string): void {
  history.pushState(null, "", href(to));
  read();
  window.scrollTo(0, 0);
  document.getElementById("content")?.focus({ preventScroll: true });
  scrollToAnchor(target());
}

/** Gives the present page another address, without a step in the browser's history. */
export function readdress(address: string): void {
  history.replaceState(null, "", address);
  read();
}

/** Changes the query of the present page. */
export const narrow = (changes: Record<string, string | null>): void => readdress(changedHref(changes));

scrollToAnchor(target());
window.addEventListener("popstate", () => {
  read();
  scrollToAnchor(target());
});
document.addEventListener("click", (event) => {
  const link = (event.target as Element).closest?.("a");
  const isPlain = event.button === 0 && !event.metaKey && !event.ctrlKey && !event.shiftKey && !event.altKey;
  if (!link || !isPlain || event.defaultPrevented || link.target || link.origin !== location.origin) return;
  if (!link.pathname.startsWith(`${ROOT}/`)) return;
  event.preventDefault();
  go(link.pathname.slice(ROOT.length) + link.search + link.hash);
});
