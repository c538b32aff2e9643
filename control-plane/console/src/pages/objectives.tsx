// SLOs, ordered by the budget that is left.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useAll } from "../api/load";
import { mayCreate } from "../api/me";
import { Card, Nothing, Page } from "../parts/page";
import { byBudget } from "../slos/budget";
import { ObjectiveForm } from "../slos/objective-form";
import { ObjectiveLine } from "../slos/objective-row";
import { selectionText } from "../parts/monitor-selection";
import { narrow, query } from "../routes";

const RELOAD_SECONDS = 15;
/** While an objective waits for its budget. */
const WAITING_SECONDS = 2;
const MAX_SHOWN = 100;

export function Objectives(): JSX.Element {
  const [seconds, setSeconds] = useState(RELOAD_SECONDS);
  const { data, error, reload } = useAll("/objectives", seconds);
  useEffect(
    () => setSeconds(data?.some(({ state }) => !state) ? WAITING_SECONDS : RELOAD_SECONDS),
    [data],
  );
  const [isAdding, setAdding] = useState(false);
  const text = query.value.get("text") ?? "";
  const words = text.toLowerCase().split(/\s+/);
  const found =
    data
      ?.filter((one) =>
        words.every((word) =>
          `${one.name} ${one.title ?? ""} ${selectionText(one)}`.toLowerCase().includes(word),
        ),
      )
      .sort(byBudget) ?? [];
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
        {(error || found.length === 0) && (
          <Nothing error={error} loaded={data !== undefined}>
            {text
              ? "No SLOs match this filter."
              : "No SLOs yet. A service level objective (SLO) sets an uptime or response time target for your monitors."}
          </Nothing>
        )}
        <ul class={error ? "lines outdated" : "lines"}>
          {found.slice(0, MAX_SHOWN).map((one) => (
            <ObjectiveLine key={one.id} objective={one} reload={reload} />
          ))}
        </ul>
        {found.length > MAX_SHOWN && (
          <p class="hint">
            {found.length - MAX_SHOWN} more not shown. Use the filter to find an SLO.
          </p>
        )}
      </Card>
      {found.length > 0 && (
        <p class="hint">
          The error budget is the downtime that the target allows. A burn rate of 1 uses the whole
          budget by the end of the SLO window. The dashed line marks an exhausted budget.
        </p>
      )}
    </Page>
  );
}
