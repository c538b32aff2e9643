// The own account: password, second factor, sessions.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api, byId, now, signOut } from "../api/client";
import { useLoad } from "../api/load";
import type { Me, NewSecondFactor } from "../api/types";
import { describeRole } from "../auth/teams";
import { Action, Field, type Problems, Rest, problemsOf } from "./form";
import { Card, Nothing } from "./page";
import { LinkSsoAccount } from "../auth/link-sso-account";
import { Time } from "./time";
import { did } from "./undo";

interface AccountProps {
  me: Me;
  reload: () => void;
}

export const Account = ({ me, reload }: AccountProps): JSX.Element => (
  <>
    <Card title="Account"><p>Signed in as {me.email} ({describeRole(me)}). Organisation: {me.organisation.name}</p></Card>
    {me.has_password && (
      <div class="two">
        <Password />
        <Card id="two-factor" title="Two-factor authentication (2FA)"><SecondFactor me={me} reload={reload} /></Card>
      </div>
    )}
    {me.provider && <LinkSsoAccount me={me} provider={me.provider} />}
    <SignedIn />
  </>
);

function Password(): JSX.Element {
  const [old, setOld] = useState("");
  const [next, setNext] = useState("");
  const [problems, setProblems] = useState<Problems>({});
  const change = async (): Promise<void> => {
    try {
      await api.POST("/me/password", { body: { old, new: next } });
      setOld("");
      setNext("");
      setProblems({});
      did("Password changed. Your other sessions have been signed out.");
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  return (
    <Card id="password" title="Password">
      <Field label="Current password" name="old" problems={problems}>
        <input type="password" autocomplete="current-password" value={old} onInput={(event) => setOld(event.currentTarget.value)} />
      </Field>
      <Field label="New password" name="new" problems={problems} hint="At least 8 characters">
        <input type="password" autocomplete="new-password" value={next} onInput={(event) => setNext(event.currentTarget.value)} />
      </Field>
      <Rest problems={problems} shown={["old", "new"]} />
      <Action act={change} disabled={old === "" || next === ""}>Change password</Action>
    </Card>
  );
}

export function SecondFactor({ me, reload }: AccountProps): JSX.Element {
  const [password, setPassword] = useState("");
  const [code, setCode] = useState("");
  const [made, setMade] = useState<NewSecondFactor | null>(null);
  const [recovery, setRecovery] = useState<string[]>([]);
  const begin = async (): Promise<void> => setMade(await answer(api.POST("/me/second-factor", { body: { password } })));
  const confirm = async (): Promise<void> => {
    setRecovery((await answer(api.POST("/me/second-factor/confirm", { body: { code } }))).recovery_codes);
    setMade(null);
    setCode("");
    reload();
  };
  const remove = async (): Promise<void> => {
    await api.POST("/me/second-factor/remove", { body: { password, code } });
    setCode("");
    reload();
  };
  const codeField = (
    <Field label="2FA code" name="code">
      <input inputMode="numeric" autocomplete="one-time-code" value={code} onInput={(event) => setCode(event.currentTarget.value)} />
    </Field>
  );
  return (
    <>
      <p>{me.second_factor ? "2FA is enabled. You need a code from your authenticator app to sign in." : "Protect your account by requiring a code from an authenticator app when you sign in."}</p>
      {recovery.length > 0 && (
        <div role="status">
          <p>Save these recovery codes now, because they won't be shown again. Each code can be used once if you lose your authenticator.</p>
          <pre class="commands">{recovery.join("\n")}</pre>
        </div>
      )}
      {made ? (
        <>
          <Qr rows={made.qr} />
          <p>Scan the QR code with your authenticator app, or enter <code>{made.secret}</code>.</p>
          {codeField}
          <Action act={confirm} disabled={code === ""}>Enable 2FA</Action>
        </>
      ) : recovery.length === 0 && (
        <>
          <Field label="Your password" name="password">
            <input type="password" autocomplete="current-password" value={password} onInput={(event) => setPassword(event.currentTarget.value)} />
          </Field>
          {me.second_factor && codeField}
          <Action act={me.second_factor ? remove : begin} disabled={password === ""}>{me.second_factor ? "Disable 2FA" : "Set up 2FA"}</Action>
        </>
      )}
    </>
  );
}

/** Dark on light in every colour scheme: cameras expect it. */
function Qr({ rows }: { rows: string[] }): JSX.Element {
  const dark = rows.flatMap((row, y) => [...row].flatMap((one, x) => (one === "1" ? `M${x + 2} ${y + 2}h1v1h-1z` : [])));
  const size = rows.length + 4;
  return <svg class="qr" viewBox={`0 0 ${size} ${size}`} role="img" aria-label="QR code for 2FA setup"><path class="light" d={`M0 0h${size}v${size}H0z`} /><path d={dark.join("")} /></svg>;
}

function SignedIn(): JSX.Element {
  const { data, error, reload } = useLoad("/me/sessions");
  const end = (id: string) => async (): Promise<void> => {
    await api.DELETE("/me/sessions/{id}", byId(id));
    reload();
  };
  const everywhere = async (): Promise<void> => {
    await api.DELETE("/me/sessions");
    await signOut();
  };
  return (
    <Card id="sessions" title="Active sessions" aside={<Action act={everywhere} sure="Sign out of all sessions, including this one?">Sign out everywhere</Action>}>
      {data ? (
        <ul class="lines">
          {data.items.map((session) => (
            <li key={session.id} class="channel">
              <span class="grow">{session.client ?? "Unknown client"}{session.current && <b> (current session)</b>}</span>
              <small>since <Time at={session.began_at} now={now()} /></small>
              {!session.current && <Action class="button small" act={end(session.id)}>Sign out</Action>}
            </li>
          ))}
        </ul>
      ) : <Nothing error={error} loaded={false}> </Nothing>}
    </Card>
  );
}
