// States, impact levels and components for status page posts.
import type {
  PostKind,
  PostState,
  StatusPage,
  StatusPagePart,
  StatusPost,
  StatusUpdate,
} from "../api/types";

/** The API represents `cancelled` as the state `over` with `cancelled: true`. */
export type StatusPostState = PostState | "cancelled";

const POST_STATE_LABELS: Record<StatusPostState, string> = {
  planned: "Scheduled",
  under_way: "In progress",
  looking: "Investigating",
  found: "Identified",
  watching: "Monitoring",
  over: "Resolved",
  cancelled: "Cancelled",
};

export const STATES_BY_KIND: Record<PostKind, [StatusPostState, ...StatusPostState[]]> = {
  incident: ["looking", "found", "watching", "over"],
  maintenance: ["planned", "under_way", "over", "cancelled"],
};

export const toDisplayState = ({
  state,
  cancelled,
}: {
  state: PostState;
  cancelled?: boolean;
}): StatusPostState => (cancelled ? "cancelled" : state);

export const toApiState = (state: StatusPostState): { state: PostState; cancelled?: boolean } =>
  state === "cancelled" ? { state: "over", cancelled: true } : { state };

/**
 * Returns the state that visitors see at the time `now`. Scheduled maintenance starts and ends
 * automatically.
 */
export function currentPostState(
  { kind, updates, starts_at, ends_at }: StatusPost,
  now: number,
): StatusPostState {
  const hasReached = (state: StatusPostState): boolean =>
    updates.some((update) => toDisplayState(update) === state);

  if (hasReached("cancelled")) return "cancelled";
  if (hasReached("over")) return "over";
  if (kind === "incident") return updates.at(-1)?.state ?? "looking";
  if (ends_at && Date.parse(ends_at) <= now) return "over";
  return hasReached("under_way") || Date.parse(starts_at) <= now ? "under_way" : "planned";
}

export const pageComponents = (page?: StatusPage): StatusPagePart[] =>
  page ? [...page.parts, ...page.groups.flatMap((group) => group.parts)] : [];

export const stateNames = (kind: PostKind): Record<StatusPostState, string> =>
  kind === "maintenance" ? { ...POST_STATE_LABELS, over: "Completed" } : POST_STATE_LABELS;

export type Impact = NonNullable<StatusUpdate["impact"]>;

export const IMPACTS: Impact[] = ["disrupted", "degraded"];

export const COMPONENT_STATES = {
  automatic: "Automatic (from monitors)",
  up: "Operational",
  degraded: "Degraded performance",
  disrupted: "Outage",
};

/** Returns the impact of the latest update that specifies an impact. */
export const impactAfter = (updates: { impact?: Impact | null }[]): Impact =>
  updates.findLast(({ impact }) => impact)?.impact ?? "disrupted";
