// The SLO list, sorted by remaining error budget.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useAll } from "../api/load";
import { mayCreate } from "../api/me";
import { Card, Nothing, Page } from "../parts/page";
import { isRowUnsaved } from "../parts/unsaved";
import { compareByBudget } from "../slos/budget";
import { ObjectiveForm } from "../slos/objective-form";
import { ObjectiveRow } from "../slos/objective-row";
import { describeSelection } from "../parts/monitor-selection";
import { narrow, query } from "../routes";

const REFRESH_SECONDS = 15;
/** Poll faster while an SLO's error budget is still being calculated. */
const PENDING_REFRESH_SECONDS = 2;
const MAX_SLOS_SHOWN = 100;

export function ObjectivesPage(): JSX.Element {
  const [refreshSeconds, setRefreshSeconds] = useState(REFRESH_SECONDS);
  const { data, error, reload } = useAll("/objectives", refreshSeconds);

  useEffect(
    () =>
      setRefreshSeconds(
        data?.some(({ state }) => !state) ? PENDING_REFRESH_SECONDS : REFRESH_SECONDS,
      ),
    [data],
  );

  const [isAdding, setAdding] = useState(false);

  const text = query.value.get("text") ?? "";
  const words = text.toLowerCase().split(/\s+/);
  const objectives =
    data
      ?.filter(
        (objective) =>
          isRowUnsaved(objective.id) ||
          words.every((word) =>
            `${objective.name} ${objective.title ?? ""} ${describeSelection(objective)}`
              .toLowerCase()
              .includes(word),
          ),
      )
      .sort(compareByBudget) ?? [];

  return (
    <Page
      title="SLOs"
      actions={
        mayCreate() &&
        !isAdding && (
          <button type="button" class="button main" onClick={() => setAdding(true)}>
            New SLO
          </button>
        )
      }
    >
      {isAdding && (
        <Card title="New SLO">
          <ObjectiveForm
            close={() => {
              setAdding(false);
              reload();
            }}
          />
        </Card>
      )}
      <div class="filter">
        <input
          id="filter"
          type="search"
          aria-label="Filter"
          placeholder="Name, monitor or label"
          value={text}
          onInput={(event) => narrow({ text: event.currentTarget.value })}
        />
      </div>
      <Card>
        {(error || objectives.length === 0) && (
          <Nothing error={error} loaded={data !== undefined}>
            {text
              ? "No SLOs match this filter."
              : "No SLOs yet. A service level objective (SLO) sets an uptime or response time target for your monitors."}
          </Nothing>
        )}
        <ul class={error ? "lines outdated" : "lines"}>
          {objectives.slice(0, MAX_SLOS_SHOWN).map((objective) => (
            <ObjectiveRow key={objective.id} objective={objective} reload={reload} />
          ))}
        </ul>
        {objectives.length > MAX_SLOS_SHOWN && (
          <p class="hint">
            {objectives.length - MAX_SLOS_SHOWN} more not shown. Use the filter to find an SLO.
          </p>
        )}
      </Card>
      {objectives.length > 0 && (
        <p class="hint">
          The error budget is the downtime that the target allows. A burn rate of 1 uses the whole
          budget by the end of the SLO window. The dashed line marks an exhausted budget.
        </p>
      )}
    </Page>
  );
}
