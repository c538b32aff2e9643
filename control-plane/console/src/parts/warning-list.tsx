// Shows the API's warnings at the top of every page, until the user dismisses them.
import type { JSX } from "preact";
import { warningKey, warnings } from "../api/warnings";
import { formatError } from "../errors";
import { localiseTimes } from "../local-times";
import "./warning-list.css";

export function WarningList(): JSX.Element {
  const dismiss = (): void => {
    warnings.value = [];
    document.getElementById("content")?.focus({ preventScroll: true });
  };

  return (
    <section class="warning-list" aria-label="Warnings">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long list scrolls, also by keyboard. */}
      <div role="alert" tabIndex={0}>
        {warnings.value.map((warning) => (
          <p key={warningKey(warning)}>
            {warning.subject && <b>{warning.subject}: </b>}
            {formatError(localiseTimes(warning.text))}
          </p>
        ))}
      </div>
      <button type="button" class="button small" onClick={dismiss}>
        Dismiss
      </button>
    </section>
  );
}
