// The user's colour scheme preference, saved in local storage.
import { signal } from "@preact/signals";

const STORAGE_KEY = "hyperverge-colours";

export const colourScheme = signal(localStorage.getItem(STORAGE_KEY) ?? "");

colourScheme.subscribe((scheme) => {
  localStorage.setItem(STORAGE_KEY, scheme);
  if (scheme) {
    document.documentElement.dataset.colours = scheme;
  } else {
    delete document.documentElement.dataset.colours;
  }
});
