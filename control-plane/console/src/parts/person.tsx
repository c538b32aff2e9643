// What an admin can do with one person's account, and what ends with its removal.
import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import { OpenIncidents } from "../api/incidents";
import { useLoad } from "../api/load";
import type { Me, Member } from "../api/types";
import { href } from "../routes";
import { subjectName } from "../words";
import { Action, Field } from "./form";
import { Nothing } from "./page";
import { Time } from "./time";

interface PersonProps {
  me: Me;
  person: Member;
  reload: () => void;
}

/** What the sign-in provider says of the person. */
export function Standing({ person }: { person: Member }): JSX.Element | null {
  if (person.standing === "local") return null;
  if (person.standing === "confirmed") return <small>confirmed by the provider</small>;
  if (person.standing === "suspended") return <small class="rule">suspended by the provider</small>;
  return <small class="rule">unconfirmed{person.confirmed_at && <> since <Time at={person.confirmed_at} now={now()} /></>}: may have left</small>;
}

export function PersonDetails({ me, person, reload }: PersonProps): JSX.Element {
  const [subject, setSubject] = useState("");
  const change = (request: () => Promise<unknown>) => async (): Promise<void> => {
    await request();
    reload();
  };
  return (
    <div class="sunken">
      {person.second_factor && (
        <p><Action class="button small" sure={`Remove the second factor of ${person.email}? Make sure that they asked for it themselves.`}
          act={change(() => api.DELETE("/people/{id}/second-factor", byId(person.id)))}>Reset the second factor</Action></p>
      )}
      {person.subject && (
        <p>
          Linked to <code>{person.subject}</code>{" "}
          <Action class="button small" sure={`Unlink ${person.email}? The provider can then no longer end their access.`}
            act={change(() => api.DELETE("/people/{id}/provider", byId(person.id)))}>Unlink</Action>
        </p>
      )}
      {!person.subject && me.provider && (
        <div class="inline">
          <Field label="Subject at the provider (a refused sign-in shows it)" name="subject">
            <input value={subject} onInput={(event) => setSubject(event.currentTarget.value)} />
          </Field>
          <Action act={change(() => api.PUT("/people/{id}/provider", { ...byId(person.id), body: { subject } }))} disabled={subject === ""}>Link</Action>
        </div>
      )}
      <Access person={person} />
      <Action sure={`Remove ${person.email}? All that is listed ends at once.`} act={change(() => api.DELETE("/people/{id}", byId(person.id)))}>Remove {person.email}</Action>
    </div>
  );
}

function Access({ person }: { person: Member }): JSX.Element {
  const { data, error, reload } = useLoad("/people/{id}/access", { path: { id: person.id } });
  const acknowledged = useContext(OpenIncidents).data?.items.filter(({ acknowledged_by }) => acknowledged_by?.id === person.id) ?? [];
  if (!data) return <Nothing error={error} loaded={false}> </Nothing>;
  return (
    <>
      <b>A removal ends</b>
      <ul class="lines">
        <li>{data.sessions} {data.sessions === 1 ? "session" : "sessions"}</li>
        {data.api_tokens.map((token) => (
          <li key={token.id} class="channel">
            <span class="grow">API token <b>{token.name}</b> <small>{token.used_at ? <>used <Time at={token.used_at} now={now()} /></> : "never used"}</small></span>
            <TakeOver id={token.id} name={token.name} reload={reload} />
          </li>
        ))}
        {data.invitations.map((one) => <li key={one.email}>the invitation of <b>{one.email}</b></li>)}
        {data.enrollment_tokens.map((one) => <li key={one.id}>an enrolment token for <b>{one.region}</b></li>)}
      </ul>
      {acknowledged.map(({ id, subject }) => (
        <p key={id} class="hint caution">
          <span>They acknowledged <a class="link" href={href(`/incidents/${id}`)}>the open incident of {subjectName(subject)}</a>. It stays acknowledged, and does not escalate.</span>
        </p>
      ))}
    </>
  );
}

export const TakeOver = ({ id, name, reload }: { id: string; name: string; reload: () => void }): JSX.Element => (
  <Action class="button small" harmless sure={`Take over ${name}? It goes on as your token. Anybody who has a copy can still use it.`}
    act={async () => { await api.POST("/api-tokens/{id}/take-over", byId(id)); reload(); }}>Take over</Action>
);
