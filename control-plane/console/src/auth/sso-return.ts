// Single sign-on always redirects to the dashboard. This module remembers which page the user
// requested, and returns to that page after sign-in.
import { signedIn } from "../api/client";
import { href, path, query, readdress } from "../routes";

const RETURN_URL_STORAGE_KEY = "hyperverge-return-to";

export function rememberPage(): void {
  // The user is retrying after a failed sign-in. Keep the page that the first attempt stored.
  if (query.value.has("refused")) return;

  // Don't return to the invitation page, because signing in consumes the invitation.
  sessionStorage.setItem(
    RETURN_URL_STORAGE_KEY,
    path.value === "/join" ? "/" : path.value + location.search + location.hash,
  );
}

signedIn.subscribe((isSignedIn) => {
  const page = sessionStorage.getItem(RETURN_URL_STORAGE_KEY);
  if (!isSignedIn || page === null) return;

  sessionStorage.removeItem(RETURN_URL_STORAGE_KEY);
  if (path.peek() === "/") readdress(href(page));
});
