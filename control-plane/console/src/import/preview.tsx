// Previews an import and lets the user select which resources to save.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow } from "../api/board";
import { answer, api } from "../api/client";
import { useRead } from "../api/load";
import { defaultTeam } from "../api/me";
import type { CameOf as AppliedResource, Came as ApplyResult, ImportResult } from "../api/types";
import { assignTeam } from "../auth/teams";
import { Form } from "../parts/form";
import { CheckboxField } from "../parts/inputs";
import { Card, Nothing } from "../parts/page";
import { did } from "../parts/undo";
import { plural } from "../time";
import { ImportReport } from "./report";

const MAX_ERRORS_SHOWN = 5;

const formatErrors = ({ errors }: AppliedResource): string =>
  errors.map(({ field, rule }) => `${field} ${rule}`.trim()).join("; ");

/** Identifies a planned action, including the stored values that it would overwrite. */
function actionKey({ index, action, changes }: AppliedResource): string {
  const overwritten = Object.entries(changes).map(([field, change]) => [
    field,
    Array.isArray(change) ? change[0] : change,
  ]);
  return JSON.stringify([index, action, action === "changed" && overwritten]);
}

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
  onImported: () => void;
}

export function ImportPreview({ source, result, onImported }: ImportPreviewProps): JSX.Element {
  const apply = (
    resources: ImportResult["resources"],
    options: { dry_run: boolean; adopt?: boolean },
  ): Promise<ApplyResult> =>
    answer(
      api.POST("/apply", {
        params: { query: { managed: false } },
        body: {
          source,
          resources: resources.map((resource) => assignTeam(resource, defaultTeam())),
          ...options,
          // The preview lists rejected resources beside the valid ones.
          strict: false,
          take_over: false,
        },
      }),
    );

  const dryRun = (): Promise<ApplyResult> => apply(result.resources, { dry_run: true });
  const { data: firstPlan, error } = useRead(source, dryRun);
  const [revisedPlan, setRevisedPlan] = useState<ApplyResult>();
  const [selectionOverrides, setSelectionOverrides] = useState(new Map<string, boolean>());
  const plan = revisedPlan ?? firstPlan;
  if (!plan) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }

  const isSelected = (item: AppliedResource): boolean =>
    selectionOverrides.get(actionKey(item)) ?? item.action === "created";

  const selectedItems = plan.items.filter(isSelected);
  const selectedIndexes = new Set(selectedItems.map(({ index }) => index));

  const handleSubmit = async (): Promise<void> => {
    const currentPlan = await dryRun();
    const currentActions = new Set(currentPlan.items.map(actionKey));
    if (!selectedItems.every((item) => currentActions.has(actionKey(item)))) {
      setRevisedPlan(currentPlan);
      return;
    }

    const { applied, items } = await apply(
      result.resources.filter((_, index) => selectedIndexes.has(index)),
      { dry_run: false, adopt: selectedItems.some(({ action }) => action === "changed") },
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
    onImported();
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
        {revisedPlan && (
          <p class="refusal" role="alert">
            Nothing was imported, because some of these resources were created or edited after the
            preview. Review the updated list, then import again.
          </p>
        )}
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
                      setSelectionOverrides(
                        new Map(selectionOverrides).set(actionKey(item), isChecked),
                      )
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
