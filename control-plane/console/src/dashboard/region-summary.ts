// How each region stands now.
import { median } from "d3-array";
import type { Agent, BoardItem, RegionDifference } from "../api/types";
import { millis, plural } from "../time";
import type { State } from "../words";
import { isOffline } from "./offline";

export interface RegionSummary {
  name: string;
  state: Exclude<State, "paused">;
  /** The worst that is true of it, in a word or two. */
  headline: string;
  detail: string;
  since?: string | null;
  /** It checks no monitor. */
  isIdle?: boolean;
}

export interface RegionFacts {
  regions: string[];
  items: Iterable<BoardItem>;
  agents: Agent[];
  differences: RegionDifference[];
  /** Whether all of this is loaded and current. Without that, no region is up. */
  isComplete: boolean;
}

export function summarise({
  regions,
  items,
  agents,
  differences,
  isComplete,
}: RegionFacts): RegionSummary[] {
  const tallies = regions.map((name) => ({
    name,
    up: 0,
    failing: 0,
    awaiting: 0,
    degraded: 0,
    down: 0,
    unknown: 0,
    durations: [] as number[],
  }));
  for (const { enabled, seats } of items) {
    for (const [place, seat] of enabled ? seats.entries() : []) {
      const tally = tallies[place];
      if (!seat || !tally) continue;
      const state = seat.failing_unconfirmed
        ? "failing"
        : seat.awaiting_check
          ? "awaiting"
          : seat.state;
      tally[state] += 1;
      if (state === "up" && typeof seat.duration === "number") tally.durations.push(seat.duration);
    }
  }
  return tallies.map(
    ({ name, up, failing, awaiting, degraded, down, unknown, durations }): RegionSummary => {
      const own = agents.filter((agent) => agent.region === name);
      const offline = own.filter(isOffline);
      const lastSeen = offline
        .map((agent) => agent.last_heartbeat_at)
        .sort()
        .at(-1);
      const difference = (kind: string): RegionDifference | undefined =>
        differences.find((one) => one.kind === kind && (one.region ?? name) === name);
      const slow = difference("slow");
      const others = isComplete ? `${up.toLocaleString()} up` : "";
      if (offline.length > 0 && offline.length === own.length)
        return {
          name,
          state: down > 0 ? "down" : "degraded",
          headline: "Offline",
          detail: "",
          since: lastSeen,
        };
      if (down > 0)
        return {
          name,
          state: "down",
          headline: `${down.toLocaleString()} down`,
          detail: others,
          since: difference("failing")?.since,
        };
      if (failing > 0)
        return {
          name,
          state: "failing",
          headline: `${failing.toLocaleString()} failing`,
          detail: "not yet confirmed",
        };
      if (slow) return { name, state: "degraded", headline: "Slow", detail: "", since: slow.since };
      if (degraded > 0)
        return {
          name,
          state: "degraded",
          headline: `${degraded.toLocaleString()} degraded`,
          detail: others,
        };
      if (offline.length > 0)
        return {
          name,
          state: "degraded",
          headline: `${plural(offline.length, "agent")} offline`,
          detail: "",
          since: lastSeen,
        };
      if (unknown > 0)
        return {
          name,
          state: "unknown",
          headline: "No data",
          detail: `for ${plural(unknown, "monitor")}`,
        };
      if (!isComplete) return { name, state: "unknown", headline: "Unknown", detail: "" };
      if (up === 0 && awaiting > 0)
        return {
          name,
          state: "unknown",
          headline: "Not checked",
          detail: "since the failure started",
        };
      if (up === 0)
        return {
          name,
          state: "unknown",
          headline: "No checks",
          detail: own.length === 0 ? "no agents" : "no monitors",
          isIdle: true,
        };
      return {
        name,
        state: "up",
        headline: others,
        detail: durations.length > 0 ? `median ${millis(median(durations))}` : "",
      };
    },
  );
}
