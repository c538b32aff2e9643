// Which keys there are.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { PAGE_SHORTCUTS } from "../page-shortcuts";
import { Dialog } from "./dialog";
import "./keys-help.css";

export const helping = signal(false);

const KEYS = [
  ["Ctrl K", "Search"],
  ["/", "Filter the list"],
  ["j", "Next row"],
  ["k", "Previous row"],
  ["Enter", "Open"],
  ["x", "Select monitor"],
  ["Shift click", "Select a range"],
  ["Esc", "Clear selection"],
  ["c", "New monitor"],
  ["e", "Edit"],
  ["s", "Silence"],
  ["a", "Acknowledge"],
] as const;

const Keys = ({ keys }: { keys: readonly (readonly [string, string])[] }): JSX.Element => (
  <dl>{keys.map(([key, what]) => <div key={key}><dt>{what}</dt><dd>{key.split(" ").map((one) => <kbd key={one}>{one}</kbd>)}</dd></div>)}</dl>
);

export function KeysHelp(): JSX.Element | null {
  if (!helping.value) return null;
  return (
    <Dialog title="Keyboard shortcuts" wide close={() => { helping.value = false; }}>
      <div class="shortcuts">
        <Keys keys={KEYS} />
        <Keys keys={PAGE_SHORTCUTS.map(([key, name]) => [`g ${key}`, `Go to ${name}`])} />
      </div>
    </Dialog>
  );
}
