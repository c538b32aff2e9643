// A masked input that suggests secret references, for the monitor and channel forms.
import { Eye, EyeOff } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { mayUse } from "../api/me";
import { useSecrets } from "../api/secrets";
import { href } from "../routes";
import { secretReference } from "./draft";
import { selectEditedMarker } from "./marker";

const DATALIST_ID = "secret-references";

interface SecretInputProps {
  value: string;
  change: (text: string) => void;
  placeholder?: string;
  isMultiline?: boolean;
}

/**
 * An input that masks its value, unless the value is a `{{…}}` reference. The `SecretHint`
 * component provides the autocomplete suggestions.
 */
export function SecretInput({
  value,
  change,
  placeholder,
  isMultiline,
}: SecretInputProps): JSX.Element {
  const [isRevealed, setRevealed] = useState(false);
  const isReference = /^\{\{[\w.-]*\}{0,2}$/.test(value);
  const typeProps =
    isRevealed || isReference
      ? ({ type: "text", list: DATALIST_ID, autocomplete: "off" } as const)
      : ({ type: "password", autocomplete: "new-password" } as const);
  const inputProps = { value, placeholder, spellcheck: false, onBeforeInput: selectEditedMarker };

  // If the value contains `__redacted__`, select the text so that typing replaces it.
  const selectIfRedacted = (input: HTMLInputElement): void =>
    value.includes("__redacted__") ? input.select() : undefined;

  return (
    <span class="secret-input">
      {isMultiline ? (
        <textarea
          {...inputProps}
          class={isRevealed || !value ? "" : "masked"}
          rows={4}
          autocomplete="off"
          onInput={(event) => change(event.currentTarget.value)}
        />
      ) : (
        <input
          {...inputProps}
          {...typeProps}
          onFocus={(event) => selectIfRedacted(event.currentTarget)}
          onInput={(event) => change(event.currentTarget.value)}
        />
      )}
      <button
        type="button"
        title={isRevealed ? "Hide" : "Show"}
        onClick={() => setRevealed(!isRevealed)}
      >
        {isRevealed ? <EyeOff aria-hidden="true" /> : <Eye aria-hidden="true" />}
      </button>
    </span>
  );
}

/**
 * Explains how to reference a secret, and provides the suggestions for `SecretInput`. Render this
 * component only once per page. The link opens in a new tab, so that unsaved input isn't lost.
 */
export function SecretHint({ fieldNames }: { fieldNames: string }): JSX.Element {
  const secrets = useSecrets().data?.filter(({ team }) => mayUse(team)) ?? [];
  return (
    <p class="hint">
      {fieldNames} can use a{" "}
      <a href={href("/secrets")} target="_blank" rel="noopener">
        named secret
      </a>
      : enter <code>{secretReference("NAME")}</code>.
      <datalist id={DATALIST_ID}>
        {secrets.map(({ id, name }) => (
          <option key={id} value={secretReference(name)} />
        ))}
      </datalist>
    </p>
  );
}
