// Addresses of pages. Each page, filter and time has one, so that a link shows a colleague the same.
import { signal } from "@preact/signals";
import { BASE_PATH } from "./base";
import { hasUnsavedInput, leaveOrAsk } from "./parts/unsaved";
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

/** Query parameters that select other content, such as a tab, and so remove the forms on the page. */
const CONTENT_PARAMETERS = ["part", "view", "clone", "kind", "revision"];

let shownUrl = new URL(location.href);
let isDiscardConfirmed = false;

function replacesContent(address: string): boolean {
  const { pathname, searchParams } = new URL(address, shownUrl);
  return pathname !== shownUrl.pathname || CONTENT_PARAMETERS.some((name) => searchParams.get(name) !== shownUrl.searchParams.get(name));
}

/** Calls `open` unless the address would discard unsaved input that the user wants to keep. */
const guarded = (address: string, open: () => void): void => (replacesContent(address) ? void leaveOrAsk(open) : open());

function read(): void {
  shownUrl = new URL(location.href);
  path.value = present();
  query.value = new URLSearchParams(location.search);
  linkedField.value = fieldFromAnchor(location.hash.slice(1));
}

/** Links to a channel also name it in the query. */
const target = (): string => location.hash.slice(1) || (query.peek().get("channel") ?? "");

export function go(to: string): void {
  guarded(href(to), () => {
    history.pushState(null, "", href(to));
    read();
    window.scrollTo(0, 0);
    document.getElementById("content")?.focus({ preventScroll: true });
    scrollToAnchor(target());
  });
}

/** Gives the present page another address, without a step in the browser's history. */
export function readdress(address: string): void {
  history.replaceState(null, "", address);
  read();
}

/** Changes the query of the present page. */
export const narrow = (changes: Record<string, string | null>): void => guarded(changedHref(changes), () => readdress(changedHref(changes)));

scrollToAnchor(target());
window.addEventListener("popstate", () => {
  if (!isDiscardConfirmed && replacesContent(location.href) && hasUnsavedInput()) {
    // The browser has already moved. Put the form's address on top, so that one step back completes the move.
    history.pushState(null, "", shownUrl);
    void leaveOrAsk(() => {
      isDiscardConfirmed = true;
      history.back();
    });
    return;
  }
  isDiscardConfirmed = false;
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
