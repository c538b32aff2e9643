// The page for managing secrets. Monitors and channels refer to these secrets by name.
import type { JSX } from "preact";
import { isAdmin } from "../auth/permissions";
import { useSecrets } from "../api/secrets";
import { me as currentUser } from "../api/me";
import { Card, Nothing, Page } from "../parts/page";
import { isRowUnsaved } from "../parts/unsaved";
import { NewSecretForm } from "../secrets/secret-forms";
import { SecretRow } from "../secrets/secret-row";
import { narrow, query } from "../routes";
import { matchesFilter, secretReference } from "../secrets/draft";

export function SecretsPage(): JSX.Element {
  const { data, error, reload } = useSecrets(15);
  const me = currentUser.value;
  const text = query.value.get("text") ?? "";
  const secrets =
    data?.filter((secret) => matchesFilter(secret, text) || isRowUnsaved(secret.id)) ?? [];
  const emptyMessage = isAdmin(me) ? "No secrets yet." : "No secrets yet. An admin can add one.";

  return (
    <Page title="Secrets">
      <div class="filter">
        <input
          id="filter"
          type="search"
          aria-label="Filter secrets"
          placeholder="Name, host or source"
          value={text}
          onInput={(event) => narrow({ text: event.currentTarget.value })}
        />
      </div>
      <Card>
        <p class="hint">
          Reference a secret in a monitor or channel as <code>{secretReference("NAME")}</code>.
          Secrets are only sent to their allowed hosts, and their values are never displayed.
        </p>
        {secrets.length > 0 && (
          <ul class="lines">
            {secrets.map((secret) => (
              <SecretRow key={secret.id} secret={secret} me={me} reload={reload} />
            ))}
          </ul>
        )}
        {(secrets.length === 0 || error) && (
          <Nothing error={error} loaded={data !== undefined}>
            {text ? "No secrets match this filter." : emptyMessage}
          </Nothing>
        )}
        {isAdmin(me) && (
          <NewSecretForm
            onAdded={() => {
              narrow({ text: null });
              reload();
            }}
          />
        )}
      </Card>
    </Page>
  );
}
