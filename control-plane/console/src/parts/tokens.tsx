// API tokens: how CI, scripts and the command line sign in.
import { SquareTerminal } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { mayTakeOverToken } from "../auth/permissions";
import { answer, api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import type { MadeApiToken, Me } from "../api/types";
import { me as signedInPerson, reloadMe } from "../api/me";
import { describeRole } from "../auth/teams";
import { Action, Field, type Problems, Rest, problemsOf } from "./form";
import { Card, Nothing } from "./page";
import { RoleChoice, type RoleOption, TEAM_EDITOR, grantOf } from "./people";
import { TakeOverTokenButton } from "../settings/user-details";
import { TeamsPicker } from "./team-fields";
import { Time } from "./time";
import { useUnsavedGuard } from "./unsaved";

const DAY_MS = 86_400_000;
const EXPIRY_WARNING_MS = 14 * DAY_MS;
const LIVES = [["90", "90 days"], ["365", "1 year"], ["", "No expiry"]] as const;

export function ApiTokens(): JSX.Element {
  const { data, error, reload } = useLoad("/api-tokens", {}, 15);
  const me = signedInPerson.value;
  return (
    <Card title="API tokens">
      {data && data.items.length > 0 ? (
        <ul class="lines">
          {data.items.map((token) => (
            <li key={token.id} id={token.id} class="channel resource">
              <span class="emblem"><SquareTerminal aria-hidden="true" /></span>
              <span class="grow"><b>{token.name}</b> <code>{token.prefix}…</code> <small>{describeRole(token)}, owned by {token.person ?? "a deleted user"}</small> {token.paused && <small class="rule">paused</small>}</span>
              <small>{token.used_at ? <>last used <Time at={token.used_at} now={now()} /></> : "never used"}</small>
              {token.expires_at ? <Expiry at={token.expires_at} /> : <small>never expires</small>}
              {mayTakeOverToken(me, token.person) && <TakeOverTokenButton id={token.id} name={token.name} reload={reload} />}
              <Action class="button small" sure={`Revoke ${token.name}? Clients that use this token will lose access immediately. Tokens and invitations that it created are revoked too.`}
                act={async () => { await api.DELETE("/api-tokens/{id}", byId(token.id)); reload(); }}>Revoke</Action>
            </li>
          ))}
        </ul>
      ) : <Nothing error={error} loaded={data !== undefined}>No API tokens yet. Create one to authenticate scripts and CI pipelines.</Nothing>}
      <NewToken me={me} reload={reload} />
    </Card>
  );
}

function Expiry({ at }: { at: string }): JSX.Element {
  const remaining = Date.parse(at) - now();
  return <small class={remaining <= EXPIRY_WARNING_MS ? "rule" : undefined}>{remaining > 0 ? "expires" : "expired"} <Time at={at} now={now()} /></small>;
}

function NewToken({ me, reload }: { me: Me | undefined; reload: () => void }): JSX.Element {
  const [name, setName] = useState("");
  const [role, setRole] = useState<RoleOption>("editor");
  const [teams, setTeams] = useState<string[]>([]);
  const [days, setDays] = useState<string>("90");
  const [made, setMade] = useState<MadeApiToken | null>(null);
  const [problems, setProblems] = useState<Problems>({});
  const form = useUnsavedGuard<HTMLDivElement>(() => name !== "");
  const make = async (): Promise<void> => {
    const expires_at = days ? new Date(now() + Number(days) * DAY_MS).toISOString() : null;
    try {
      setMade(await answer(api.POST("/api-tokens", { body: { name, ...grantOf(role, teams), expires_at } })));
      setProblems({});
      setName("");
      void reloadMe();
      reload();
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  return (
    <div ref={form} class="sunken">
      <b>Create a token</b>
      <div class="inline">
        <Field label="Name" name="name" problems={problems} example="deploy pipeline">
          <input value={name} onInput={(event) => setName(event.currentTarget.value)} />
        </Field>
        <Field label="Role" name="role" problems={problems}><RoleChoice label="Role" value={role} most={me?.role ?? "editor"} choose={setRole} /></Field>
        {role === TEAM_EDITOR && <TeamsPicker problems={problems} value={teams} change={setTeams} />}
        <Field label="Valid for" name="expires_at" problems={problems}>
          <select value={days} onChange={(event) => setDays(event.currentTarget.value)}>
            {LIVES.map(([count, words]) => <option key={count} value={count}>{words}</option>)}
          </select>
        </Field>
        <Action class="button main" act={make} disabled={name === ""}>Create token</Action>
      </div>
      <Rest problems={problems} shown={["name", "role", "teams", "expires_at"]} />
      {made && <div role="status"><p>Copy your token now. It won't be shown again.</p><pre class="commands">{made.token}</pre></div>}
    </div>
  );
}
