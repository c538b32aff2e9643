// Form fields for a secret.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { SecretDraft } from "./draft";
import type { Team } from "../auth/teams";
import { Field, type Problems, Tabs } from "../parts/form";
import { TeamField } from "../parts/team-fields";

const STORAGE_OPTIONS = [
  ["value", "Enter a value"],
  ["source", "Use a secret manager"],
] as const;

export interface DraftProps {
  draft: SecretDraft;
  problems: Problems;
  change: (changes: Partial<SecretDraft>) => void;
}

/**
 * The input is a textarea that is masked with CSS. A password input would strip the line breaks
 * from private keys.
 */
export function ValueField({
  draft,
  problems,
  change,
  hint,
}: DraftProps & { hint: string }): JSX.Element {
  const [isVisible, setVisible] = useState(false);
  return (
    <>
      <Field label="Value" name="value" problems={problems} hint={hint}>
        <textarea
          class={isVisible ? "" : "masked"}
          rows={3}
          spellcheck={false}
          autocomplete="off"
          autocapitalize="off"
          autocorrect="off"
          value={draft.value}
          onInput={(event) => change({ value: event.currentTarget.value })}
        />
      </Field>
      <p>
        <label>
          <input type="checkbox" checked={isVisible} onChange={() => setVisible(!isVisible)} /> Show
          what I type
        </label>
      </p>
    </>
  );
}

/**
 * Fields for a secret's allowed hosts, team and value. The value can be entered directly or come
 * from a secret manager.
 */
export const SecretFields = ({
  draft,
  problems,
  change,
  valueHint,
  storedTeam,
}: DraftProps & { valueHint: string; storedTeam?: Team }): JSX.Element => (
  <>
    <Field
      label="Allowed hosts"
      name="hosts"
      problems={problems}
      hint="The secret is only sent to these hosts. Separate hosts with commas."
      example="https://api.example.com, *.example.org"
    >
      <input
        spellcheck={false}
        autocapitalize="off"
        value={draft.hosts}
        onInput={(event) => change({ hosts: event.currentTarget.value })}
      />
    </Field>
    <TeamField isShareable value={draft.team ?? storedTeam} change={(team) => change({ team })} />
    <Tabs
      label="Secret storage"
      value={draft.isManaged ? "source" : "value"}
      options={STORAGE_OPTIONS}
      choose={(storage) => change({ isManaged: storage === "source" })}
    />
    {draft.isManaged ? (
      <Field
        label="Source"
        name="source"
        problems={problems}
        hint="vault:PATH#KEY, aws:NAME#KEY or file:/PATH. The path must be allowed in the control plane's configuration."
        example="vault:secret/data/shop#token"
      >
        <input
          spellcheck={false}
          autocapitalize="off"
          value={draft.source}
          onInput={(event) => change({ source: event.currentTarget.value })}
        />
      </Field>
    ) : (
      <ValueField draft={draft} problems={problems} change={change} hint={valueHint} />
    )}
  </>
);
