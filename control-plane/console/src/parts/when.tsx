// Chooses a time, and goes to its page.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { fromInputValue, toInputValue } from "../charts/range-picker";
import { go } from "../routes";

export function When({ at, choose }: { at?: number; choose: (at: number) => string }): JSX.Element {
  const [text, setText] = useState(at === undefined || Number.isNaN(at) ? "" : toInputValue(at));
  const time = fromInputValue(text);
  return (
    <form class="inline" onSubmit={(event) => { event.preventDefault(); go(choose(time)); }}>
      <input type="datetime-local" step={1} aria-label="Time" value={text} onInput={(event) => setText(event.currentTarget.value)} />
      <button class="button" disabled={Number.isNaN(time)}>Explain</button>
    </form>
  );
}
