// Renames a region, makes it private, or retires it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { may } from "../api/me";
import type { Region, RegionPatch } from "../api/types";
import { Action, Form } from "./form";
import { CheckField, TextField } from "./inputs";
import { did } from "./undo";

export function RegionForm({ region, reload }: { region: Region; reload: () => void }): JSX.Element | null {
  const [body, setBody] = useState<RegionPatch>({});
  if (!may("admin")) return null;
  const send = async (): Promise<void> => {
    await api.PATCH("/regions/{id}", { ...byId(region.id), body });
    did("The region is saved.");
    setBody({});
    reload();
  };
  const retire = async (): Promise<void> => {
    await api.DELETE("/regions/{id}", byId(region.id));
    reload();
  };
  return (
    <details>
      <summary>Change {region.name}</summary>
      <div class="sunken">
        <Form send={send} submit="Save" shown={["name"]}>
          {(problems) => (
            <>
              <TextField label="Name" name="name" problems={problems} hint="After a rename, also change your files of monitors." value={body.name ?? region.name} change={(name) => setBody({ ...body, name })} />
              <CheckField label="Private: it checks only monitors that choose it" value={body.private ?? region.private ?? false} change={(isOn) => setBody({ ...body, private: isOn })} />
            </>
          )}
        </Form>
        <p class="hint">To retire a region, first revoke its agents and take it out of monitors. Its results stay.</p>
        <Action sure={`Retire ${region.name}?`} act={retire}>Retire</Action>
      </div>
    </details>
  );
}
