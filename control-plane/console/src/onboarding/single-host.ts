// Setup state for a single-host installation, kept in session storage to survive reloads.
import { type Signal, signal } from "@preact/signals";
import { setupCodeFromUrl } from "./setup-code";

function sessionSignal(key: string): Signal<string> {
  const text = signal(sessionStorage.getItem(key) ?? "");
  text.subscribe((value) =>
    value ? sessionStorage.setItem(key, value) : sessionStorage.removeItem(key),
  );
  return text;
}

/** The code required to register the first user. Cleared once it is used or rejected. */
export const setupCode = sessionSignal("hyperverge-setup-code");
/**
 * Non-empty after registering with a setup code, which makes the local agent enrol automatically.
 */
export const expectsLocalAgent = sessionSignal("hyperverge-own-agent");

/** Removes the code from the URL, so that it doesn't leak through bookmarks or shared links. */
function consumeCodeFromUrl(): void {
  const code = setupCodeFromUrl(location.hash);
  if (!code) return;
  setupCode.value = code;
  history.replaceState(null, "", location.pathname + location.search);
}

consumeCodeFromUrl();
window.addEventListener("hashchange", consumeCodeFromUrl);
