// Previews an import and lets the user select which resources to save.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow } from "../api/board";
import { answer, api } from "../api/client";
import { useRead } from "../api/load";
import { defaultTeam } from "../api/me";
import type { Came as ApplyResult, CameOf as AppliedResource, ImportResult } from "../api/types";
import { go } from "../routes";
import { assignTeam } from "../auth/teams";
import { plural } from "../time";
import { Form } from "../parts/form";
import { ImportReport } from "./report";
import { CheckboxField } from "../parts/inputs";
import { Card, Nothing } from "../parts/page";
import { did } from "../parts/undo";

const MAX_ERRORS_SHOWN = 5;

const formatErrors = ({ errors }: AppliedResource): string =>
  errors.map(({ field, rule }) => `${field} ${rule}`.trim()).join("; ");

function PlannedAction({ item }: { item: AppliedResource }): JSX.Element {
  if (item.action === "refused") return <span class="grow rule">{formatErrors(item)}</span>;
  if (item.action === "created") return <small class="grow">new</small>;

  return (
    <span class="grow hint caution">
      Already exists. Select to overwrite:{" "}
      {Object.keys(item.changes).join(", ").replace("applied_by", "source")}
    </span>
  );
}

interface ImportPreviewProps {
  source: string;
  result: ImportResult;
}

export function ImportPreview({ source, result }: ImportPreviewProps): JSX.Element {
  const apply = (resources: ImportResult["resources"], dry_run: boolean): Promise<ApplyResult> =>
    answer(
      api.POST("/apply", {
        params: { query: { managed: false } },
        body: {
          source,
          resources: resources.map((resource) => assignTeam(resource, defaultTeam())),
          dry_run,
          // The preview lists rejected resources beside the valid ones.
          strict: false,
          take_over: false,
        },
      }),
    );

  const { data: plan, error } = useRead(source, () => apply(result.resources, true));
  const [selectionOverrides, setSelectionOverrides] = useState(new Map<AppliedResource, boolean>());
  if (!plan) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }

  const isSelected = (item: AppliedResource): boolean =>
    selectionOverrides.get(item) ?? item.action === "created";

  const selectedIndexes = new Set(plan.items.filter(isSelected).map(({ index }) => index));

  const handleSubmit = async (): Promise<void> => {
    const { applied, items } = await apply(
      result.resources.filter((_, index) => selectedIndexes.has(index)),
      false,
    );
    const rejectedItems = items
      .filter(({ action }) => action === "refused")
      .slice(0, MAX_ERRORS_SHOWN);
    if (!applied) {
      throw new Error(
        `Nothing was imported. ${rejectedItems.map((item) => `${item.name}: ${formatErrors(item)}.`).join(" ")}`,
      );
    }

    did(`${plural(items.length, "resource")} imported.`);
    askNow();
    go("/");
  };

  const isPaused = ({ index }: AppliedResource): boolean =>
    typeof index === "number" && result.resources[index]?.enabled === false;

  return (
    <>
      <ImportReport report={result.report} />
      <Card
        title="Resources to import"
        aside={plan.unchanged > 0 && <small>{plan.unchanged} already imported and unchanged</small>}
      >
        {plan.truncated && (
          <p class="refusal">
            The preview stopped after too many errors. Only the resources listed here can be
            imported.
          </p>
        )}
        <ul class="lines imported">
          {plan.items.map((item) => (
            <li key={item.index} class="channel">
              <span class="grow">
                {item.action === "refused" ? (
                  item.name
                ) : (
                  <CheckboxField
                    label={item.name}
                    value={isSelected(item)}
                    change={(isChecked) =>
                      setSelectionOverrides(new Map(selectionOverrides).set(item, isChecked))
                    }
                  />
                )}{" "}
                <small>
                  {item.kind}
                  {isPaused(item) && <b>, paused</b>}
                </small>
              </span>
              <PlannedAction item={item} />
            </li>
          ))}
        </ul>
        {selectedIndexes.size > 0 ? (
          <Form
            send={handleSubmit}
            submit={`Import ${plural(selectedIndexes.size, "resource")}`}
            shown={[]}
          >
            {() => null}
          </Form>
        ) : (
          <Nothing loaded>Nothing to import.</Nothing>
        )}
      </Card>
    </>
  );
}
