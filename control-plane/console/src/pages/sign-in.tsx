import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { showsPasswordFields } from "../auth/permissions";
import { Refused, api, join, register, signIn } from "../api/client";
import { useLoad } from "../api/load";
import type { SignInMethods } from "../api/types";
import { Action, Field, type Problems, Rest, problemsOf } from "../parts/form";
import { Invitation } from "../auth/invitation";
import { Undo, did } from "../parts/undo";
import { go, href, path, query } from "../routes";
import { BASE_PATH } from "../base";
import { parseSetupCode } from "../onboarding/setup-code";
import { rememberPage } from "../auth/sso-return";
import { expectsLocalAgent, setupCode } from "../onboarding/single-host";

/** Enter presses the first button. */
const WAYS_IN = [["login", "Sign in"], ["register", "Create account"]];

/** Over the page that was open when the session ended. */
export function SignInAgain(): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} class="again" aria-label="Sign in" onCancel={(event) => event.preventDefault()}>
      <p>Your session has expired. Sign in to continue.</p>
      <Entrance />
    </dialog>
  );
}

export const SignIn = (): JSX.Element => <main class="entrance"><Entrance /></main>;

/** Opens in another tab, so that the page behind an expired session keeps what was typed. */
const ManualLink = (): JSX.Element => <p class="hint">Need help? <a href={href("/manual")} target="_blank" rel="noreferrer">Search the manual</a></p>;

const ProviderButton = ({ methods }: { methods: SignInMethods | undefined }): JSX.Element | null =>
  methods?.provider ? <p><a class="button" href={`${BASE_PATH}/api/v1/auth/oidc/begin`} onClick={rememberPage}>{methods.provider}</a></p> : null;

/** Registers with the setup code. After a refusal, the form asks for it. */
async function registerWithCode(email: string, password: string, code: string, organisation: string): Promise<void> {
  try {
    await register(email, password, code, organisation);
  } catch (refused) {
    if (!(refused instanceof Refused) || refused.status !== 403) throw refused;
    setupCode.value = "";
    throw new Refused(403, refused.message, [{ field: "setup_code", rule: refused.message }]);
  }
}

const OrganisationField = ({ problems }: { problems: Problems }): JSX.Element => (
  <Field label="Organisation name" name="organisation" problems={problems} hint="Your company or team, as shown in invitations. You can change it later.">
    <input name="organisation" autocomplete="organization" />
  </Field>
);

const SetupCodeField = ({ problems }: { problems: Problems }): JSX.Element => (
  <Field label="Setup code" name="setup_code" problems={problems} hint="Paste the setup link shown during installation, or the output of hyperverge-control-plane setup-code.">
    <input name="setup_code" autocomplete="off" spellcheck={false} />
  </Field>
);

/** For someone who followed the link in an alert. */
const IncidentNote = (): JSX.Element | null =>
  path.value.startsWith("/incidents/") ? <p>Sign in to view this incident. No account? Use the Acknowledge link in the alert, which works without signing in.</p> : null;

