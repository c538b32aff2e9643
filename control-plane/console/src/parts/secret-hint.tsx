// Points the forms of monitors and channels to named secrets.
import type { JSX } from "preact";
import { useSecrets } from "../api/secrets";
import { href } from "../routes";
import { reference } from "../secrets";

const LIST = "secret-references";

interface SecretInputProps {
  value: string;
  change: (text: string) => void;
  placeholder?: string;
}

/** Takes a secret or a reference, and suggests the references that `SecretHint` lists. The browser keeps no copy. */
export const SecretInput = ({ value, change, placeholder }: SecretInputProps): JSX.Element => (
  <input type="text" list={LIST} autocomplete="off" spellcheck={false} placeholder={placeholder} value={value} onInput={(event) => change(event.currentTarget.value)} />
);

/** One for each page. Its link opens a new tab, so that the form keeps what was typed. */
export function SecretHint({ fields }: { fields: string }): JSX.Element {
  const secrets = useSecrets().data ?? [];
  return (
    <p class="hint">
      {fields} can use a <a href={href("/secrets")} target="_blank" rel="noopener">named secret</a>: write <code>{reference("NAME")}</code>.
      <datalist id={LIST}>{secrets.map(({ id, name }) => <option key={id} value={reference(name)} />)}</datalist>
    </p>
  );
}
