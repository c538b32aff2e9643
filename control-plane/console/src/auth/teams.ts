// Determines which team owns a resource, and whether a user may change it. These checks only affect
// the UI, because the API enforces permissions separately.
import type { Channel, Me } from "../api/types";

/** A team's name. An empty value or `*` means that the organisation owns the resource. */
export type Team = string | null | undefined;
type Member = Pick<Me, "role" | "teams">;

export const isTeamEditor = (user: Member | undefined): boolean =>
  user?.role === "viewer" && Boolean(user.teams?.length);

export const canEdit = (user: Member | undefined, team: Team): boolean =>
  user !== undefined && (user.role !== "viewer" || Boolean(team && user.teams?.includes(team)));

/** A default channel receives every team's alerts, so it belongs to the organisation. */
export const channelTeam = (channel: Pick<Channel, "default" | "team"> | undefined): Team =>
  channel?.default ? undefined : channel?.team;

export const describeRole = (user: Member): string =>
  isTeamEditor(user) ? `team editor for ${user.teams?.join(", ")}` : user.role;

/** Maps each kind of resource in a configuration file to the path of its team field. */
const TEAM_FIELD_PATHS: Record<string, string[]> = {
  Monitor: ["labels", "team"],
  Channel: ["team"],
  StatusPage: ["team"],
  Route: ["match", "labels", "team"],
  MaintenanceWindow: ["matchers", "labels", "team"],
};

function withDefaultTeam(value: unknown, [key, ...rest]: string[], team: string): unknown {
  if (key === undefined) return value ?? team;
  const fields = (value ?? {}) as Record<string, unknown>;
  return { ...fields, [key]: withDefaultTeam(fields[key], rest, team) };
}

/** Assigns an imported resource to `team`. A resource that already has a team is unchanged. */
export const assignTeam = <T extends Record<string, unknown>>(resource: T, team: Team): T =>
  team
    ? (withDefaultTeam(resource, TEAM_FIELD_PATHS[String(resource.kind)] ?? [], team) as T)
    : resource;
