// Points the forms of monitors and channels to named secrets.
import { Eye, EyeOff } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { mayUse } from "../api/me";
import { useSecrets } from "../api/secrets";
import { href } from "../routes";
import { reference } from "./draft";

const LIST = "secret-references";

interface SecretInputProps {
  value: string;
  change: (text: string) => void;
  placeholder?: string;
  /** It has several lines. */
  isLong?: boolean;
}

/** Masks a secret. After `{{` it shows the text, and suggests the references that `SecretHint` lists. */
export function SecretInput({ value, change, placeholder, isLong }: SecretInputProps): JSX.Element {
  const [isShown, setShown] = useState(false);
  const isReference = /^\{\{[\w.-]*\}{0,2}$/.test(value);
  const kind =
    isShown || isReference
      ? ({ type: "text", list: LIST, autocomplete: "off" } as const)
      : ({ type: "password", autocomplete: "new-password" } as const);
  const common = { value, placeholder, spellcheck: false };
  // Typing replaces the marker of a stored secret.
  const select = (input: HTMLInputElement): void =>
    value.includes("__redacted__") ? input.select() : undefined;
  return (
    <span class="secret-input">
      {isLong ? (
        <textarea
          {...common}
          class={isShown || !value ? "" : "masked"}
          rows={4}
          autocomplete="off"
          onInput={(event) => change(event.currentTarget.value)}
        />
      ) : (
        <input
          {...common}
          {...kind}
          onFocus={(event) => select(event.currentTarget)}
          onInput={(event) => change(event.currentTarget.value)}
        />
      )}
      <button type="button" title={isShown ? "Hide" : "Show"} onClick={() => setShown(!isShown)}>
        {isShown ? <EyeOff aria-hidden="true" /> : <Eye aria-hidden="true" />}
      </button>
    </span>
  );
}

/** One for each page. Its link opens a new tab, so that the form keeps what was typed. */
export function SecretHint({ fields }: { fields: string }): JSX.Element {
  const secrets = useSecrets().data?.filter(({ team }) => mayUse(team)) ?? [];
  return (
    <p class="hint">
      {fields} can use a{" "}
      <a href={href("/secrets")} target="_blank" rel="noopener">
        named secret
      </a>
      : enter <code>{reference("NAME")}</code>.
      <datalist id={LIST}>
        {secrets.map(({ id, name }) => (
          <option key={id} value={reference(name)} />
        ))}
      </datalist>
    </p>
  );
}
