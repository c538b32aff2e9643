// Fills the form of a new monitor from a pasted curl command. The control plane reads the command.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { Action, Field } from "../parts/form";
import type { Spec } from "./field";

interface FromCurlProps {
  spec: Spec;
  change: (part: Partial<Spec>) => void;
}

export function FromCurl({ spec, change }: FromCurlProps): JSX.Element {
  const [command, setCommand] = useState("");
  const [leftOut, setLeftOut] = useState<string[] | null>(null);
  const fill = async (): Promise<void> => {
    setLeftOut(null);
    const { monitor, left_out } = await answer(api.POST("/imports/curl", { body: { command } }));
    // Only the request changes. Labels, regions and channels stay as they were typed.
    const { target, http, network, timeout, enabled } = monitor as Spec;
    change({
      name: spec.name || monitor.name,
      target,
      http,
      network,
      timeout: timeout ?? spec.timeout,
      enabled,
    });
    setLeftOut(left_out);
  };
  return (
    <details class="more">
      <summary>Import from a curl command</summary>
      <Field
        label="curl command"
        name="command"
        hint="In your browser's network panel, choose Copy as cURL."
      >
        <textarea
          rows={4}
          spellcheck={false}
          value={command}
          onInput={(event) => setCommand(event.currentTarget.value)}
        />
      </Field>
      <Action act={fill} disabled={command.trim() === ""}>
        Import command
      </Action>
      {leftOut && (
        <div class="hint" role="status">
          <p>Command imported. Review the settings below.</p>
          {leftOut.map((what) => (
            <p key={what}>Not imported: {what}</p>
          ))}
        </div>
      )}
    </details>
  );
}
