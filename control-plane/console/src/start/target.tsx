// The second step: a monitor has its first verdict.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow, live, stateOfMonitor } from "../api/board";
import { answer, api, byId } from "../api/client";
import { Subject, useLoad } from "../api/load";
import { may } from "../api/me";
import { firstInterval } from "../monitor-form/fields";
import { suggestedName, wholeTarget } from "../monitor-form/ordinary";
import { Action, Form } from "../parts/form";
import { toState } from "../parts/glyph";
import { TextField } from "../parts/inputs";
import { Nothing } from "../parts/page";
import { Badges, Standing } from "../parts/standing";
import { href, monitorHref, readdress } from "../routes";
import { Step } from "./step";

interface TargetStepProps {
  /** The first monitor, if there is one. */
  id: string | undefined;
  isDone: boolean;
  created: (id: string) => void;
}

export const TargetStep = ({ id, isDone, created }: TargetStepProps): JSX.Element => (
  <Step isDone={isDone} title="Name a target">
    {id ? <Subject.Provider value={stateOfMonitor(id)}><Watched id={id} /></Subject.Provider>
      : may("editor") ? <NewTarget created={created} /> : <p>An editor can create the first monitor.</p>}
  </Step>
);

function NewTarget({ created }: Pick<TargetStepProps, "created">): JSX.Element {
  const [typed, setTyped] = useState("");
  const send = async (): Promise<void> => {
    const target = wholeTarget("http", typed.trim());
    const title = (URL.canParse(target) && new URL(target).host) || undefined;
    const body = { name: suggestedName({ target }) || "first", title, target, interval: firstInterval("http") };
    const { id } = await answer(api.POST("/monitors", { body }));
    // The start page is about to list the monitor.
    readdress(href("/start"));
    created(id);
    askNow();
  };
  return (
    <>
      <Form send={send} submit="Watch it" shown={["target"]}>
        {(problems) => <TextField label="Address of a web page or an API" name="target" problems={problems} example="https://shop.example.com/health" value={typed} change={setTyped} />}
      </Form>
      <p class="hint">
        <a href={href("/monitors/new")}>New monitor</a> has all kinds and options, such as mail servers, certificates and
        jobs. <a href={href("/import")}>Import</a> reads the files of other tools.
      </p>
    </>
  );
}

function Watched({ id }: { id: string }): JSX.Element {
  const { data: monitor, error } = useLoad("/monitors/{id}", { path: { id } });
  if (!monitor) return <Nothing error={error} loaded={false}> </Nothing>;
  const state = toState(live.value?.items.get(id)?.verdict ?? monitor.state.verdict, monitor.enabled);
  const check = async (): Promise<void> => {
    const { items, missing } = await answer(api.POST("/monitors/{id}/check", byId(id)));
    askNow();
    if (items.length === 0) throw new Error(`Not checked: ${missing[0]?.why ?? "there is no region"}.`);
  };
  return (
    <>
      <div class="watched">
        <a href={monitorHref(id)}><b>{monitor.title ?? monitor.name}</b></a>
        <Badges id={id} state={state} />
      </div>
      <Standing id={id} monitor={monitor} />
      {state !== "up" && may("editor") && (
        <div class="inline">
          {monitor.enabled && monitor.kind !== "heartbeat" && <Action act={check}>Check now</Action>}
          <a class="button" href={href(`/monitors/${id}/edit`)}>Edit</a>
        </div>
      )}
    </>
  );
}
