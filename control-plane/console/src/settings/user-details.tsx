// What an admin can do with one person's account, and what ends with its removal.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import { all, useLoad, useRead } from "../api/load";
import { reloadMe, usesTeams } from "../api/me";
import type { Me, Member } from "../api/types";
import { href } from "../routes";
import { subjectName } from "../words";
import { Action, Field, Form } from "../parts/form";
import { Nothing } from "../parts/page";
import { TeamsPicker } from "../parts/team-fields";
import { Time } from "../parts/time";

interface PersonProps {
  me: Me;
  person: Member;
  reload: () => void;
}

/** What the sign-in provider says of the person. */
export function Standing({ person }: { person: Member }): JSX.Element | null {
  if (person.standing === "local") return null;
  if (person.standing === "confirmed") return <small>verified by SSO</small>;
  if (person.standing === "suspended")
    return <small class="rule">suspended by the SSO provider</small>;
  return (
    <small class="rule">
      not verified by SSO
      {person.confirmed_at && (
        <>
          {" "}
          since <Time at={person.confirmed_at} now={now()} />
        </>
      )}{" "}
      (may have left the organisation)
    </small>
  );
}

/** Saves the assigned teams together with `person.role`. */
export function TeamsForm({ person, done }: { person: Member; done: () => void }): JSX.Element {
  const [teams, setTeams] = useState(person.teams ?? []);
  const send = async (): Promise<void> => {
    await api.PATCH("/people/{id}", { ...byId(person.id), body: { role: person.role, teams } });
    await reloadMe();
    done();
  };
  return (
    <Form send={send} submit="Save teams" shown={["teams"]}>
      {(problems) => (
        <>
          <TeamsPicker problems={problems} value={teams} change={setTeams} />
          {person.sso_teams && (
            <p class="hint">Also in {person.sso_teams.join(", ")} through SSO groups.</p>
          )}
          {person.role !== "viewer" && (
            <p class="hint">
              The {person.role} role can change every team's resources, so these teams only set the
              My teams filter.
            </p>
          )}
        </>
      )}
    </Form>
  );
}

export function PersonDetails({ me, person, reload }: PersonProps): JSX.Element {
  const [subject, setSubject] = useState("");
  const change = (request: () => Promise<unknown>) => async (): Promise<void> => {
    await request();
    reload();
  };
  return (
    <div class="sunken">
      {usesTeams() && <TeamsForm key={person.teams?.join()} person={person} done={reload} />}
      {person.second_factor && (
        <p>
          <Action
            class="button small"
            sure={`Reset 2FA for ${person.email}? Verify their identity before you continue.`}
            act={change(() => api.DELETE("/people/{id}/second-factor", byId(person.id)))}
          >
            Reset 2FA
          </Action>
        </p>
      )}
      {person.subject && (
        <p>
          Linked to <code>{person.subject}</code>{" "}
          <Action
            class="button small"
            sure={`Unlink ${person.email} from SSO? Disabling their SSO account will no longer revoke their access.`}
            act={change(() => api.DELETE("/people/{id}/provider", byId(person.id)))}
          >
            Unlink
          </Action>
        </p>
      )}
      {!person.subject && me.provider && (
        <div class="inline">
          <Field label="SSO subject ID (shown in the user's sign-in error)" name="subject">
            <input value={subject} onInput={(event) => setSubject(event.currentTarget.value)} />
          </Field>
          <Action
            act={change(() =>
              api.PUT("/people/{id}/provider", { ...byId(person.id), body: { subject } }),
            )}
            disabled={subject === ""}
          >
            Link
          </Action>
        </div>
      )}
      <Access person={person} />
      <Action
        sure={`Remove ${person.email}? Their sessions, tokens and invitations will be revoked immediately.`}
        act={change(() => api.DELETE("/people/{id}", byId(person.id)))}
      >
        Remove {person.email}
      </Action>
    </div>
  );
}

function Access({ person }: { person: Member }): JSX.Element {
  const { data, error, reload } = useLoad("/people/{id}/access", { path: { id: person.id } });
  const acknowledged =
    useRead("acknowledged", () => all("/incidents", { state: "acknowledged" })).data?.filter(
      ({ acknowledged_by }) => acknowledged_by?.id === person.id,
    ) ?? [];
  if (!data)
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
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
            <TakeOver id={token.id} name={token.name} reload={reload} />
          </li>
        ))}
        {data.invitations.map((one) => (
          <li key={one.email}>
            Invitation for <b>{one.email}</b>
          </li>
        ))}
        {data.enrollment_tokens.map((one) => (
          <li key={one.id}>
            Enrolment token for <b>{one.region}</b>
          </li>
        ))}
      </ul>
      {acknowledged.map(({ id, subject }) => (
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

export const TakeOver = ({
  id,
  name,
  reload,
}: {
  id: string;
  name: string;
  reload: () => void;
}): JSX.Element => (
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
