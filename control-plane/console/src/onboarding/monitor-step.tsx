// Step 2 of the setup guide: add a monitor and wait for its first result.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow, live, stateOfMonitor } from "../api/board";
import { answer, api, byId } from "../api/client";
import { Subject, useLoad } from "../api/load";
import { hasRole } from "../api/me";
import { defaultInterval } from "../monitor-form/fields";
import { describeUrl, suggestedName, normaliseTarget } from "../monitor-form/normalise";
import { Action, Form } from "../parts/form";
import { toState } from "../parts/glyph";
import { TextField } from "../parts/inputs";
import { Nothing } from "../parts/page";
import { MonitorBadges, MonitorSummary } from "../monitors/monitor-summary";
import { href, monitorHref, readdress } from "../routes";
import { SetupStep } from "./step";

interface MonitorStepProps {
  /** The first monitor, if there is one. */
  id: string | undefined;
  isDone: boolean;
  onCreated: (id: string) => void;
}

export const MonitorStep = ({ id, isDone, onCreated }: MonitorStepProps): JSX.Element => (
  <SetupStep isDone={isDone} title="Add a monitor">
    {id && (
      <Subject.Provider value={stateOfMonitor(id)}>
        <FirstMonitorStatus id={id} />
      </Subject.Provider>
    )}
    {!id && hasRole("editor") && <FirstMonitorForm onCreated={onCreated} />}
    {!id && !hasRole("editor") && <p>Ask an editor or admin to create the first monitor.</p>}
  </SetupStep>
);

function FirstMonitorForm({ onCreated }: Pick<MonitorStepProps, "onCreated">): JSX.Element {
  const [targetInput, setTargetInput] = useState("");

  const handleSubmit = async (): Promise<void> => {
    const target = normaliseTarget("http", targetInput.trim());
    const title = describeUrl(target) || undefined;
    const body = {
      name: suggestedName({ target }) || "website",
      title,
      target,
      interval: defaultInterval("http"),
    };

    const { id } = await answer(api.POST("/monitors", { body }));

    // Change the URL to `/start`, so that the user stays in the setup guide. Now that a monitor
    // exists, `/` would show the dashboard.
    readdress(href("/start"));
    onCreated(id);
    askNow();
  };

  return (
    <>
      <Form send={handleSubmit} submit="Start monitoring" shown={["target"]}>
        {(problems) => (
          <TextField
            label="Website or API to monitor"
            name="target"
            problems={problems}
            example="https://shop.example.com/health"
            value={targetInput}
            change={setTargetInput}
          />
        )}
      </Form>
      <p class="hint">
        Use <a href={href("/monitors/new")}>New monitor</a> for other check types, such as TCP, DNS
        and cron jobs, or <a href={href("/import")}>Import</a> to migrate from another tool.
      </p>
    </>
  );
}

function FirstMonitorStatus({ id }: { id: string }): JSX.Element {
  const { data: monitor, error } = useLoad("/monitors/{id}", { path: { id } });
  if (!monitor) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }

  const state = toState(
    live.value?.items.get(id)?.verdict ?? monitor.state.verdict,
    monitor.enabled,
  );

  const checkNow = async (): Promise<void> => {
    const { items, missing: missingRegions } = await answer(
      api.POST("/monitors/{id}/check", byId(id)),
    );
    askNow();
    if (items.length === 0) {
      throw new Error(`Not checked: ${missingRegions[0]?.why ?? "no regions are available"}.`);
    }
  };

  return (
    <>
      <div class="watched">
        <a href={monitorHref(id)}>
          <b>{monitor.title ?? monitor.name}</b>
        </a>
        <MonitorBadges id={id} state={state} />
      </div>
      <MonitorSummary id={id} monitor={monitor} />
      {state !== "up" && hasRole("editor") && (
        <div class="inline">
          {monitor.enabled && monitor.kind !== "heartbeat" && (
            <Action act={checkNow}>Check now</Action>
          )}
          <a class="button" href={href(`/monitors/${id}/edit`)}>
            Edit
          </a>
        </div>
      )}
    </>
  );
}
