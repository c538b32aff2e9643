// What the console offers a person. The API checks each request again.
import type { Me, Member, Secret, SignInMethods } from "../api/types";
import { canEdit } from "./teams.ts";

/** Whether `me` is an admin or owner. `me` is absent while it loads. */
export const isAdmin = (me: Pick<Me, "role"> | undefined): boolean =>
  me?.role === "admin" || me?.role === "owner";

/** Whether `me` may enter a new value. A secret with a source gets its values from the manager. */
export const mayRotate = (
  me: Pick<Me, "role" | "teams"> | undefined,
  secret: Pick<Secret, "source" | "team">,
): boolean => !secret.source && canEdit(me, secret.team);

/** Whether `me`, an admin or owner, may change the role of `person` and remove them. */
export const mayChange = (
  me: Pick<Me, "id" | "role">,
  person: Pick<Member, "id" | "role">,
): boolean => person.id !== me.id && (person.role !== "owner" || me.role === "owner");

/** Whether a token belongs to somebody else. `holder` is absent if that person left, and `me` while it loads. */
export const mayTakeOver = (
  me: Pick<Me, "email"> | undefined,
  holder: string | null | undefined,
): boolean => me !== undefined && holder !== me.email;

/** Whether the sign-in page shows the fields for a password. `methods` is absent while it loads. */
export const asksForPassword = (
  methods: Pick<SignInMethods, "passwords"> | undefined,
  wantsPassword: boolean,
): boolean => methods?.passwords !== false || wantsPassword;
