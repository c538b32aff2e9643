// A command or configuration snippet with a copy button.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { copyToClipboard } from "../clipboard";
import { Action } from "./form";

export function CopyableCommand({ text }: { text: string }): JSX.Element {
  const [copiedText, setCopiedText] = useState("");

  const handleCopy = async (): Promise<void> => {
    await copyToClipboard(text);
    setCopiedText(text);
  };

  return (
    <div class="command">
      <pre>{text}</pre>
      <Action class="button small" act={handleCopy}>
        {copiedText === text ? "Copied" : "Copy"}
      </Action>
    </div>
  );
}
