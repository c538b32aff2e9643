// The forms that create, rotate and change a named secret.
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import type { Secret } from "../api/types";
import { EMPTY_DRAFT, type SecretDraft, draftOf, newSecret, secretChange } from "./draft";
import { Field, Form } from "../parts/form";
import { type DraftProps, SecretFields, ValueField } from "./secret-fields";

interface SecretFormProps {
  first: SecretDraft;
  button: string;
  /** The fields that show their own errors. */
  shown: string[];
  send: (draft: SecretDraft) => Promise<unknown>;
  saved: () => void;
  cancel?: () => void;
  children: (fields: DraftProps) => ComponentChildren;
}

function SecretForm({
  first,
  button,
  shown,
  send,
  saved,
  cancel,
  children,
}: SecretFormProps): JSX.Element {
  const [draft, setDraft] = useState(first);
  return (
    <Form
      send={() => send(draft).then(saved)}
      submit={button}
      cancel={cancel}
      shown={[...shown, draft.isManaged ? "source" : "value"]}
    >
      {(problems) =>
        children({
          draft,
          problems,
          change: (part) => setDraft((before) => ({ ...before, ...part })),
        })
      }
    </Form>
  );
}

export function NewSecret({ added }: { added: () => void }): JSX.Element {
  // A new key empties the form, and masks the next value again.
  const [count, setCount] = useState(0);
  return (
    <details class="sunken">
      <summary>Add a secret</summary>
      <SecretForm
        key={count}
        first={EMPTY_DRAFT}
        button="Add"
        shown={["name", "hosts"]}
        send={(draft) => api.POST("/secrets", { body: newSecret(draft) })}
        saved={() => {
          setCount(count + 1);
          added();
        }}
      >
        {(fields) => (
          <>
            <Field label="Name" name="name" problems={fields.problems} example="SHOP_TOKEN">
              <input
                spellcheck={false}
                value={fields.draft.name}
                onInput={(event) => fields.change({ name: event.currentTarget.value })}
              />
            </Field>
            <SecretFields
              {...fields}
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
  saved: () => void;
  cancel: () => void;
}

export const RotateSecret = ({ secret, saved, cancel }: EditProps): JSX.Element => (
  <div class="sunken">
    <SecretForm
      first={EMPTY_DRAFT}
      button="Save"
      shown={[]}
      saved={saved}
      cancel={cancel}
      send={({ value }) => api.PATCH("/secrets/{id}", { ...byId(secret.id), body: { value } })}
    >
      {(fields) => (
        <ValueField
          {...fields}
          hint="Monitors and channels start using the new value within seconds."
        />
      )}
    </SecretForm>
  </div>
);

export function ChangeSecret({ secret, saved, cancel }: EditProps): JSX.Element {
  // The list reloads under an open form. The first revision keeps it from restoring a host that somebody removed.
  const [revision] = useState(secret.revision);
  return (
    <div class="sunken">
      <SecretForm
        first={draftOf(secret)}
        button="Save"
        shown={["hosts"]}
        saved={saved}
        cancel={cancel}
        send={(draft) =>
          api.PATCH("/secrets/{id}", {
            ...byId(secret.id),
            body: secretChange(draft),
            headers: { "If-Match": `"${revision}"` },
          })
        }
      >
        {(fields) => (
          <SecretFields
            {...fields}
            storedTeam={secret.team}
            valueHint="Leave empty to keep the current value."
          />
        )}
      </SecretForm>
    </div>
  );
}
