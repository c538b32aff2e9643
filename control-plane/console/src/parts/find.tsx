// Ctrl K: monitors, pages and commands by name. Without text: what is not well.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { live } from "../api/board";
import { may } from "../api/me";
import { go } from "../routes";
import { ORDER, type State } from "../words";
import { Glyph, toState } from "./glyph";

export const finding = signal(false);

export const PLACES = [
  ["m", "Monitors", "/"],
  ["i", "Incidents", "/incidents"],
  ["o", "Compare regions", "/compare"],
  ["b", "Objectives", "/objectives"],
  ["u", "Reports", "/reports"],
  ["r", "Regions", "/regions"],
  ["n", "Notifications", "/notifications"],
  ["t", "Maintenance", "/maintenance"],
  ["p", "Status pages", "/status-pages"],
  ["k", "Secrets", "/secrets"],
  ["s", "Settings", "/settings"],
] as const;

interface Found {
  text: string;
  to: string;
  state?: State;
}

const MOST = 14;

function find(text: string): Found[] {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  const monitors = [...(live.value?.items.values() ?? [])]
    .map((item): Found => ({ text: item.title ? `${item.title} (${item.name})` : item.name, to: `/monitors/${item.id}`, state: toState(item.verdict, item.enabled) }))
    .filter((item) => words.length > 0 || (item.state !== "up" && item.state !== "paused"))
    .sort((a, b) => ORDER.indexOf(a.state ?? "up") - ORDER.indexOf(b.state ?? "up") || a.text.localeCompare(b.text));
  const places = [...PLACES.map(([, name, to]): Found => ({ text: name, to })), ...(may("editor") ? [{ text: "New monitor", to: "/monitors/new" }, { text: "Guided start", to: "/start" }] : [])];
  const regions = words.length > 0 ? (live.value?.regions ?? []).map((name): Found => ({ text: `Region ${name}`, to: `/regions/${name}` })) : [];
  return [...places, ...monitors, ...regions].filter((one) => words.every((word) => one.text.toLowerCase().includes(word))).slice(0, MOST);
}

export function Find(): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const isOpen = finding.value;
  useEffect(() => {
    if (isOpen) dialog.current?.showModal();
    else dialog.current?.close();
    setText("");
    setChosen(0);
  }, [isOpen]);
  const found = isOpen ? find(text) : [];
  const open = (one: Found | undefined): void => {
    finding.value = false;
    if (one) go(one.to);
  };
  const press = (event: KeyboardEvent): void => {
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (event.key === "Enter") open(found[chosen]);
    else if (step === 0) return;
    else setChosen((chosen + step + found.length) % Math.max(1, found.length));
    event.preventDefault();
  };
  return (
    <dialog ref={dialog} class="find" aria-label="Find" onClose={() => { finding.value = false; }}
      onClick={(event) => { if (event.target === dialog.current) finding.value = false; }}>
      <input type="search" aria-label="Find" placeholder="Monitor or page" value={text} onKeyDown={press}
        onInput={(event) => { setText(event.currentTarget.value); setChosen(0); }} />
      <ul>
        {found.map((one, place) => (
          <li key={one.to}>
            <button type="button" class={place === chosen ? "chosen" : ""} onClick={() => open(one)}>
              {one.state && <Glyph state={one.state} label />} {one.text}
            </button>
          </li>
        ))}
        {isOpen && found.length === 0 && <li class="nothing">Nothing has this name.</li>}
      </ul>
    </dialog>
  );
}
