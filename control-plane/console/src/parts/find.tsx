// Ctrl K. Only its field is part of the first page, so that no key is lost while the search loads.
import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { go } from "../routes";
import { Dialog } from "./dialog";
import "./find.css";
import { lazy } from "./lazy";

export const finding = signal(false);

export const isFindKey = (event: KeyboardEvent): boolean => (event.ctrlKey || event.metaKey) && event.key.toLowerCase() === "k";

const Results = lazy(async () => (await import("../search/results")).SearchResults);

const close = (): void => {
  finding.value = false;
};

export const Find = (): JSX.Element | null => (finding.value ? <Dialog title="Search" close={close}><Search /></Dialog> : null);

function Search(): JSX.Element {
  const [input, setInput] = useState<HTMLInputElement | null>(null);
  const [{ text, isEntered }, setTyped] = useState({ text: "", isEntered: false });
  const open = (to: string): void => {
    // The page takes no focus behind an open dialog.
    input?.closest("dialog")?.close();
    close();
    go(to);
  };
  const press = (event: KeyboardEvent & { currentTarget: HTMLInputElement }): void => {
    if (isFindKey(event)) close();
    else if (event.key === "Enter" && !event.isComposing) setTyped({ text: event.currentTarget.value, isEntered: true });
    else return;
    event.preventDefault();
  };
  return (
    <div class="find">
      <input ref={setInput} aria-label="Search" placeholder="Search monitors, labels, settings and the manual" autocomplete="off" autocapitalize="off" spellcheck={false} enterkeyhint="go"
        onKeyDown={press} onInput={(event) => setTyped({ text: event.currentTarget.value, isEntered: false })} />
      {input && <Results input={input} text={text.trim()} isSubmitted={isEntered} onNavigate={open} />}
    </div>
  );
}
