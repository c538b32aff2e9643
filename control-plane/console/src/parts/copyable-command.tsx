// Text to paste into a shell or a file, with a button that copies it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { copy } from "../clipboard";
import { Action } from "./form";

export function Command({ text }: { text: string }): JSX.Element {
  const [copied, setCopied] = useState("");
  const take = async (): Promise<void> => {
    await copy(text);
    setCopied(text);
  };
  return (
    <div class="command">
      <pre>{text}</pre>
      <Action class="button small" act={take}>
        {copied === text ? "Copied" : "Copy"}
      </Action>
    </div>
  );
}
