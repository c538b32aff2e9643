// The signed-in person. Their role decides which buttons the console shows.
import { effect, signal } from "@preact/signals";
import { type Team, canEdit, isTeamEditor } from "../auth/teams";
import { answer, api, expired, signedIn } from "./client";
import { type Me, type Role, roleValues } from "./types";

/** An admin may change the role while a tab is open. */
const EVERY_MS = 30_000;

export const me = signal<Me | undefined>(undefined);

/** Whether the person has at least this role. False until that is known. */
export const may = (role: Role): boolean =>
  me.value !== undefined && roleValues.indexOf(me.value.role) >= roleValues.indexOf(role);

/** Whether the user may change a resource of this team. */
export const mayEdit = (team: Team): boolean => canEdit(me.value, team);

/** Whether the user may create resources, at least for their own teams. */
export const mayCreate = (): boolean => may("editor") || isTeamEditor(me.value);

/** Whether a form may offer a channel, secret or private region of this team. */
export const mayUse = (team: Team): boolean =>
  team === "*" || !isTeamEditor(me.value) || mayEdit(team);

export const usesTeams = (): boolean => Boolean(me.value?.all_teams?.length);

/** The team that a team editor's new resources start with. */
export const defaultTeam = (): string | undefined =>
  isTeamEditor(me.value) ? me.value?.teams?.[0] : undefined;

export function defaultLabels(): Record<string, string> {
  const team = defaultTeam();
  return team ? { team } : {};
}

export async function reloadMe(): Promise<void> {
  const next = await answer(api.GET("/me")).catch(() => me.peek());
  if (signedIn.peek() && JSON.stringify(next) !== JSON.stringify(me.peek())) me.value = next;
}

effect(() => {
  if (!signedIn.value) me.value = undefined;
  if (!signedIn.value || expired.value) return undefined;
  void reloadMe();
  const timer = window.setInterval(() => document.hidden || void reloadMe(), EVERY_MS);
  return () => window.clearInterval(timer);
});
