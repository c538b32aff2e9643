// The states of posts on status pages, and the components that they name.
import type {
  PostKind,
  PostState,
  StatusPage,
  StatusPagePart,
  StatusPost,
  StatusUpdate,
} from "../api/types";

/** The API writes `cancelled` as `over` with a flag. */
export type ShownState = PostState | "cancelled";

const STATE_NAMES: Record<ShownState, string> = {
  planned: "Scheduled",
  under_way: "In progress",
  looking: "Investigating",
  found: "Identified",
  watching: "Monitoring",
  over: "Resolved",
  cancelled: "Cancelled",
};

export const STATES: Record<PostKind, [ShownState, ...ShownState[]]> = {
  incident: ["looking", "found", "watching", "over"],
  maintenance: ["planned", "under_way", "over", "cancelled"],
};

export const shownState = ({
  state,
  cancelled,
}: {
  state: PostState;
  cancelled?: boolean;
}): ShownState => (cancelled ? "cancelled" : state);

export const sentState = (state: ShownState): { state: PostState; cancelled?: boolean } =>
  state === "cancelled" ? { state: "over", cancelled: true } : { state };

/** The state that visitors see at `now`. Planned work begins and ends by itself. */
export function stateOf(
  { kind, updates, starts_at, ends_at }: StatusPost,
  now: number,
): ShownState {
  const was = (state: ShownState): boolean =>
    updates.some((update) => shownState(update) === state);
  if (was("cancelled")) return "cancelled";
  if (was("over")) return "over";
  if (kind === "incident") return updates.at(-1)?.state ?? "looking";
  if (ends_at && Date.parse(ends_at) <= now) return "over";
  return was("under_way") || Date.parse(starts_at) <= now ? "under_way" : "planned";
}

export const componentsOf = (page?: StatusPage): StatusPagePart[] =>
  page ? [...page.parts, ...page.groups.flatMap((group) => group.parts)] : [];

export const stateNames = (kind: PostKind): Record<ShownState, string> =>
  kind === "maintenance" ? { ...STATE_NAMES, over: "Completed" } : STATE_NAMES;

export type Impact = NonNullable<StatusUpdate["impact"]>;

export const IMPACTS: Impact[] = ["disrupted", "degraded"];
export const COMPONENT_STATES = {
  automatic: "Automatic (from monitors)",
  up: "Operational",
  degraded: "Degraded performance",
  disrupted: "Outage",
};

/** The impact after these updates. An update without one leaves it unchanged. */
export const impactAfter = (updates: { impact?: Impact | null }[]): Impact =>
  updates.findLast(({ impact }) => impact)?.impact ?? "disrupted";
