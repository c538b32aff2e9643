// All monitors, live: asked for at once, then only what changed.
import { computed, signal } from "@preact/signals";
import { Refused, answer, api, expired, signedIn } from "./client";
import type { Board, BoardItem } from "./types";

const EVERY_MS = 2000;
const HIDDEN_MS = 30_000;
/** Waits after failures. */
const AGAIN_MS = [2000, 4000, 8000, 15_000];
/** Without an answer for this long, what is shown may be wrong. */
const STALE_MS = 6000;

export interface Live {
  regions: string[];
  counts: Board["counts"];
  items: Map<string, BoardItem>;
}

/** Monitors that the start page shows while the others load. */
const FIRST_PAGE = 200;
/** A small board has come by then. */
const FIRST_PAGE_AFTER_MS = 150;

export const live = signal<Live | null>(null);
/** The worst monitors and all counts, until `live` has all monitors. */
export const firstPage = signal<Live | null>(null);
/** How far the results of agents are behind, if that is unusual. */
export const behindSeconds = signal<number | null>(null);
/** Since when nothing was heard, by this browser's clock; null while it is live. */
export const silentSince = signal<number | null>(null);

/** Whether the board is known, and has no monitor. */
export const isEmpty = computed(() => (live.value ?? firstPage.value)?.items.size === 0);

/** A `Subject` that changes with the regions. */
export const regionNames = computed(() => live.value?.regions.join() ?? "");

/** A `Subject` that changes with a monitor's verdict, and with its state in each region. */
export function stateOfMonitor(id: string): string {
  const item = live.value?.items.get(id);
  return item ? JSON.stringify([item.enabled, item.verdict, item.since, item.seats.map((seat) => [seat?.state, seat?.reason, seat?.failing_unconfirmed])]) : "";
}

/** What people call a monitor, for answers that have only its name. */
export const titleOf = (id: string, name: string): string => live.value?.items.get(id)?.title ?? name;

let next: number | null = null;
let answeredAt = 0;
let failures = 0;
let timer = 0;

/** Renews the first page until `isDone`. The request for all monitors reports failures. */
async function followFirstPage(isDone: () => boolean): Promise<void> {
  if (isDone()) return;
  const page = await answer(api.GET("/board/page", { params: { query: { limit: FIRST_PAGE } } })).catch(() => null);
  if (isDone() || !page) return;
  firstPage.value = { regions: page.regions, counts: page.counts, items: new Map(page.items.map((item) => [item.id, item])) };
  behindSeconds.value = page.behind_seconds ?? null;
  window.setTimeout(() => void followFirstPage(isDone), EVERY_MS);
}

async function ask(): Promise<void> {
  let isDone = live.value !== null;
  window.setTimeout(() => void followFirstPage(() => isDone || !signedIn.value), FIRST_PAGE_AFTER_MS);
  const board = await answer(api.GET("/board", { params: { query: { since: next ?? undefined } } })).finally(() => {
    isDone = true;
  });
  behindSeconds.value = board.behind_seconds ?? null;
  const items = new Map(next === null ? [] : live.value?.items);
  for (const id of board.gone) items.delete(id);
  for (const item of board.items) items.set(item.id, item);
  // Regions come and go, and are renamed, without a change of any monitor.
  const isSame = board.items.length === 0 && board.gone.length === 0 && items.size === live.value?.items.size && board.regions.join() === live.value.regions.join();
  if (!isSame) live.value = { regions: board.regions, counts: board.counts, items };
  next = board.next;
}

async function poll(): Promise<void> {
  if (!signedIn.value) return;
  const before = answeredAt;
  // A request that hangs fails much later. The first one may be slow, because it has all monitors.
  if (next !== null) window.setTimeout(() => { if (answeredAt === before) silentSince.value = before; }, STALE_MS - EVERY_MS);
  try {
    await ask();
    answeredAt = Date.now();
    failures = 0;
    silentSince.value = null;
  } catch (error) {
    if (error instanceof Refused && error.status === 410) next = null;
    else failures += 1;
    if (Date.now() - answeredAt > STALE_MS) silentSince.value = answeredAt || Date.now();
  }
  const wait = failures > 0 ? AGAIN_MS[Math.min(failures, AGAIN_MS.length) - 1] : document.hidden ? HIDDEN_MS : EVERY_MS;
  window.clearTimeout(timer);
  timer = window.setTimeout(poll, wait);
}

/** Asks now, and goes on from there. */
export function askNow(): void {
  window.clearTimeout(timer);
  void poll();
}

document.addEventListener("visibilitychange", () => {
  if (!document.hidden && live.value) askNow();
});

// The polls failed because of the session, so don't blame the connection after the next sign-in.
expired.subscribe((isExpired) => {
  if (isExpired || silentSince.peek() === null) return;
  silentSince.value = null;
  askNow();
});

signedIn.subscribe((yes) => {
  if (yes) askNow();
  else {
    window.clearTimeout(timer);
    live.value = null;
    firstPage.value = null;
    next = null;
  }
});
