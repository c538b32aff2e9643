// What an import would change, and the choice of what to store.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow } from "../api/board";
import { answer, api } from "../api/client";
import { useRead } from "../api/load";
import { defaultTeam } from "../api/me";
import type { Came, CameOf, ImportResult } from "../api/types";
import { go } from "../routes";
import { assignTeam } from "../auth/teams";
import { plural } from "../time";
import { Form } from "../parts/form";
import { ImportReport } from "./report";
import { CheckField } from "../parts/inputs";
import { Card, Nothing } from "../parts/page";
import { did } from "../parts/undo";

const MAX_REFUSALS_SHOWN = 5;

const rules = ({ errors }: CameOf): string =>
  errors.map(({ field, rule }) => `${field} ${rule}`.trim()).join("; ");

function Effect({ item }: { item: CameOf }): JSX.Element {
  if (item.action === "refused") return <span class="grow rule">{rules(item)}</span>;
  if (item.action === "created") return <small class="grow">new</small>;
  return (
    <span class="grow hint caution">
      Already exists. Select to overwrite:{" "}
      {Object.keys(item.changes).join(", ").replace("applied_by", "source")}
    </span>
  );
}

export function ImportPreview({
  source,
  result,
}: {
  source: string;
  result: ImportResult;
}): JSX.Element {
  const apply = (resources: ImportResult["resources"], dry_run: boolean): Promise<Came> =>
    answer(
      api.POST("/apply", {
        body: {
          source,
          resources: resources.map((resource) => assignTeam(resource, defaultTeam())),
          dry_run,
          take_over: false,
        },
      }),
    );
  const { data: plan, error } = useRead(source, () => apply(result.resources, true));
  const [choices, setChoices] = useState(new Map<CameOf, boolean>());
  if (!plan)
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  const isChosen = (item: CameOf): boolean => choices.get(item) ?? item.action === "created";
  const chosen = new Set(plan.items.filter(isChosen).map(({ index }) => index));
  const send = async (): Promise<void> => {
    const { applied, items } = await apply(
      result.resources.filter((_, index) => chosen.has(index)),
      false,
    );
    const refusals = items
      .filter(({ action }) => action === "refused")
      .slice(0, MAX_REFUSALS_SHOWN);
    if (!applied)
      throw new Error(
        `Nothing was imported. ${refusals.map((item) => `${item.name}: ${rules(item)}.`).join(" ")}`,
      );
    did(`${plural(items.length, "resource")} imported.`);
    askNow();
    go("/");
  };
  const isPaused = ({ index }: CameOf): boolean =>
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
                  <CheckField
                    label={item.name}
                    value={isChosen(item)}
                    change={(isOn) => setChoices(new Map(choices).set(item, isOn))}
                  />
                )}{" "}
                <small>
                  {item.kind}
                  {isPaused(item) && <b>, paused</b>}
                </small>
              </span>
              <Effect item={item} />
            </li>
          ))}
        </ul>
        {chosen.size > 0 ? (
          <Form send={send} submit={`Import ${plural(chosen.size, "resource")}`} shown={[]}>
            {() => null}
          </Form>
        ) : (
          <Nothing loaded>Nothing to import.</Nothing>
        )}
      </Card>
    </>
  );
}
