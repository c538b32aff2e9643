// Leads back to the guided start, after the full form has created or changed the first monitor.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { live } from "../api/board";
import { href } from "../routes";

/** The guided start was open in this tab, and is not finished. */
export const isStarting = signal(false);

export const BackToStart = (): JSX.Element | null =>
  isStarting.value && (live.value?.items.size ?? 0) <= 1 ? (
    <p class="card">
      Next, make sure that alerts reach you. <a href={href("/start")}>Continue setup</a>
    </p>
  ) : null;
