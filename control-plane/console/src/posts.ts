// The states of posts on status pages.
import type { PostKind, PostState, StatusPost } from "./api/types";

export const STATE_NAMES: Record<PostState, string> = {
  planned: "Planned",
  under_way: "Under way",
  looking: "Looking into it",
  found: "Cause found",
  watching: "Watching the repair",
  over: "Over",
};

export const STATES: Record<PostKind, [PostState, ...PostState[]]> = {
  incident: ["looking", "found", "watching", "over"],
  maintenance: ["planned", "under_way", "over"],
};

/** The state that visitors see at `now`. Planned work begins and ends by itself. */
export function stateOf({ kind, updates, starts_at, ends_at }: StatusPost, now: number): PostState {
  const was = (state: PostState): boolean => updates.some((update) => update.state === state);
  if (was("over")) return "over";
  if (kind === "incident") return updates.at(-1)?.state ?? "looking";
  if (ends_at && Date.parse(ends_at) <= now) return "over";
  return was("under_way") || Date.parse(starts_at) <= now ? "under_way" : "planned";
}
