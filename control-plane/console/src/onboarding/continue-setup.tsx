// Links back to the setup guide. The link is for users who left the guide to create their first
// monitor in the full monitor form.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { live } from "../api/board";
import { href } from "../routes";

/** Whether the setup guide was opened in this tab and hasn't been completed. */
export const isOnboarding = signal(false);

export const ContinueSetupLink = (): JSX.Element | null =>
  isOnboarding.value && (live.value?.items.size ?? 0) <= 1 ? (
    <p class="card">
      Next, make sure that alerts reach you. <a href={href("/start")}>Continue setup</a>
    </p>
  ) : null;
