// Lists the routes that determine which channels receive each alert.
import { Split } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useAll } from "../api/load";
import { mayCreate, mayEdit } from "../api/me";
import type { Route, RouteHours, RouteMatch } from "../api/types";
import { formatConditions } from "../parts/selector";
import { useAddForm } from "../parts/use-add-form";
import { Action } from "../parts/form";
import { Card, Nothing } from "../parts/page";
import { MatchingMonitors } from "../parts/resource-pickers";
import { OverrideForm, OverrideList, describeOnCall } from "./on-call";
import { DAY_LABELS, RouteForm, SCOPE_LABELS, SUBJECT_LABELS } from "./route-form";
import { RouteTester, describeEscalationStep } from "./route-tester";
import { recreatedBy } from "../words";

function describeMatch({
  labels,
  selector,
  severity = [],
  scope = [],
  subject = [],
}: RouteMatch): string {
  const joinWithOr = (prefix: string, values: string[]): string =>
    values.length > 0 ? `${prefix} ${values.join(" or ")}` : "";

  const subjectText =
    subject.length > 0
      ? joinWithOr(
          "Incident type:",
          subject.map((value) => SUBJECT_LABELS[value] ?? value),
        )
      : "Monitor incidents";

  return [
    subjectText,
    formatConditions({ labels, selector }).join(", "),
    joinWithOr("severity", severity),
    joinWithOr(
      "failing in",
      scope.map((value) => SCOPE_LABELS[value]),
    ),
  ]
    .filter(Boolean)
    .join(" · ");
}

const describeHours = ({ on = [], from, until, time_zone }: RouteHours): string =>
  `${on.map((day) => DAY_LABELS[day]).join(", ") || "Every day"}, ${from} to ${until} (${time_zone})`;

function RouteRow({ route, reload }: { route: Route; reload: () => void }): JSX.Element {
  const [isEditing, setEditing] = useState(false);
  const [isOverriding, setOverriding] = useState(false);
  const { rotation, on_call: onCall } = route;

  const remove = async (): Promise<void> => {
    await api.DELETE("/routes/{id}", byId(route.id));
    reload();
  };

  const { labels = {}, selector, subject = [] } = route.match;
  const isForMonitors = subject.length === 0 || subject.includes("monitor");
  const details = [
    ...(rotation?.escalate_after && onCall?.escalates_to
      ? [
          describeEscalationStep({
            after: rotation.escalate_after,
            channels: [onCall.escalates_to],
          }),
        ]
      : []),
    ...(route.escalate ?? []).map(describeEscalationStep),
    ...(route.hours ?? []).map(describeHours),
  ];

  return (
    <li id={route.id} class="channel resource">
      <span class="emblem">
        <Split aria-hidden="true" />
      </span>
      <div class="grow">
        <b>{route.name}</b> <small class="message">{describeMatch(route.match)}</small>
        {isForMonitors && !isEditing && Object.keys(labels).length > 0 && (
          <MatchingMonitors labels={labels} selector={selector} />
        )}
      </div>
      <span class="grow">
        Notifies <b>{route.channels.join(", ")}</b>{" "}
        {onCall && <b class="message">{describeOnCall(onCall)}</b>}
        {details.map((text) => (
          <small key={text} class="message">
            {text}
          </small>
        ))}
        {rotation && <OverrideList route={route} rotation={rotation} reload={reload} />}
      </span>
      <span class="inline">
        {rotation && mayEdit(route.match.labels?.team) && (
          <button
            type="button"
            class="button small"
            aria-expanded={isOverriding}
            onClick={() => setOverriding(!isOverriding)}
          >
            Override
          </button>
        )}
        {mayEdit(route.match.labels?.team) && (
          <button
            type="button"
            class="button small"
            aria-expanded={isEditing}
            onClick={() => setEditing(!isEditing)}
          >
            Edit
          </button>
        )}
        <Action
          needs="editor"
          team={route.match.labels?.team}
          class="button small"
          sure={`Delete the route ${route.name}? Monitors that have no other route or channel will notify the default channels, if there are any.${rotation ? " Its on-call rotation and overrides are deleted too." : ""} Channels that have already been alerted will still receive recovery notifications.${recreatedBy(route.source)}`}
          act={remove}
        >
          Delete
        </Action>
      </span>
      {isOverriding && (
        <OverrideForm
          route={route}
          close={() => {
            setOverriding(false);
            reload();
          }}
        />
      )}
      {isEditing && (
        <RouteForm
          route={route}
          close={() => {
            setEditing(false);
            reload();
          }}
        />
      )}
    </li>
  );
}

export function RouteList(): JSX.Element {
  const { data, error, reload } = useAll("/routes", 10);
  const [isAdding, setAdding] = useAddForm("route");

  const addButton = mayCreate() && !isAdding && (
    <button type="button" class="button" onClick={() => setAdding(true)}>
      Add a route
    </button>
  );

  return (
    <Card id="routes" title="Routes" aside={addButton}>
      {isAdding && (
        <RouteForm
          close={() => {
            setAdding(false);
            reload();
          }}
        />
      )}
      {data?.length ? (
        <ul class="lines">
          {data.map((route) => (
            <RouteRow key={route.id} route={route} reload={reload} />
          ))}
        </ul>
      ) : (
        <Nothing error={error} loaded={data !== undefined}>
          No routes yet. Alerts go to each monitor's own channels, or to the default channels.
        </Nothing>
      )}
      <RouteTester routes={data} />
    </Card>
  );
}
