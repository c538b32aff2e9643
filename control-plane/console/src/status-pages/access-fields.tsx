// Status page settings for visibility, passwords, custom domains and embedding.
import type { JSX } from "preact";
import type { StatusPage } from "../api/types";
import type { UpdateDraft } from "../parts/use-draft";
import { Field, type Problems } from "../parts/form";
import { CheckboxField, TextField } from "../parts/inputs";
import { Picker } from "../parts/picker";

export type AccessSettings = Pick<
  StatusPage,
  "published" | "host" | "networks" | "embed_in" | "password"
> & { remove_password?: boolean };

const CHANGE_PASSWORD_HINT =
  "Changing the password signs out all visitors. Existing subscribers are kept.";

const SET_PASSWORD_HINT =
  "At least 8 characters. The password also protects feeds, badges and new subscriptions.";

interface AccessFieldsProps {
  value: AccessSettings;
  change: UpdateDraft<AccessSettings>;
  problems: Problems;
  isProtected: boolean;
}

export const AccessFields = ({
  value,
  change,
  problems,
  isProtected,
}: AccessFieldsProps): JSX.Element => (
  <fieldset>
    <legend>Access</legend>
    <div class="field">
      <CheckboxField
        label="Published"
        value={value.published}
        change={(published) => change({ published })}
      />
    </div>
    {!value.remove_password && (
      <Field
        label="Password"
        name="password"
        problems={problems}
        hint={isProtected ? CHANGE_PASSWORD_HINT : SET_PASSWORD_HINT}
      >
        <input
          type="password"
          autocomplete="new-password"
          placeholder={isProtected ? "Unchanged" : "None"}
          value={value.password ?? ""}
          onInput={(event) => change({ password: event.currentTarget.value })}
        />
      </Field>
    )}
    {isProtected && (
      <div class="field">
        <CheckboxField
          label="Remove the password"
          value={value.remove_password ?? false}
          change={(remove_password) => change({ remove_password })}
        />
      </div>
    )}
    <TextField
      label="Custom domain"
      name="host"
      problems={problems}
      hint="Optional. Point the domain's DNS record at the control plane."
      example="status.example.com"
      value={value.host ?? ""}
      change={(host) => change({ host })}
    />
    <Picker
      allowCustom
      options={[]}
      label="IP allowlist"
      name="networks"
      problems={problems}
      hint="For example, 10.0.0.0/8, fd00::/8. Leave empty to allow all IP addresses."
      value={value.networks}
      change={(networks) => change({ networks })}
    />
    <Picker
      allowCustom
      options={[]}
      label="Allow embedding on"
      name="embed_in"
      problems={problems}
      hint="For example, example.com, *.example.com. Leave empty to block embedding."
      value={value.embed_in}
      change={(embed_in) => change({ embed_in })}
    />
  </fieldset>
);
