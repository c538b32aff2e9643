// Which keys there are.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";

export const helping = signal(false);

const KEYS = [
  ["Ctrl K", "Find monitors, pages and commands"],
  ["/", "Filter monitors"],
  ["j, k", "Next and previous row"],
  ["Enter", "Open"],
  ["x", "Choose the monitor; Shift and a click choose all in between"],
  ["c", "New monitor"],
  ["e", "Edit"],
  ["s", "Silence for an hour"],
  ["a", "Acknowledge"],
  ["g, then m i b u r n t k s", "Monitors, Incidents, Objectives, Reports, Regions, Notifications, Maintenance, Secrets, Settings"],
  ["Esc", "Back"],
] as const;

export function KeysHelp(): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    if (helping.value) dialog.current?.showModal();
  }, [helping.value]);
  return (
    <dialog ref={dialog} class="card" aria-label="Keys" onClose={() => { helping.value = false; }}>
      <table>
        <tbody>{KEYS.map(([key, what]) => <tr key={key}><td><kbd>{key}</kbd></td><td>{what}</td></tr>)}</tbody>
      </table>
      <form method="dialog"><button class="button">Close</button></form>
    </dialog>
  );
}
