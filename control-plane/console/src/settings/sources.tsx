// Lists and renames configuration sources. A source is a named set of resources that is managed by
// `hyperverge apply` or by an import.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api } from "../api/client";
import { useAll } from "../api/load";
import type { Source } from "../api/types";
import { plural } from "../time";
import { Form } from "../parts/form";
import { TextField } from "../parts/inputs";
import { Card, Nothing } from "../parts/page";

export const ManagedAsCodeNotice = ({ source }: { source?: string | null }): JSX.Element | null =>
  source ? (
    <p class="hint caution">
      Managed as code ({source}). The next apply will overwrite edits made here.
    </p>
  ) : null;

function SourceRow({ source, reload }: { source: Source; reload: () => void }): JSX.Element {
  const [newName, setNewName] = useState<string | null>(null);

  const handleSubmit = async (): Promise<void> => {
    await api.POST("/sources/rename", { body: { from: source.name, to: newName ?? "" } });
    setNewName(null);
    reload();
  };

  return (
    <li class="channel">
      <span class="grow">
        <b>{source.name}</b> <small>{plural(source.resources, "resource")}</small>
      </span>
      {newName === null ? (
        <button type="button" class="button small" onClick={() => setNewName(source.name)}>
          Rename
        </button>
      ) : (
        <div class="sunken whole">
          <Form send={handleSubmit} submit="Rename" cancel={() => setNewName(null)} shown={["to"]}>
            {(problems) => (
              <TextField
                label="New name"
                name="to"
                problems={problems}
                hint="Use the new source name the next time you run hyperverge apply."
                value={newName}
                change={setNewName}
              />
            )}
          </Form>
        </div>
      )}
    </li>
  );
}

export function SourceList(): JSX.Element {
  const { data, error, reload } = useAll("/sources");
  return (
    <Card title="Configuration sources">
      {data?.length ? (
        <ul class="lines">
          {data.map((source) => (
            <SourceRow key={source.name} source={source} reload={reload} />
          ))}
        </ul>
      ) : (
        <Nothing error={error} loaded={data !== undefined}>
          No resources have been imported or are managed as code.
        </Nothing>
      )}
    </Card>
  );
}
