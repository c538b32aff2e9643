// What this tab knows of a one-host installation. It survives a reload.
import { type Signal, signal } from "@preact/signals";
import { codeInAddress } from "./setup-code";

function kept(key: string): Signal<string> {
  const text = signal(sessionStorage.getItem(key) ?? "");
  text.subscribe((value) =>
    value ? sessionStorage.setItem(key, value) : sessionStorage.removeItem(key),
  );
  return text;
}

/** The code that the first registration needs, until it is used or refused. */
export const setupCode = kept("hyperverge-setup-code");
/** Not empty after a registration with the code. The host's own agent then enrols by itself. */
export const ownAgent = kept("hyperverge-own-agent");

/** The code leaves the address bar, so that no bookmark and no shared link has it. */
function takeCode(): void {
  const code = codeInAddress(location.hash);
  if (!code) return;
  setupCode.value = code;
  history.replaceState(null, "", location.pathname + location.search);
}

takeCode();
window.addEventListener("hashchange", takeCode);
