// Shows who sent an invitation, and the role that it grants.
import type { JSX } from "preact";
import { answer, api } from "../api/client";
import { useRead } from "../api/load";
import { formatError } from "../errors";
import { describeRole, isTeamEditor } from "./teams";

export function Invitation({ token }: { token: string }): JSX.Element | null {
  const { data, error } = useRead(token, () =>
    answer(api.POST("/auth/invitation", { body: { token } })),
  );
  if (error) {
    return (
      <p class="refusal" role="alert">
        {formatError(error)}
      </p>
    );
  }
  if (!data) return null;

  return (
    <p class="message">
      <b>{data.invited_by ?? "An admin"}</b> has invited you to{" "}
      <b>{data.organisation || "HyperVerge"}</b>{" "}
      {isTeamEditor(data) ? `as a ${describeRole(data)}` : `with the ${data.role} role`}. You will
      sign in as {data.email}.
    </p>
  );
}
