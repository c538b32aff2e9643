// Passes warnings from the monitor form to the monitor's page. The page can't load the warnings
// itself, because the API only returns them when a monitor is saved.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { Monitor } from "../api/types";
import { Card } from "../parts/page";

const lastSaved = signal<Pick<Monitor, "id" | "warnings"> | null>(null);

export function rememberSaveWarnings({ id, warnings }: Monitor): void {
  lastSaved.value = { id, warnings };
}

/** Shows the warnings until the user leaves the monitor's page. */
export function SaveWarnings({ id }: { id: string }): JSX.Element | null {
  useEffect(
    () => () => {
      if (lastSaved.peek()?.id === id) lastSaved.value = null;
    },
    [id],
  );

  const warnings = (lastSaved.value?.id === id && lastSaved.value.warnings) || [];
  if (warnings.length === 0) return null;

  return (
    <Card title="Saved with warnings">
      <div role="alert">
        {warnings.map((text) => (
          <p key={text} class="hint caution message">
            {text}
          </p>
        ))}
      </div>
    </Card>
  );
}
