// Simulates alert routing for an incident, without sending any notifications.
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
import { describeOnCall } from "./on-call";
import { SCOPE_LABELS, SUBJECT_LABELS } from "./route-form";

export const describeEscalationStep = ({ after, channels }: EscalationStep): string =>
  `after ${duration(after)}: ${channels.join(", ")}`;

function describeDependency({ name, suppresses, is_down }: RouteDependency): string {
  if (!suppresses) {
    return `The dependency ${name} has a lower severity or is silenced in another team, so it does not suppress this alert.`;
  }

  return is_down
    ? `The dependency ${name} is down, and suppresses this alert.`
    : `The dependency ${name} suppresses this alert while it is down.`;
}

interface RecipientsProps {
  result: RouteTested;
}

function Recipients({ result }: RecipientsProps): JSX.Element {
  const { told: recipientSource, channels, why: reason, hold: suppression } = result;
  const { lasting_channels: lastingChannels, dependencies, routes } = result;

  return (
    <div role="status">
      <p>
        <b>
          {channels.length > 0
            ? `Would notify ${channels.join(", ")}${recipientSource === "defaults" ? " (default)" : ""}.`
            : `No alert would be sent${lastingChannels ? " at first" : ""}${reason ? `: ${reason}` : "."}`}
        </b>
      </p>
      {lastingChannels && (
        <p>If the failure lasts for 5 minutes, a warning goes to {lastingChannels.join(", ")}.</p>
      )}
      {channels.length > 0 && reason && <p class="hint caution">Note: {reason}.</p>}
      {suppression && (
        <p class="hint caution">
          The {suppression.kind} "{suppression.name}" suppresses this alert until{" "}
          {full(suppression.until)}.
        </p>
      )}
      {dependencies?.map((dependency) => (
        <p
          key={dependency.name}
          class={dependency.suppresses && dependency.is_down ? "hint caution" : "hint"}
        >
          {describeDependency(dependency)}
        </p>
      ))}
      {routes.map((route) => (
        <p key={route.name}>
          <b>{route.name}</b>{" "}
          {route.matches
            ? `matches: ${[route.channels.join(", "), ...(route.escalate ?? []).map(describeEscalationStep)].join("; ")}`
            : `does not match: ${route.reasons.join("; ")}`}
          {route.matches && route.on_call && `. ${describeOnCall(route.on_call)}`}
        </p>
      ))}
    </div>
  );
}

function RouteTestForm({ routes }: { routes?: Route[] }): JSX.Element {
  const [draft, setDraft] = useState<RouteTest>({});
  const [lastTest, setLastTest] = useState<{ requestKey: string; result: RouteTested }>();

  const change = (changes: RouteTest): void =>
    setDraft((previous) => ({ ...previous, ...changes }));

  // Identifies the inputs of the test. When the form or the routes change, this key changes too,
  // and the outdated result is hidden.
  const requestKey = JSON.stringify([draft, routes]);

  const handleSubmit = async (): Promise<void> => {
    const body = { ...draft, at: draft.at ? new Date(draft.at).toISOString() : null };
    setLastTest({ requestKey, result: await answer(api.POST("/routes/test", { body })) });
  };

  return (
    <>
      <Form isQuery send={handleSubmit} submit="Test routing" shown={["monitor", "labels", "at"]}>
        {(problems) => (
          <>
            <div class="columns">
              <MonitorPicker
                label="Monitor"
                name="monitor"
                problems={problems}
                value={draft.monitor ? [draft.monitor] : []}
                change={(names) => change({ monitor: names.at(-1) })}
              />
              <LabelPicker
                label="Or labels"
                name="labels"
                problems={problems}
                value={draft.labels ?? {}}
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
                optionLabels={SUBJECT_LABELS}
                value={draft.subject ?? "monitor"}
                change={(subject) => change({ subject })}
              />
              <SelectField
                label="Status"
                name="verdict"
                options={failingVerdictValues}
                value={draft.verdict ?? "down"}
                change={(verdict) => change({ verdict })}
              />
              <SelectField
                label="Scope"
                name="scope"
                options={scopeValues}
                optionLabels={SCOPE_LABELS}
                value={draft.scope ?? "global"}
                change={(scope) => change({ scope })}
              />
              <SelectField
                label="Severity"
                name="severity"
                options={["", ...severityValues]}
                optionLabels={{ "": "automatic" }}
                value={draft.severity ?? ""}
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
      {lastTest?.requestKey === requestKey && <Recipients result={lastTest.result} />}
    </>
  );
}

export function RouteTester({ routes }: { routes?: Route[] }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class="sunken" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Who would be notified?</summary>
      {isOpen && <RouteTestForm routes={routes} />}
    </details>
  );
}
