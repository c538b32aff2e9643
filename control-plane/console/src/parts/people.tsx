// Who belongs to the organisation, and what they may do.
import { MailPlus, UserRound } from "lucide-preact";
import { Fragment, type JSX } from "preact";
import { useState } from "preact/hooks";
import { mayManageUser } from "../auth/permissions";
import { answer, api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import { reloadMe } from "../api/me";
import type { Invitation, Me, Member, Role } from "../api/types";
import { formatError } from "../errors";
import { describeRole, isTeamEditor } from "../auth/teams";
import { confirmAction } from "./confirm-dialog";
import { Action, Field, type Problems, Rest, problemsOf } from "./form";
import { Card, Nothing } from "./page";
import { UserDetails, SsoStatus, TeamsForm } from "../settings/user-details";
import { TeamsPicker } from "./team-fields";
import { Time } from "./time";
import { warn } from "../api/warnings";
import { useUnsavedGuard } from "./unsaved";

/** The API represents a team editor as a viewer with teams. */
export const TEAM_EDITOR = "team editor";
export type RoleOption = Role | typeof TEAM_EDITOR;

export function grantOf(role: RoleOption, teams: string[]): { role: Role; teams?: string[] } {
  if (role !== TEAM_EDITOR) return { role };
  if (teams.length === 0) throw new Error("Choose at least one team.");
  return { role: "viewer", teams };
}

/** In rising order; each may do all that the ones before it may. */
export const ROLES = [["viewer", "read-only access"], [TEAM_EDITOR, "manages own teams' resources"], ["editor", "manages monitors and channels"], ["admin", "also manages agents and users"], ["owner", "full access"]] as const;

export const RoleChoice = ({ value, most, choose, label }: { value: string; most: string; choose: (role: RoleOption) => void; label: string }): JSX.Element => (
  <select aria-label={label} value={value} onChange={({ currentTarget: select }) => {
    const role = select.value as RoleOption;
    // The list shows `value` until the caller accepts the choice.
    select.value = value;
    choose(role);
  }}>
    {ROLES.slice(0, ROLES.findIndex(([role]) => role === most) + 1).map(([role, may]) => <option key={role} value={role}>{role}: {may}</option>)}
  </select>
);

const ROLE_ABILITIES: Record<RoleOption, string> = {
  viewer: "They will have read-only access, and lose any teams that were assigned here.",
  [TEAM_EDITOR]: "They will be able to change only the resources of the teams that you choose next.",
  editor: "They will be able to change and delete every team's monitors, channels and routes.",
  admin: "They will be able to change every team's resources, and manage agents, secrets, tokens and users.",
  owner: "They will have full access, and be able to demote or remove any owner, including you.",
};

const roleQuestion = (person: Member, from: RoleOption, to: RoleOption): string =>
  `Change the role of ${person.email} from ${from} to ${to}? ${ROLE_ABILITIES[to]}\n\nThey will be signed out. Their API tokens are limited to the new role, and invitations and enrolment tokens that it couldn't issue are revoked.`;

const teamsOf = ({ teams = [], sso_teams = [] }: Member): string[] => [...new Set([...teams, ...sso_teams])];

export function People({ me }: { me: Me }): JSX.Element {
  const { data, error, reload } = useLoad("/people", {}, 15);
  const [open, setOpen] = useState("");
  /** The user who becomes a team editor once their teams are saved. */
  const [choosingTeams, setChoosingTeams] = useState("");
  const roleOf = (person: Member): RoleOption => (choosingTeams === person.id || isTeamEditor({ ...person, teams: teamsOf(person) }) ? TEAM_EDITOR : person.role);
  const change = async (person: Member, role: RoleOption): Promise<void> => {
    const { id } = person;
    const savedRole = isTeamEditor({ ...person, teams: teamsOf(person) }) ? TEAM_EDITOR : person.role;
    if (role === savedRole) return setChoosingTeams("");
    if (!(await confirmAction(roleQuestion(person, savedRole, role), { confirmLabel: "Change role", danger: role === "owner" }))) return;
    setChoosingTeams(role === TEAM_EDITOR ? id : "");
    if (role === TEAM_EDITOR) return;
    await api.PATCH("/people/{id}", { ...byId(id), body: { role, teams: role === "viewer" ? [] : undefined } });
    reload();
  };
  const withdraw = (email: string) => async (): Promise<void> => {
    await api.DELETE("/people/invitations/{email}", { params: { path: { email } } });
    reload();
  };
  return (
    <Card title="Users">
      {data ? (
        <ul class="lines">
          {data.items.map((person) => (
            <Fragment key={person.id}>
              <li id={person.id} class="channel resource">
                <span class="emblem"><UserRound aria-hidden="true" /></span>
                <span class="grow"><b>{person.email}</b> {person.second_factor && <small>2FA enabled</small>} <SsoStatus user={person} /> {teamsOf(person).map((team) => <span key={team} class="badge">{team}</span>)}</span>
                <small>{person.seen_at ? <>last seen <Time at={person.seen_at} now={now()} /></> : "never signed in"}</small>
                {!mayManageUser(me, person) ? <span>{person.role}{person.id === me.id && " (you)"}</span> : (
                  <>
                    <RoleChoice label={`Role of ${person.email}`} value={roleOf(person)} most={me.role} choose={(role) => void change(person, role).catch((refused) => { warn({ subject: person.email, text: formatError(refused) }); reload(); })} />
                    <button type="button" class="button small" aria-expanded={open === person.id} onClick={() => setOpen(open === person.id ? "" : person.id)}>Manage access</button>
                  </>
                )}
              </li>
              {choosingTeams === person.id && <li><div class="sunken"><TeamsForm user={{ ...person, role: "viewer" }} onDone={() => { setChoosingTeams(""); reload(); }} /></div></li>}
              {open === person.id && <li><UserDetails me={me} user={person} reload={reload} /></li>}
            </Fragment>
          ))}
          {data.invited.map((one) => (
            <li key={one.email} class="channel resource">
              <span class="emblem"><MailPlus aria-hidden="true" /></span>
              <span class="grow"><b>{one.email}</b> <small>invited as {describeRole(one)}, expires <Time at={one.expires_at} now={now()} /></small></span>
              <Action class="button small" sure={`Revoke the invitation of ${one.email}? Its link will stop working.`} act={withdraw(one.email)}>Revoke</Action>
            </li>
          ))}
        </ul>
      ) : <Nothing error={error} loaded={false}> </Nothing>}
      <Invite me={me} invited={data?.invited ?? []} reload={reload} />
    </Card>
  );
}

function Invite({ me, invited, reload }: { me: Me; invited: { email: string; role: string }[]; reload: () => void }): JSX.Element {
  const [email, setEmail] = useState("");
  const [role, setRole] = useState<RoleOption>("editor");
  const [teams, setTeams] = useState<string[]>([]);
  const [made, setMade] = useState<Invitation | null>(null);
  const [problems, setProblems] = useState<Problems>({});
  const form = useUnsavedGuard<HTMLDivElement>(() => email !== "");
  const earlier = invited.find((one) => one.email.toLowerCase() === email.trim().toLowerCase());
  const invite = async (): Promise<void> => {
    try {
      setMade(await answer(api.POST("/people", { body: { email, ...grantOf(role, teams) } })));
      setProblems({});
      setEmail("");
      void reloadMe();
      reload();
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  return (
    <div ref={form} class="sunken">
      <b>Invite a user</b>
      <div class="inline">
        <Field label="Email" name="email" problems={problems}>
          <input type="email" value={email} onInput={(event) => setEmail(event.currentTarget.value)} />
        </Field>
        <Field label="Role" name="role" problems={problems}><RoleChoice label="Role" value={role} most={me.role} choose={setRole} /></Field>
        {role === TEAM_EDITOR && <TeamsPicker problems={problems} value={teams} change={setTeams} />}
        <Action class="button main" act={invite} disabled={email === ""}>Invite</Action>
      </div>
      {earlier && <p class="hint caution">{earlier.email} has already been invited as {earlier.role}. A new invitation will replace the existing one.</p>}
      <Rest problems={problems} shown={["email", "role", "teams"]} />
      {made && (
        <div role="status">
          <p>{made.mailed ? `Invitation emailed to ${made.email}. You can also share this link:` : `The invitation email could not be sent (${made.mail_error ?? "unknown error"}). Share this link with ${made.email}:`}</p>
          <pre class="commands">{made.invitation}</pre>
        </div>
      )}
    </div>
  );
}
