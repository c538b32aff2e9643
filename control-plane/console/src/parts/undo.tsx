// What was done just now, and the way back.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { warn } from "../api/warnings";
import { formatError } from "../errors";
import { Action } from "./form";

/** How long "Undo" is offered. */
const UNDO_MS = 8000;

interface Done {
  text: string;
  undo?: () => Promise<unknown>;
}

const done = signal<Done | null>(null);

/** Says what was done. With `undo`, it can be taken back for a while. */
export function did(text: string, undo?: () => Promise<unknown>): void {
  const now = { text, undo };
  done.value = now;
  window.setTimeout(() => {
    if (done.value === now) done.value = null;
  }, UNDO_MS);
}

export function Undo(): JSX.Element {
  const { text, undo } = done.value ?? { text: "" };
  const back = async (): Promise<void> => {
    // This message disappears, so an error beside the button could go unseen.
    await undo?.().catch((error) => warn({ subject: "Undo failed", text: formatError(error) }));
    done.value = null;
  };
  return (
    <p class={text ? "done" : "unseen"} role="status">
      {text} {undo && <Action key={text} act={back}>Undo</Action>}
    </p>
  );
}
