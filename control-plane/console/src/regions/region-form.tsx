// Renames a region, makes it private, or retires it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { may } from "../api/me";
import type { Region, RegionPatch } from "../api/types";
import { Action, Form } from "../parts/form";
import { CheckField, TextField } from "../parts/inputs";
import { TeamField } from "../parts/team-fields";
import { did } from "../parts/undo";

export function RegionForm({
  region,
  reload,
}: {
  region: Region;
  reload: () => void;
}): JSX.Element | null {
  const [body, setBody] = useState<RegionPatch>({});
  if (!may("admin")) return null;
  const send = async (): Promise<void> => {
    await api.PATCH("/regions/{id}", { ...byId(region.id), body });
    did("Region saved.");
    setBody({});
    reload();
  };
  const retire = async (): Promise<void> => {
    await api.DELETE("/regions/{id}", byId(region.id));
    reload();
  };
  return (
    <details>
      <summary>Edit {region.name}</summary>
      <div class="sunken">
        <Form send={send} submit="Save" shown={["name"]}>
          {(problems) => (
            <>
              <TextField
                label="Name"
                name="name"
                problems={problems}
                hint="If you rename the region, update any config files that use it."
                value={body.name ?? region.name}
                change={(name) => setBody({ ...body, name })}
              />
              <CheckField
                label="Private region (only runs monitors that select it)"
                value={body.private ?? region.private ?? false}
                change={(isOn) => setBody({ ...body, private: isOn })}
              />
              {(body.private ?? region.private) && (
                <TeamField
                  isShareable
                  value={body.team ?? region.team}
                  change={(team) => setBody({ ...body, team })}
                />
              )}
            </>
          )}
        </Form>
        <p class="hint">
          Before you delete a region, revoke its agents and remove it from all monitors. Its check
          results are kept.
        </p>
        <Action sure={`Delete the region ${region.name}?`} act={retire}>
          Delete region
        </Action>
      </div>
    </details>
  );
}
