// Lets an admin manage a user's account. Also lists what would be revoked if the user were removed.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import { all, useLoad, useRead } from "../api/load";
import { reloadMe, usesTeams } from "../api/me";
import type { Me, Member } from "../api/types";
import { Action, Field, Form } from "../parts/form";
import { Nothing } from "../parts/page";
import { TeamsPicker } from "../parts/team-fields";
import { Time } from "../parts/time";
import { did } from "../parts/undo";
import { href } from "../routes";
import { subjectName } from "../words";

interface UserDetailsProps {
  me: Me;
  user: Member;
  reload: () => void;
}

/** Shows whether the SSO provider has verified or suspended the user. */
export function SsoStatus({ user }: { user: Member }): JSX.Element | null {
  if (user.standing === "local") return null;
  if (user.standing === "confirmed") return <small>verified by SSO</small>;
  if (user.standing === "suspended") {
    return <small class="rule">suspended by the SSO provider</small>;
  }

  return (
    <small class="rule">
      not verified by SSO
      {user.confirmed_at && (
        <>
          {" "}
          since <Time at={user.confirmed_at} now={now()} />
        </>
      )}{" "}
      (may have left the organisation)
    </small>
  );
}

/** A form for assigning teams to a user. Submitting it also saves `user.role`. */
export function TeamsForm({ user, onDone }: { user: Member; onDone: () => void }): JSX.Element {
  const [teams, setTeams] = useState(user.teams ?? []);

  const handleSubmit = async (): Promise<void> => {
    await api.PATCH("/people/{id}", { ...byId(user.id), body: { role: user.role, teams } });
    await reloadMe();
    did(`Teams of ${user.email} saved.`);
    onDone();
  };

  return (
    <Form send={handleSubmit} submit="Save teams" shown={["teams"]}>
      {(problems) => (
        <>
          <TeamsPicker problems={problems} value={teams} change={setTeams} />
          {user.sso_teams && (
            <p class="hint">Also in {user.sso_teams.join(", ")} through SSO groups.</p>
          )}
          {user.role !== "viewer" && (
            <p class="hint">
              The {user.role} role can change every team's resources, so these teams only set the My
              teams filter.
            </p>
          )}
        </>
      )}
    </Form>
  );
}

export function UserDetails({ me, user, reload }: UserDetailsProps): JSX.Element {
  const [subject, setSubject] = useState("");

  const withReload = (request: () => Promise<unknown>) => async (): Promise<void> => {
    await request();
    reload();
  };

  return (
    <div class="sunken">
      {usesTeams() && <TeamsForm key={user.teams?.join()} user={user} onDone={reload} />}
      {user.second_factor && (
        <p>
          <Action
            class="button small"
            sure={`Reset 2FA for ${user.email}? They will be signed out, and notified by email. Verify their identity before you continue.`}
            act={withReload(() => api.DELETE("/people/{id}/second-factor", byId(user.id)))}
          >
            Reset 2FA
          </Action>
        </p>
      )}
      {user.subject && (
        <p>
          Linked to <code>{user.subject}</code>{" "}
          <Action
            class="button small"
            sure={`Unlink ${user.email} from SSO? They will be signed out, and any suspension is lifted. Disabling their SSO account will no longer revoke their access.`}
            act={withReload(() => api.DELETE("/people/{id}/provider", byId(user.id)))}
          >
            Unlink
          </Action>
        </p>
      )}
      {!user.subject && me.provider && (
        <div class="inline">
          <Field label="SSO subject ID (shown in the user's sign-in error)" name="subject">
            <input value={subject} onInput={(event) => setSubject(event.currentTarget.value)} />
          </Field>
          <Action
            act={withReload(() =>
              api.PUT("/people/{id}/provider", { ...byId(user.id), body: { subject } }),
            )}
            disabled={subject === ""}
          >
            Link
          </Action>
        </div>
      )}
      <UserAccessList user={user} />
      <Action
        sure={`Remove ${user.email}? Their sessions, tokens and invitations will be revoked immediately.`}
        act={withReload(() => api.DELETE("/people/{id}", byId(user.id)))}
      >
        Remove {user.email}
      </Action>
    </div>
  );
}

function UserAccessList({ user }: { user: Member }): JSX.Element {
  const { data, error, reload } = useLoad("/people/{id}/access", { path: { id: user.id } });
  const acknowledgedIncidents =
    useRead("acknowledged", () => all("/incidents", { state: "acknowledged" })).data?.filter(
      ({ acknowledged_by }) => acknowledged_by?.id === user.id,
    ) ?? [];
  if (!data) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }

  return (
    <>
      <b>Removing this user revokes:</b>
      <ul class="lines">
        <li>
          {data.sessions} {data.sessions === 1 ? "session" : "sessions"}
        </li>
        {data.api_tokens.map((token) => (
          <li key={token.id} class="channel">
            <span class="grow">
              API token <b>{token.name}</b>{" "}
              <small>
                {token.used_at ? (
                  <>
                    last used <Time at={token.used_at} now={now()} />
                  </>
                ) : (
                  "never used"
                )}
              </small>
            </span>
            <TakeOverTokenButton id={token.id} name={token.name} reload={reload} />
          </li>
        ))}
        {data.invitations.map((invitation) => (
          <li key={invitation.email}>
            Invitation for <b>{invitation.email}</b>
          </li>
        ))}
        {data.enrollment_tokens.map((token) => (
          <li key={token.id}>
            Enrolment token for <b>{token.region}</b>
          </li>
        ))}
      </ul>
      {acknowledgedIncidents.map(({ id, subject }) => (
        <p key={id} class="hint caution">
          <span>
            This user acknowledged{" "}
            <a class="link" href={href(`/incidents/${id}`)}>
              the open incident for {subjectName(subject)}
            </a>
            . The incident will stay acknowledged and will not escalate.
          </span>
        </p>
      ))}
    </>
  );
}

interface TakeOverTokenButtonProps {
  id: string;
  name: string;
  reload: () => void;
}

export const TakeOverTokenButton = ({
  id,
  name,
  reload,
}: TakeOverTokenButtonProps): JSX.Element => (
  <Action
    class="button small"
    harmless
    sure={`Take ownership of ${name}? The token's value does not change, so anyone who has a copy can still use it.`}
    act={async () => {
      await api.POST("/api-tokens/{id}/take-over", byId(id));
      reload();
    }}
  >
    Take ownership
  </Action>
);
