// Summarises the current health of each region.
import { median } from "d3-array";
import type { Agent, BoardItem, BoardSeat, RegionDifference } from "../api/types";
import { millis, plural } from "../time";
import type { State } from "../words";
import { isOffline } from "./offline";

export interface RegionSummary {
  name: string;
  state: Exclude<State, "paused">;
  /** A short status, such as "Offline" or "3 down". */
  headline: string;
  detail: string;
  since?: string | null;
  /** Whether the region has no monitors to check. */
  isIdle?: boolean;
}

export interface RegionSummaryInput {
  regions: string[];
  items: Iterable<BoardItem>;
  agents: Agent[];
  differences: RegionDifference[];
  /**
   * Whether all data has loaded and is up to date. While this is false, no region is shown as up.
   */
  isComplete: boolean;
}

/** Counts one region's enabled monitors by state. */
interface RegionTally {
  name: string;
  up: number;
  failing: number;
  awaiting: number;
  degraded: number;
  down: number;
  unknown: number;
  /** The response times of the monitors that are up, in milliseconds. */
  durations: number[];
}

export function summariseRegions(input: RegionSummaryInput): RegionSummary[] {
  return tallyRegions(input).map((tally) => summariseRegion(tally, input));
}

function toTallyKey(status: BoardSeat): BoardSeat["state"] | "failing" | "awaiting" {
  if (status.failing_unconfirmed) return "failing";
  return status.awaiting_check ? "awaiting" : status.state;
}

function tallyRegions({ regions, items }: RegionSummaryInput): RegionTally[] {
  const tallies = regions.map(
    (name): RegionTally => ({
      name,
      up: 0,
      failing: 0,
      awaiting: 0,
      degraded: 0,
      down: 0,
      unknown: 0,
      durations: [],
    }),
  );

  for (const { enabled, seats } of items) {
    if (!enabled) continue;

    for (const [index, status] of seats.entries()) {
      const tally = tallies[index];
      if (!status || !tally) continue;

      const state = toTallyKey(status);
      tally[state] += 1;
      if (state === "up" && typeof status.duration === "number") {
        tally.durations.push(status.duration);
      }
    }
  }

  return tallies;
}

/** Summarises the region's worst problem. The conditions below are ordered by severity. */
function summariseRegion(
  { name, up, failing, awaiting, degraded, down, unknown, durations }: RegionTally,
  { agents, differences, isComplete }: RegionSummaryInput,
): RegionSummary {
  const regionAgents = agents.filter((agent) => agent.region === name);
  const offlineAgents = regionAgents.filter(isOffline);
  const lastSeen = offlineAgents
    .map((agent) => agent.last_heartbeat_at)
    .sort()
    .at(-1);

  const findDifferences = (kind: string): RegionDifference[] =>
    differences.filter(
      (difference) => difference.kind === kind && (difference.region ?? name) === name,
    );

  const [slowdown] = findDifferences("slow");
  const upCountText = isComplete ? `${up.toLocaleString()} up` : "";
  if (offlineAgents.length > 0 && offlineAgents.length === regionAgents.length) {
    return {
      name,
      state: down > 0 ? "down" : "degraded",
      headline: "Offline",
      detail: "",
      since: lastSeen,
    };
  }
  if (down > 0) {
    const startTimes = findDifferences("failing").map((difference) => difference.since);
    return {
      name,
      state: "down",
      headline: `${down.toLocaleString()} down`,
      detail: upCountText,
      // Warnings are also listed as "failing", so their start times can't be told apart.
      since: degraded === 0 ? startTimes.sort()[0] : undefined,
    };
  }
  if (failing > 0) {
    return {
      name,
      state: "failing",
      headline: `${failing.toLocaleString()} failing`,
      detail: "not yet confirmed",
    };
  }
  if (slowdown) {
    return { name, state: "degraded", headline: "Slow", detail: "", since: slowdown.since };
  }
  if (degraded > 0) {
    return {
      name,
      state: "degraded",
      headline: `${degraded.toLocaleString()} degraded`,
      detail: upCountText,
    };
  }
  if (offlineAgents.length > 0) {
    return {
      name,
      state: "degraded",
      headline: `${plural(offlineAgents.length, "agent")} offline`,
      detail: "",
      since: lastSeen,
    };
  }
  if (unknown > 0) {
    return {
      name,
      state: "unknown",
      headline: "No data",
      detail: `for ${plural(unknown, "monitor")}`,
    };
  }
  if (!isComplete) return { name, state: "unknown", headline: "Unknown", detail: "" };
  if (up === 0 && awaiting > 0) {
    return {
      name,
      state: "unknown",
      headline: "Not checked",
      detail: "since the failure started",
    };
  }
  if (up === 0) {
    return {
      name,
      state: "unknown",
      headline: "No checks",
      detail: regionAgents.length === 0 ? "no agents" : "no monitors",
      isIdle: true,
    };
  }

  return {
    name,
    state: "up",
    headline: upCountText,
    detail: durations.length > 0 ? `median ${millis(median(durations))}` : "",
  };
}
