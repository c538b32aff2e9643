// The second step: a monitor has its first verdict.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow, live, stateOfMonitor } from "../api/board";
import { answer, api, byId } from "../api/client";
import { Subject, useLoad } from "../api/load";
import { may } from "../api/me";
import { firstInterval } from "../monitor-form/fields";
import { describeUrl, suggestedName, wholeTarget } from "../monitor-form/normalise";
import { Action, Form } from "../parts/form";
import { toState } from "../parts/glyph";
import { TextField } from "../parts/inputs";
import { Nothing } from "../parts/page";
import { Badges, Standing } from "../monitors/monitor-summary";
import { href, monitorHref, readdress } from "../routes";
import { Step } from "./step";

interface TargetStepProps {
  /** The first monitor, if there is one. */
  id: string | undefined;
  isDone: boolean;
  created: (id: string) => void;
}

export const TargetStep = ({ id, isDone, created }: TargetStepProps): JSX.Element => (
  <Step isDone={isDone} title="Add a monitor">
    {id ? (
      <Subject.Provider value={stateOfMonitor(id)}>
        <Watched id={id} />
      </Subject.Provider>
    ) : may("editor") ? (
      <NewTarget created={created} />
    ) : (
      <p>Ask an editor or admin to create the first monitor.</p>
    )}
  </Step>
);

function NewTarget({ created }: Pick<TargetStepProps, "created">): JSX.Element {
  const [typed, setTyped] = useState("");
  const send = async (): Promise<void> => {
    const target = wholeTarget("http", typed.trim());
    const title = describeUrl(target) || undefined;
    const body = {
      name: suggestedName({ target }) || "website",
      title,
      target,
      interval: firstInterval("http"),
    };
    const { id } = await answer(api.POST("/monitors", { body }));
    // The start page is about to list the monitor.
    readdress(href("/start"));
    created(id);
    askNow();
  };
  return (
    <>
      <Form send={send} submit="Start monitoring" shown={["target"]}>
        {(problems) => (
          <TextField
            label="Website or API to monitor"
            name="target"
            problems={problems}
            example="https://shop.example.com/health"
            value={typed}
            change={setTyped}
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

function Watched({ id }: { id: string }): JSX.Element {
  const { data: monitor, error } = useLoad("/monitors/{id}", { path: { id } });
  if (!monitor)
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  const state = toState(
    live.value?.items.get(id)?.verdict ?? monitor.state.verdict,
    monitor.enabled,
  );
  const check = async (): Promise<void> => {
    const { items, missing } = await answer(api.POST("/monitors/{id}/check", byId(id)));
    askNow();
    if (items.length === 0)
      throw new Error(`Not checked: ${missing[0]?.why ?? "no regions are available"}.`);
  };
  return (
    <>
      <div class="watched">
        <a href={monitorHref(id)}>
          <b>{monitor.title ?? monitor.name}</b>
        </a>
        <Badges id={id} state={state} />
      </div>
      <Standing id={id} monitor={monitor} />
      {state !== "up" && may("editor") && (
        <div class="inline">
          {monitor.enabled && monitor.kind !== "heartbeat" && (
            <Action act={check}>Check now</Action>
          )}
          <a class="button" href={href(`/monitors/${id}/edit`)}>
            Edit
          </a>
        </div>
      )}
    </>
  );
}
