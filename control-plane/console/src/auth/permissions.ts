// Permission checks that decide which controls to show. The API enforces permissions separately.
import type { Me, Member, Secret, SignInMethods } from "../api/types";
import { canEdit } from "./teams.ts";

/** Whether the current user is an admin or owner. `me` is undefined while loading. */
export const isAdmin = (me: Pick<Me, "role"> | undefined): boolean =>
  me?.role === "admin" || me?.role === "owner";

/** Secrets that come from a secret manager can't be rotated manually. */
export const mayRotateSecret = (
  me: Pick<Me, "role" | "teams"> | undefined,
  secret: Pick<Secret, "source" | "team">,
): boolean => !secret.source && canEdit(me, secret.team);

/** Whether `me` may remove `user` or change their role. Assumes that `me` is an admin or owner. */
export const mayManageUser = (
  me: Pick<Me, "id" | "role">,
  user: Pick<Member, "id" | "role">,
): boolean => user.id !== me.id && (user.role !== "owner" || me.role === "owner");

/**
 * A user can only take over a token that they don't already own. `ownerEmail` is unset if the
 * token's owner was removed.
 */
export const mayTakeOverToken = (
  me: Pick<Me, "email"> | undefined,
  ownerEmail: string | null | undefined,
): boolean => me !== undefined && ownerEmail !== me.email;

/** Whether the sign-in page shows the password fields. `methods` is undefined while loading. */
export const showsPasswordFields = (
  methods: Pick<SignInMethods, "passwords"> | undefined,
  wantsPassword: boolean,
): boolean => methods?.passwords !== false || wantsPassword;
