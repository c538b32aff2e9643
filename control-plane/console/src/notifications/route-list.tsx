// The routes: which incidents go to which channels.
import { Split } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useAll } from "../api/load";
import { mayCreate, mayEdit } from "../api/me";
import type { Route, RouteHours, RouteMatch } from "../api/types";
import { labelTexts } from "../parts/picker-input";
import { useAdding } from "../parts/use-add-form";
import { Action } from "../parts/form";
import { Card, Nothing } from "../parts/page";
import { Matches } from "../parts/resource-pickers";
import { DAYS, RouteForm, SCOPES, SUBJECTS } from "./route-form";
import { RouteTester, stepText } from "./route-tester";

function matchText({ labels = {}, severity = [], scope = [], subject = [] }: RouteMatch): string {
  const either = (lead: string, words: string[]): string =>
    words.length > 0 ? `${lead} ${words.join(" or ")}` : "";
  const about =
    subject.length > 0
      ? either(
          "Incident type:",
          subject.map((word) => SUBJECTS[word] ?? word),
        )
      : "Monitor incidents";
  return [
    about,
    labelTexts(labels).join(", "),
    either("severity", severity),
    either(
      "failing in",
      scope.map((word) => SCOPES[word]),
    ),
  ]
    .filter(Boolean)
    .join(" · ");
}

const hoursText = ({ on = [], from, until, time_zone }: RouteHours): string =>
  `${on.map((day) => DAYS[day]).join(", ") || "Every day"}, ${from} to ${until} (${time_zone})`;

function RouteLine({ route, reload }: { route: Route; reload: () => void }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const remove = async (): Promise<void> => {
    await api.DELETE("/routes/{id}", byId(route.id));
    reload();
  };
  const { labels = {}, subject = [] } = route.match;
  const isForMonitors = subject.length === 0 || subject.includes("monitor");
  const details = [...(route.escalate ?? []).map(stepText), ...(route.hours ?? []).map(hoursText)];
  return (
    <li id={route.id} class="channel resource">
      <span class="emblem">
        <Split aria-hidden="true" />
      </span>
      <div class="grow">
        <b>{route.name}</b> <small class="message">{matchText(route.match)}</small>
        {isForMonitors && !isOpen && Object.keys(labels).length > 0 && <Matches labels={labels} />}
      </div>
      <span class="grow">
        Notifies <b>{route.channels.join(", ")}</b>{" "}
        {details.map((text) => (
          <small key={text} class="message">
            {text}
          </small>
        ))}
      </span>
      <span class="inline">
        {mayEdit(route.match.labels?.team) && (
          <button
            type="button"
            class="button small"
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            Edit
          </button>
        )}
        <Action
          needs="editor"
          team={route.match.labels?.team}
          class="button small"
          sure={`Delete the route ${route.name}? Channels that have already been alerted will still receive recovery notifications.`}
          act={remove}
        >
          Delete
        </Action>
      </span>
      {isOpen && (
        <RouteForm
          route={route}
          close={() => {
            setOpen(false);
            reload();
          }}
        />
      )}
    </li>
  );
}

export function Routes(): JSX.Element {
  const { data, error, reload } = useAll("/routes", 10);
  const [isAdding, setAdding] = useAdding("route");
  const add = mayCreate() && !isAdding && (
    <button type="button" class="button" onClick={() => setAdding(true)}>
      Add a route
    </button>
  );
  return (
    <Card id="routes" title="Routes" aside={add}>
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
            <RouteLine key={route.id} route={route} reload={reload} />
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
