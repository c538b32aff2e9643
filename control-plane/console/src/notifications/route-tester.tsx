// Asks who would be notified of an incident. It sends nothing.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import {
  type EscalationStep,
  type Route,
  type RouteDependency,
  type RouteTest,
  type RouteTested,
  failingVerdictValues,
  scopeValues,
  severityValues,
  subjectKindValues,
} from "../api/types";
import { duration, full } from "../time";
import { Field, Form } from "../parts/form";
import { LOCAL_ZONE, SelectField } from "../parts/inputs";
import { LabelPicker, MonitorPicker } from "../parts/resource-pickers";
import { SCOPES, SUBJECTS } from "./route-form";

export const stepText = ({ after, channels }: EscalationStep): string =>
  `after ${duration(after)}: ${channels.join(", ")}`;

function dependencyText({ name, suppresses, is_down }: RouteDependency): string {
  if (!suppresses)
    return `The dependency ${name} has a lower severity or is silenced in another team, so it does not suppress this alert.`;
  return is_down
    ? `The dependency ${name} is down, and suppresses this alert.`
    : `The dependency ${name} suppresses this alert while it is down.`;
}

function Recipients({
  tested: { told, channels, why, hold, dependencies, routes },
}: {
  tested: RouteTested;
}): JSX.Element {
  return (
    <div role="status">
      <p>
        <b>
          {channels.length > 0
            ? `Would notify ${channels.join(", ")}${told === "defaults" ? " (default)" : ""}.`
            : `No alert would be sent${why ? `: ${why}` : "."}`}
        </b>
      </p>
      {channels.length > 0 && why && <p class="hint caution">Note: {why}.</p>}
      {hold && (
        <p class="hint caution">
          The {hold.kind} "{hold.name}" suppresses this alert until {full(hold.until)}.
        </p>
      )}
      {dependencies?.map((dependency) => (
        <p
          key={dependency.name}
          class={dependency.suppresses && dependency.is_down ? "hint caution" : "hint"}
        >
          {dependencyText(dependency)}
        </p>
      ))}
      {routes.map((route) => (
        <p key={route.name}>
          <b>{route.name}</b>{" "}
          {route.matches
            ? `matches: ${[route.channels.join(", "), ...(route.escalate ?? []).map(stepText)].join("; ")}`
            : `does not match: ${route.reasons.join("; ")}`}
        </p>
      ))}
    </div>
  );
}

function Question({ routes }: { routes?: Route[] }): JSX.Element {
  const [asked, setAsked] = useState<RouteTest>({});
  const [last, setLast] = useState<{ question: string; tested: RouteTested }>();
  const change = (part: RouteTest): void => setAsked((before) => ({ ...before, ...part }));
  // An answer is shown only while its question and the routes stay the same.
  const question = JSON.stringify([asked, routes]);
  const send = async (): Promise<void> => {
    const body = { ...asked, at: asked.at ? new Date(asked.at).toISOString() : null };
    setLast({ question, tested: await answer(api.POST("/routes/test", { body })) });
  };
  return (
    <>
      <Form send={send} submit="Test routing" shown={["monitor", "labels", "at"]}>
        {(problems) => (
          <>
            <div class="columns">
              <MonitorPicker
                label="Monitor"
                name="monitor"
                problems={problems}
                value={asked.monitor ? [asked.monitor] : []}
                change={(names) => change({ monitor: names.at(-1) })}
              />
              <LabelPicker
                label="Or labels"
                name="labels"
                problems={problems}
                value={asked.labels ?? {}}
                change={(labels) =>
                  change({ labels: Object.keys(labels).length > 0 ? labels : null })
                }
              />
            </div>
            <div class="columns">
              <SelectField
                label="Incident type"
                name="subject"
                options={subjectKindValues}
                words={SUBJECTS}
                value={asked.subject ?? "monitor"}
                change={(subject) => change({ subject })}
              />
              <SelectField
                label="Status"
                name="verdict"
                options={failingVerdictValues}
                value={asked.verdict ?? "down"}
                change={(verdict) => change({ verdict })}
              />
              <SelectField
                label="Scope"
                name="scope"
                options={scopeValues}
                words={SCOPES}
                value={asked.scope ?? "global"}
                change={(scope) => change({ scope })}
              />
              <SelectField
                label="Severity"
                name="severity"
                options={["", ...severityValues]}
                words={{ "": "automatic" }}
                value={asked.severity ?? ""}
                change={(severity) => change({ severity: severity || null })}
              />
              <Field
                label="Incident start"
                name="at"
                problems={problems}
                hint={`Time zone: ${LOCAL_ZONE}. Defaults to now.`}
              >
                <input
                  type="datetime-local"
                  onInput={(event) => change({ at: event.currentTarget.value })}
                />
              </Field>
            </div>
          </>
        )}
      </Form>
      {last?.question === question && <Recipients tested={last.tested} />}
    </>
  );
}

export function RouteTester({ routes }: { routes?: Route[] }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="sunken" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Who would be notified?</summary>
      {isOpen && <Question routes={routes} />}
    </details>
  );
}
