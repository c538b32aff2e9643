// Fills in the monitor form from a curl command. The control plane parses the command.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { Action, Field } from "../parts/form";
import type { MonitorDraft } from "./field";

interface CurlImportProps {
  spec: MonitorDraft;
  change: (changes: Partial<MonitorDraft>) => void;
}

export function CurlImport({ spec, change }: CurlImportProps): JSX.Element {
  const [command, setCommand] = useState("");
  const [skippedOptions, setSkippedOptions] = useState<string[] | null>(null);

  const importCommand = async (): Promise<void> => {
    setSkippedOptions(null);
    const { monitor, left_out } = await answer(api.POST("/imports/curl", { body: { command } }));

    // Replace only the request settings, and keep the labels, regions and channels.
    const { target, http, network, timeout, enabled } = monitor as MonitorDraft;
    change({
      name: spec.name || monitor.name,
      target,
      http,
      network,
      timeout: timeout ?? spec.timeout,
      enabled,
    });
    setSkippedOptions(left_out);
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
      <Action act={importCommand} disabled={command.trim() === ""}>
        Import command
      </Action>
      {skippedOptions && (
        <div class="hint" role="status">
          <p>Command imported. Review the settings below.</p>
          {skippedOptions.map((option) => (
            <p key={option}>Not imported: {option}</p>
          ))}
        </div>
      )}
    </details>
  );
}
