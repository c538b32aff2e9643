// The signed-in person. Their role decides which buttons the console shows.
import { effect, signal } from "@preact/signals";
import { answer, api, expired, signedIn } from "./client";
import { type Me, type Role, roleValues } from "./types";

/** An admin may change the role while a tab is open. */
const EVERY_MS = 30_000;

export const me = signal<Me | undefined>(undefined);

/** Whether the person has at least this role. False until that is known. */
export const may = (role: Role): boolean => me.value !== undefined && roleValues.indexOf(me.value.role) >= roleValues.indexOf(role);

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
