// Links the current user's account to the SSO provider.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { Me } from "../api/types";
import { query } from "../routes";
import { Action, Field } from "../parts/form";
import { Card } from "../parts/page";

export function LinkSsoAccount({ me, provider }: { me: Me; provider: string }): JSX.Element {
  const [password, setPassword] = useState("");
  const [code, setCode] = useState("");

  const error = query.value.get("refused");

  const linkAccount = async (): Promise<void> => {
    location.assign((await answer(api.POST("/me/provider", { body: { password, code } }))).url);
  };

  if (me.linked) {
    return (
      <Card title={provider}>
        <p>Your account is linked. You can sign in with SSO.</p>
      </Card>
    );
  }

  return (
    <Card title={provider}>
      <p>Link this account to sign in with SSO.</p>
      <Field label="Confirm your password" name="password">
        <input
          type="password"
          autocomplete="current-password"
          value={password}
          onInput={(event) => setPassword(event.currentTarget.value)}
        />
      </Field>
      {me.second_factor && (
        <Field label="2FA code" name="code">
          <input
            autocomplete="one-time-code"
            value={code}
            onInput={(event) => setCode(event.currentTarget.value)}
          />
        </Field>
      )}
      {error && (
        <p class="refusal" role="alert">
          {error}
        </p>
      )}
      <Action act={linkAccount} disabled={password === ""}>
        Link my account
      </Action>
    </Card>
  );
}
