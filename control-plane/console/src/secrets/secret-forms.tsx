// Forms to create, rotate and edit a secret.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useSaveEdit } from "../api/save-edit";
import type { Secret } from "../api/types";
import { Field, Form } from "../parts/form";
import {
  EMPTY_DRAFT,
  type SecretDraft,
  toCreateRequest,
  toSecretDraft,
  toUpdateRequest,
} from "./draft";
import { type DraftProps, SecretFields, ValueField } from "./secret-fields";

interface SecretFormProps {
  initial: SecretDraft;
  submitLabel: string;
  /** These fields show their validation errors next to their inputs. */
  inlineErrorFields: string[];
  onSubmit: (draft: SecretDraft) => Promise<unknown>;
  onSaved: () => void;
  cancel?: () => void;
  children: (fieldProps: DraftProps) => ComponentChildren;
}

function SecretForm({
  initial,
  submitLabel,
  inlineErrorFields,
  onSubmit,
  onSaved,
  cancel,
  children,
}: SecretFormProps): JSX.Element {
  const [draft, setDraft] = useState(initial);
  return (
    <Form
      send={() => onSubmit(draft).then(onSaved)}
      submit={submitLabel}
      cancel={cancel}
      shown={[...inlineErrorFields, draft.isManaged ? "source" : "value"]}
    >
      {(problems) =>
        children({
          draft,
          problems,
          change: (changes) => setDraft((previous) => ({ ...previous, ...changes })),
        })
      }
    </Form>
  );
}

export function NewSecretForm({ onAdded }: { onAdded: () => void }): JSX.Element {
  // Changing the key resets the form, including its "Show what I type" checkbox.
  const [formKey, setFormKey] = useState(0);
  return (
    <details class="sunken">
      <summary>Add a secret</summary>
      <SecretForm
        key={formKey}
        initial={EMPTY_DRAFT}
        submitLabel="Add"
        inlineErrorFields={["name", "hosts"]}
        onSubmit={(draft) => api.POST("/secrets", { body: toCreateRequest(draft) })}
        onSaved={() => {
          setFormKey(formKey + 1);
          onAdded();
        }}
      >
        {(fieldProps) => (
          <>
            <Field label="Name" name="name" problems={fieldProps.problems} example="SHOP_TOKEN">
              <input
                spellcheck={false}
                value={fieldProps.draft.name}
                onInput={(event) => fieldProps.change({ name: event.currentTarget.value })}
              />
            </Field>
            <SecretFields
              {...fieldProps}
              valueHint="Multi-line values, such as private keys, are supported."
            />
          </>
        )}
      </SecretForm>
    </details>
  );
}

interface EditProps {
  secret: Secret;
  onSaved: () => void;
  cancel: () => void;
}

export const RotateSecretForm = ({ secret, onSaved, cancel }: EditProps): JSX.Element => (
  <div class="sunken">
    <SecretForm
      initial={EMPTY_DRAFT}
      submitLabel="Save"
      inlineErrorFields={[]}
      onSaved={onSaved}
      cancel={cancel}
      onSubmit={({ value }) => api.PATCH("/secrets/{id}", { ...byId(secret.id), body: { value } })}
    >
      {(fieldProps) => (
        <ValueField
          {...fieldProps}
          hint="Monitors and channels start using the new value within seconds."
        />
      )}
    </SecretForm>
  </div>
);

export function EditSecretForm({ secret, onSaved, cancel }: EditProps): JSX.Element {
  const saveEdit = useSaveEdit("/secrets/{id}", secret);
  return (
    <div class="sunken">
      <SecretForm
        initial={toSecretDraft(secret)}
        submitLabel="Save"
        inlineErrorFields={["hosts"]}
        onSaved={onSaved}
        cancel={cancel}
        onSubmit={(draft) =>
          saveEdit(toUpdateRequest(draft), (request) => api.PATCH("/secrets/{id}", request))
        }
      >
        {(fieldProps) => (
          <SecretFields
            {...fieldProps}
            storedTeam={secret.team}
            valueHint="Leave empty to keep the current value."
          />
        )}
      </SecretForm>
    </div>
  );
}
