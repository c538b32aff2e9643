// What the API warned of when a monitor was saved. Only that answer has the warnings.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { Monitor } from "../api/types";
import { Card } from "../parts/page";

const saved = signal<Pick<Monitor, "id" | "warnings"> | null>(null);

export function keepWarnings({ id, warnings }: Monitor): void {
  saved.value = { id, warnings };
}

/** Shows them until the monitor's page is left. */
export function SaveWarnings({ id }: { id: string }): JSX.Element | null {
  useEffect(
    () => () => {
      if (saved.peek()?.id === id) saved.value = null;
    },
    [id],
  );
  const warnings = (saved.value?.id === id && saved.value.warnings) || [];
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
