// Loads the signed-in user. The user's role determines which controls the console shows.
import { effect, signal } from "@preact/signals";
import { type Team, canEdit, isTeamEditor } from "../auth/teams";
import { answer, api, expired, signedIn } from "./client";
import { type Me, type Role, roleValues } from "./types";

/** The user is reloaded periodically because an admin may change their role. */
const USER_REFRESH_MS = 30_000;

export const me = signal<Me | undefined>(undefined);

/** Whether the user has at least this role. Returns false until the user has loaded. */
export const hasRole = (role: Role): boolean =>
  me.value !== undefined && roleValues.indexOf(me.value.role) >= roleValues.indexOf(role);

/** Whether the user may change a resource of this team. */
export const mayEdit = (team: Team): boolean => canEdit(me.value, team);

/** Whether the user may create resources. A team editor may create them for their own teams. */
export const mayCreate = (): boolean => hasRole("editor") || isTeamEditor(me.value);

/**
 * Whether the user may select a resource that belongs to `team`. This applies to channels, secrets
 * and private regions.
 */
export const mayUse = (team: Team): boolean =>
  team === "*" || !isTeamEditor(me.value) || mayEdit(team);

export const usesTeams = (): boolean => Boolean(me.value?.all_teams?.length);

/** The default team for resources that a team editor creates. */
export const defaultTeam = (): string | undefined =>
  isTeamEditor(me.value) ? me.value?.teams?.[0] : undefined;

export function defaultLabels(): Record<string, string> {
  const team = defaultTeam();
  return team ? { team } : {};
}

export async function reloadMe(): Promise<void> {
  const user = await answer(api.GET("/me")).catch(() => me.peek());
  if (signedIn.peek() && JSON.stringify(user) !== JSON.stringify(me.peek())) me.value = user;
}

effect(() => {
  if (!signedIn.value) me.value = undefined;
  if (!signedIn.value || expired.value) return undefined;
  void reloadMe();
  const timer = window.setInterval(() => document.hidden || void reloadMe(), USER_REFRESH_MS);
  return () => window.clearInterval(timer);
});
