// The setup state of a single-host installation. It is kept in session storage to survive reloads.
import { type Signal, signal } from "@preact/signals";
import { setupCodeFromUrl } from "./setup-code";

function createSessionStorageSignal(key: string): Signal<string> {
  const text = signal(sessionStorage.getItem(key) ?? "");
  text.subscribe((value) =>
    value ? sessionStorage.setItem(key, value) : sessionStorage.removeItem(key),
  );
  return text;
}

/** The code required to register the first user. Cleared once it is used or rejected. */
export const setupCode = createSessionStorageSignal("hyperverge-setup-code");
/**
 * This flag is non-empty after the user registers on such an installation. In that case the agent on the
 * same host enrols automatically, so the setup guide waits for that agent.
 */
export const expectsLocalAgent = createSessionStorageSignal("hyperverge-own-agent");

/** Removes the code from the URL, so that it doesn't leak through bookmarks or shared links. */
function consumeCodeFromUrl(): void {
  const code = setupCodeFromUrl(location.hash);
  if (!code) return;
  setupCode.value = code;
  history.replaceState(null, "", location.pathname + location.search);
}

consumeCodeFromUrl();
window.addEventListener("hashchange", consumeCodeFromUrl);
