// A row in the SLO list, with the error budget and burn rates.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { mayEdit } from "../api/me";
import type { Objective, ObjectiveState } from "../api/types";
import { Action } from "../parts/form";
import { Badge } from "../parts/glyph";
import { href } from "../routes";
import { duration, milliseconds, percent, plural, span } from "../time";
import { budgetBadge, describeBudget, formatExactPercent } from "./budget";
import { BudgetCurve } from "./budget-curve";
import { ObjectiveForm } from "./objective-form";
import { describeSelection } from "../parts/monitor-selection";
import { recreatedBy } from "../words";

function describeTarget({
  target,
  latency,
  window,
  time_zone,
  count_maintenance,
  alerts,
}: Objective): string {
  const period =
    window === "month" ? `each month (${time_zone ?? "UTC"})` : `over ${duration(window)}`;
  const indicator = latency ? `within ${duration(latency)}` : "uptime";

  const clauses = [`${target}% ${indicator} ${period}`];
  if (count_maintenance) clauses.push("including maintenance");
  if (!alerts) clauses.push("no alerts");
  return clauses.join(", ");
}

function missingDataWarning({ state }: Objective): string {
  if (!state) {
    return "Calculating the error budget. If this takes more than a few seconds, check that the scheduler is running.";
  }
  if (state.monitors === 0) return "This SLO does not match any monitors.";

  return state.monitors_without_data > 0
    ? `No data from ${state.monitors_without_data} of ${plural(state.monitors, "monitor")}.`
    : "";
}

function BudgetStats({ state }: { state: ObjectiveState }): JSX.Element {
  const { status, left, achieved, measured, unknown_seconds } = state.budget;
  const burnRates = Object.entries(state.burn_rates).sort(
    ([a], [b]) => milliseconds(a) - milliseconds(b),
  );

  return (
    <div class="budget-figures">
      <dl class="budget">
        <div>
          <dt>Error budget left</dt>
          <dd>
            <b class={status}>{status === "missed" ? "None" : percent(left)}</b>
            <svg class="budget-bar" aria-hidden="true">
              <rect class={status} width={`${Math.max(0, left ?? 0) * 100}%`} height="100%" />
            </svg>
          </dd>
        </div>
        <div>
          <dt>Achieved</dt>
          <dd>
            <b>{formatExactPercent(achieved)}</b>{" "}
            {measured !== achieved && <small>measured {formatExactPercent(measured)}</small>}
            {unknown_seconds >= 1 && <small>{span(unknown_seconds * 1000)} without data</small>}
          </dd>
        </div>
        <div class="burn">
          <dt>Burn rate</dt>
          {burnRates.map(([window, rate]) => (
            <dd key={window}>
              <b>{rate?.toFixed(rate < 100 ? 1 : 0) ?? "–"}</b> <small>{duration(window)}</small>
            </dd>
          ))}
        </div>
      </dl>
      <BudgetCurve state={state} />
    </div>
  );
}

interface ObjectiveRowProps {
  objective: Objective;
  reload: () => void;
}

export function ObjectiveRow({ objective, reload }: ObjectiveRowProps): JSX.Element {
  const [isEditing, setEditing] = useState(false);
  const { id, name, title, state } = objective;
  const [badgeState, badgeLabel] = budgetBadge(objective);

  const remove = async (): Promise<void> => {
    await api.DELETE("/objectives/{id}", byId(id));
    reload();
  };

  return (
    <li id={id} class="channel objective">
      <div class="grow">
        <span class="resource-name">
          <b>{title ?? name}</b> {title && <small>{name}</small>}{" "}
          <Badge state={badgeState}>{badgeLabel}</Badge>
        </span>
        <small class="message">
          {describeTarget(objective)}: {describeSelection(objective)}
        </small>
      </div>
      {mayEdit(objective.labels.team) && (
        <span class="inline">
          <button
            type="button"
            class="button small"
            aria-expanded={isEditing}
            onClick={() => setEditing(!isEditing)}
          >
            Edit
          </button>
          <Action
            class="button small"
            sure={`Delete the SLO ${name}? It will also be removed from reports for past months, and any open incident is resolved.${recreatedBy(objective.source)}`}
            act={remove}
          >
            Delete
          </Action>
        </span>
      )}
      {state && <BudgetStats state={state} />}
      <p class="budget-text">
        {describeBudget(objective)}{" "}
        <span class="hint caution">{missingDataWarning(objective)}</span>{" "}
        {state?.incident && <a href={href(`/incidents/${state.incident}`)}>View incident</a>}
      </p>
      {isEditing && (
        <ObjectiveForm
          existing={objective}
          close={() => {
            setEditing(false);
            reload();
          }}
        />
      )}
    </li>
  );
}
