// The form for editing or deleting a region.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { hasRole } from "../api/me";
import type { Region, RegionPatch } from "../api/types";
import { Action, Form } from "../parts/form";
import { CheckboxField, TextField } from "../parts/inputs";
import { TeamField } from "../parts/team-fields";
import { did } from "../parts/undo";

interface RegionFormProps {
  region: Region;
  reload: () => void;
}

export function RegionForm({ region, reload }: RegionFormProps): JSX.Element | null {
  const [changes, setChanges] = useState<RegionPatch>({});
  if (!hasRole("admin")) return null;

  const handleSubmit = async (): Promise<void> => {
    await api.PATCH("/regions/{id}", { ...byId(region.id), body: changes });
    did("Region saved.");
    setChanges({});
    reload();
  };

  const deleteRegion = async (): Promise<void> => {
    await api.DELETE("/regions/{id}", byId(region.id));
    reload();
  };

  return (
    <details>
      <summary>Edit {region.name}</summary>
      <div class="sunken">
        <Form send={handleSubmit} submit="Save" shown={["name"]}>
          {(problems) => (
            <>
              <TextField
                label="Name"
                name="name"
                problems={problems}
                hint="If you rename the region, update any config files that use it."
                value={changes.name ?? region.name}
                change={(name) => setChanges({ ...changes, name })}
              />
              <CheckboxField
                label="Private region (only runs monitors that select it)"
                value={changes.private ?? region.private ?? false}
                change={(isChecked) => setChanges({ ...changes, private: isChecked })}
              />
              {(changes.private ?? region.private) && (
                <TeamField
                  isShareable
                  value={changes.team ?? region.team}
                  change={(team) => setChanges({ ...changes, team })}
                />
              )}
            </>
          )}
        </Form>
        <p class="hint">
          Before you delete a region, revoke its agents and remove it from all monitors. Its check
          results are kept.
        </p>
        <Action
          sure={`Delete the region ${region.name}? Its check results are kept, and creating a region with the same name restores it.`}
          act={deleteRegion}
        >
          Delete region
        </Action>
      </div>
    </details>
  );
}
