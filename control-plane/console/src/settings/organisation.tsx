// Forms for changing the organisation's name and 2FA policy.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api } from "../api/client";
import { useAll } from "../api/load";
import { hasRole, reloadMe } from "../api/me";
import { Action, Form } from "../parts/form";
import { TextField } from "../parts/inputs";
import { Card } from "../parts/page";
import { did } from "../parts/undo";

export function OrganisationForm({ name: savedName }: { name: string }): JSX.Element {
  const [name, setName] = useState(savedName);

  const handleSubmit = async (): Promise<void> => {
    await api.PATCH("/organisation", { body: { name } });
    await reloadMe();
    did("Organisation name saved.");
  };

  return (
    <Card title="Organisation">
      <Form send={handleSubmit} submit="Save" shown={["name"]}>
        {(problems) => (
          <TextField label="Name" name="name" problems={problems} value={name} change={setName} />
        )}
      </Form>
    </Card>
  );
}

export function TwoFactorPolicy({ isRequired }: { isRequired: boolean }): JSX.Element {
  const users = useAll("/people").data;

  const toggle = async (): Promise<void> => {
    await api.PATCH("/organisation", { body: { require_second_factor: !isRequired } });
    await reloadMe();
    did(isRequired ? "2FA is now optional." : "2FA is now required.");
  };

  const confirmation = isRequired
    ? "Make 2FA optional? Users will be able to sign in with only a password."
    : "Require 2FA? Users without it must set it up before they can continue. Scripts and Prometheus scrapes that use a password will need an API token.";

  return (
    <Card id="require-2fa" class="spaced" title="Two-factor authentication (2FA)">
      <p>
        2FA is <b>{isRequired ? "required" : "optional"}</b> for password sign-ins. This setting
        doesn't affect API tokens or SSO.
      </p>
      {users && (
        <p class="hint">
          Users with 2FA: {users.filter((user) => user.second_factor).length} of {users.length}
        </p>
      )}
      {hasRole("owner") ? (
        <Action act={toggle} sure={confirmation} harmless>
          {isRequired ? "Make 2FA optional" : "Require 2FA"}
        </Action>
      ) : (
        <p class="hint">Only an owner can change this.</p>
      )}
    </Card>
  );
}