function Entrance(): JSX.Element {
  const [problems, setProblems] = useState<Problems>({});
  const [busy, setBusy] = useState(false);
  const [needsCode, setNeedsCode] = useState(false);
  const codeInput = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => codeInput.current?.focus(), [needsCode]);
  const methods = useLoad("/auth/methods").data;
  const isFirst = methods?.first_user === true;
  const needsSetupCode = methods?.needs_setup_code === true;
  const refusal = query.value.get("refused");
  const [email, setEmail] = useState("");
  const forgot = async (): Promise<void> => {
    await api.POST("/auth/forgot", { body: { email } });
    did("If an account exists for that email address, you will receive a password reset link.");
  };
  const enter = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement, event.submitter);
    setBusy(true);
    try {
      const text = (name: string): string => String(form.get(name) ?? "");
      const account = [text("email"), text("password")] as const;
      const organisation = text("organisation").trim();
      if (text("action") === "register") {
        await (needsSetupCode ? registerWithCode(...account, setupCode.value || parseSetupCode(text("setup_code")), organisation) : register(...account, "", organisation));
        if (methods?.enrols_local_agent) expectsLocalAgent.value = "yes";
      }
      await signIn(...account, text("code"));
      setupCode.value = "";
    } catch (refused) {
      const found = problemsOf(refused);
      // The first request for a code is the next step, not a mistake.
      setProblems("code" in found && !needsCode ? {} : found);
      if ("code" in found) setNeedsCode(true);
      setBusy(false);
    }
  };
  const [wantsPassword, setWantsPassword] = useState(false);
  if (!showsPasswordFields(methods, wantsPassword)) {
    return (
      <div class="card">
        <h1>HyperVerge</h1>
        <IncidentNote />
        <ProviderButton methods={methods} />
        {refusal && <p class="refusal" role="alert">{refusal}</p>}
        <button type="button" class="link" onClick={() => setWantsPassword(true)}>Sign in with a password</button>
        <ManualLink />
      </div>
    );
  }
  return (
    <form class="card" onSubmit={enter}>
      <h1>HyperVerge</h1>
      {isFirst ? <p>Create the first account. You will be the owner of this installation.</p> : <IncidentNote />}
      <Field label="Email" name="email" problems={problems}>
        <input name="email" type="email" autocomplete="username" required autofocus value={email} onInput={(event) => setEmail(event.currentTarget.value)} />
      </Field>
      <Field label="Password" name="password" problems={problems}>
        <input name="password" type="password" autocomplete={isFirst ? "new-password" : "current-password"} required minLength={8} />
      </Field>
      {isFirst && <OrganisationField problems={problems} />}
      {needsSetupCode && !setupCode.value && <SetupCodeField problems={problems} />}
      {needsCode && (
        <Field label="2FA code or recovery code" name="code" problems={problems} hint="Enter the 6-digit code from your authenticator app.">
          <input ref={codeInput} name="code" autocomplete="one-time-code" />
        </Field>
      )}
      <Rest problems={problems} shown={["email", "password", "organisation", "setup_code", "code"]} />
      <div class="inline">
        {(isFirst ? WAYS_IN.toReversed() : WAYS_IN).map(([action, text], index) => (
          <button key={action} class={index === 0 ? "button main" : "button"} type="submit" name="action" value={action} disabled={busy}>{text}</button>
        ))}
      </div>
      <ProviderButton methods={methods} />
      {refusal && <p class="refusal" role="alert">{refusal}</p>}
      {!isFirst && <Action class="link" act={forgot} disabled={email === ""}>Forgot your password?</Action>}
      <Undo />
      {!isFirst && <p class="hint">To join a team, ask one of its admins for an invitation.</p>}
      <ManualLink />
    </form>
  );
}

/** Behind the link of a mail: the first password of somebody who is invited, or a new one. */
export function Choose({ isNew }: { isNew: boolean }): JSX.Element {
  const [password, setPassword] = useState("");
  const [problems, setProblems] = useState<Problems>({});
  const methods = useLoad("/auth/methods").data;
  const choose = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const token = location.hash.slice(1);
    try {
      if (isNew) await join(token, password);
      else {
        await api.POST("/auth/reset", { body: { token, password } });
        did("Password changed. Sign in with your new password.");
      }
      go("/");
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  return (
    <main class="entrance">
      <form class="card" onSubmit={choose}>
        <h1>{isNew ? "Welcome to HyperVerge" : "Reset your password"}</h1>
        {isNew && <Invitation token={location.hash.slice(1)} />}
        <Field label="Choose a password" name="password" problems={problems} hint="At least 8 characters">
          <input type="password" autocomplete="new-password" required autofocus value={password} onInput={(event) => setPassword(event.currentTarget.value)} />
        </Field>
        <Rest problems={problems} shown={["password"]} />
        <button class="button main" type="submit">{isNew ? "Create my account" : "Reset password"}</button>
        {isNew && <ProviderButton methods={methods} />}
        <p class="hint"><a href={href("/")}>Back to sign-in</a></p>
      </form>
    </main>
  );
}
