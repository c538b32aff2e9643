// The colour scheme that this browser's user chose.
import { signal } from "@preact/signals";

const STORE = "hyperverge-colours";

export const colours = signal(localStorage.getItem(STORE) ?? "");
colours.subscribe((word) => {
  localStorage.setItem(STORE, word);
  if (word) document.documentElement.dataset.colours = word;
  else delete document.documentElement.dataset.colours;
});
