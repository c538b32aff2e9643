// Named secrets, which monitors and channels share.
import type { JSX } from "preact";
import { isAdmin } from "../auth/permissions";
import { useSecrets } from "../api/secrets";
import { me as signedInPerson } from "../api/me";
import { Card, Nothing, Page } from "../parts/page";
import { NewSecret } from "../secrets/secret-forms";
import { SecretLine } from "../secrets/secret-row";
import { narrow, query } from "../routes";
import { matches, reference } from "../secrets/draft";

export function Secrets(): JSX.Element {
  const { data, error, reload } = useSecrets(15);
  const me = signedInPerson.value;
  const text = query.value.get("text") ?? "";
  const shown = data?.filter((secret) => matches(secret, text)) ?? [];
  const none = isAdmin(me) ? "No secrets yet." : "No secrets yet. An admin can add one.";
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
          Reference a secret in a monitor or channel as <code>{reference("NAME")}</code>. Secrets
          are only sent to their allowed hosts, and their values are never displayed.
        </p>
        {shown.length > 0 && (
          <ul class="lines">
            {shown.map((secret) => (
              <SecretLine key={secret.id} secret={secret} me={me} reload={reload} />
            ))}
          </ul>
        )}
        {(shown.length === 0 || error) && (
          <Nothing error={error} loaded={data !== undefined}>
            {text ? "No secrets match this filter." : none}
          </Nothing>
        )}
        {isAdmin(me) && (
          <NewSecret
            added={() => {
              narrow({ text: null });
              reload();
            }}
          />
        )}
      </Card>
    </Page>
  );
}
