// Decides whether the uptime that was loaded still fits a monitor.

/** How long uptime is shown without asking again. */
const FRESH_MS = 120_000;
/** While a region fails, the figures fall with each check. */
const FAILING_FRESH_MS = 15_000;

interface Standing {
  verdict: string;
  since: string;
}

/** When the uptime of a monitor was asked for, and its verdict at that time. */
export interface Asked extends Standing {
  at: number;
}

/** Whether the monitor has had the same verdict since then. */
export const fits = (asked: Asked, monitor: Standing): boolean =>
  asked.verdict === monitor.verdict && asked.since === monitor.since;

export const isDue = (
  asked: Asked | undefined,
  monitor: Standing,
  now: number,
  isFailing = false,
): boolean =>
  !asked || !fits(asked, monitor) || now - asked.at > (isFailing ? FAILING_FRESH_MS : FRESH_MS);
