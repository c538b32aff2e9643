// One listener for every key. Letters do nothing while a field has the focus.
import { signal } from "@preact/signals";
import { mayCreate } from "./api/me";
import { chooseNone } from "./parts/bulk";
import { finding, isFindKey } from "./parts/find";
import { helping } from "./parts/keys-help";
import { PAGE_SHORTCUTS } from "./page-shortcuts";
import { go } from "./routes";

const STORE = "hyperverge-letters";
/** Whether single letters do something. */
export const letters = signal(localStorage.getItem(STORE) !== "no");
letters.subscribe((yes) => localStorage.setItem(STORE, yes ? "yes" : "no"));

let awaitsPlace = false;

function step(by: number): void {
  const links = [...document.querySelectorAll<HTMLAnchorElement>(".matrix .name a, .lines > li > a")];
  const at = links.indexOf(document.activeElement as HTMLAnchorElement);
  const next = links[Math.max(0, Math.min(links.length - 1, at < 0 ? 0 : at + by))];
  next?.focus();
  next?.scrollIntoView({ block: "nearest" });
}

/** Presses what the page offers under this key. */
const press = (key: string) => (): void => document.querySelector<HTMLElement>(`[data-key="${key}"]`)?.click();

const KEYS: Record<string, () => void> = {
  a: press("a"),
  e: press("e"),
  s: press("s"),
  x: () => document.activeElement?.closest(".row")?.querySelector<HTMLElement>("input")?.click(),
  Escape: chooseNone,
  "?": () => { helping.value = true; },
  "/": () => document.getElementById("filter")?.focus(),
  c: () => mayCreate() && go("/monitors/new"),
  j: () => step(1),
  k: () => step(-1),
  g: () => {
    awaitsPlace = true;
    window.setTimeout(() => { awaitsPlace = false; }, 1000);
  },
};

document.addEventListener("keydown", (event) => {
  if (isFindKey(event)) {
    event.preventDefault();
    finding.value = true;
    return;
  }
  const isTyping = (event.target as Element).matches("input:not([type=checkbox]), textarea, select, option");
  if (!letters.value && event.key.length === 1) return;
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey || finding.value || helping.value) return;
  const place = awaitsPlace && PAGE_SHORTCUTS.find(([key]) => key === event.key);
  awaitsPlace = false;
  const act = place ? () => go(place[2]) : KEYS[event.key];
  if (!act) return;
  event.preventDefault();
  act();
});
