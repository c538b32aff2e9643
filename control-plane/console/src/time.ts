// Times and numbers as people read them.
import { signal } from "@preact/signals";

/** Whether times are shown in UTC. */
export const utc = signal(localStorage.getItem("hyperverge-utc") === "yes");

export function showUtc(yes: boolean): void {
  utc.value = yes;
  localStorage.setItem("hyperverge-utc", yes ? "yes" : "no");
}

const zone = (): { timeZone?: string } => (utc.value ? { timeZone: "UTC" } : {});

/** `14 min`, `3 h`, `12 d`. */
export function span(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return minutes < 10 && seconds % 60 > 0 ? `${minutes} min ${seconds % 60} s` : `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return minutes % 60 > 0 && hours < 10 ? `${hours} h ${minutes % 60} min` : `${hours} h`;
  return `${Math.floor(hours / 24)} d`;
}

interface IncidentTimes {
  started_at: string;
  recovered_at?: string | null;
  resolved_at?: string | null;
}

/** How long an incident lasted, or has lasted so far. It ends when the checks saw the target recover. */
export function lasted(incident: IncidentTimes, now: number): string {
  const end = incident.recovered_at ?? incident.resolved_at;
  return span((end ? Date.parse(end) : now) - Date.parse(incident.started_at));
}

/** The time of a moment that is near, or its day. */
export function moment(at: string | number, now: number): string {
  return isNear(at, now) ? clock(at) : day(at);
}

/** The time of a moment, with its day unless it is near. */
export const stamp = (at: string | number, now: number): string => `${isNear(at, now) ? "" : `${day(at)} `}${clock(at)}${utc.value ? " UTC" : ""}`;

const isNear = (at: string | number, now: number): boolean => Math.abs(now - new Date(at).getTime()) < 20 * 3600_000;

export const day = (at: string | number | Date): string => new Date(at).toLocaleDateString(undefined, { day: "numeric", month: "short", ...zone() });

export const date = (at: string | number): string => new Date(at).toLocaleDateString(undefined, { dateStyle: "medium", ...zone() });

export function clock(at: string | number | Date): string {
  return new Date(at).toLocaleTimeString(undefined, { hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23", ...zone() });
}

export function full(at: string | number): string {
  return `${new Date(at).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23", ...zone() })}${utc.value ? " UTC" : ""}`;
}

/** A time of a schedule, on the clock of the schedule's own zone. */
export function inZone(at: string, timeZone: string): string {
  try {
    return `${new Date(at).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short", hourCycle: "h23", timeZone })} ${timeZone}`;
  } catch {
    // An older browser does not know every zone.
    return full(at);
  }
}

const UNIT_MS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** A span as the API writes it: `90s`, `1m30s`. */
export const milliseconds = (span: string): number =>
  [...span.matchAll(/(\d+)(ms|[smhd])/g)].reduce((sum, [, count, unit = "s"]) => sum + Number(count) * (UNIT_MS[unit] ?? 0), 0);

/** A duration of the API in the units of `span`. It is a setting, so nothing is rounded: `90s` is `1 min 30 s`. */
export function duration(text: string | null | undefined): string {
  if (!text) return "";
  let left = milliseconds(text);
  const parts: string[] = [];
  for (const [unit, size] of Object.entries(UNIT_MS).reverse()) {
    if (left < (unit === "d" ? 2 * size : size)) continue;
    parts.push(`${Math.floor(left / size)} ${unit === "m" ? "min" : unit}`);
    left %= size;
  }
  return parts.join(" ") || "0 s";
}

/** Milliseconds with as many digits as tell something. */
export function millis(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return "";
  if (ms >= 10_000) return `${(ms / 1000).toFixed(0)} s`;
  if (ms >= 1000) return `${(ms / 1000).toFixed(1)} s`;
  return `${ms >= 10 ? Math.round(ms) : ms.toFixed(1)} ms`;
}

/** Milliseconds with at least three digits, so that rounding changes a quantile by at most 0.5 %. */
export function exactMillis(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return "";
  const [value, unit] = ms >= 999.5 ? [ms / 1000, "s"] : [ms, "ms"];
  return `${value >= 99.95 ? Math.round(value) : value.toPrecision(3)} ${unit}`;
}

/** A share as a percentage, rounded down: only what was never down is 100 %. */
export function percent(share: number | null | undefined): string {
  if (share === null || share === undefined) return "–";
  if (share === 1) return "100%";
  // 0.29 * 10_000 is a little less than 2900.
  const hundredths = Math.min(Math.floor(share * 10_000 + 1e-6), 9999);
  return `${(hundredths / 100).toFixed(2)}%`;
}

export function bytes(count: number): string {
  const units = ["B", "KB", "MB", "GB", "TB"];
  let unit = 0;
  let left = count;
  while (left >= 1000 && unit < units.length - 1) {
    left /= 1000;
    unit += 1;
  }
  return `${left >= 10 || unit === 0 ? Math.round(left) : left.toFixed(1)} ${units[unit]}`;
}

export const plural = (count: number, one: string, many = `${one}s`): string =>
  `${count.toLocaleString()} ${count === 1 ? one : many}`;
