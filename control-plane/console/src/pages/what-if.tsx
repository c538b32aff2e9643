// "What if": another policy beside the present one, tried on the results that are stored.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { askNow } from "../api/board";
import { answer, api, now } from "../api/client";
import { useLoad } from "../api/load";
import { useSaveEdit } from "../api/save-edit";
import type { Backtest, Monitor } from "../api/types";
import { POLICY_SECTION, REGIONS_SECTION } from "../monitor-form/fields/policy";
import { type MonitorDraft, fieldPaths, visibleFields, valueAt, withValue } from "../monitor-form/field";
import { FormSections } from "../monitor-form/sections";
import { Action, type Problems, Rest, Tabs, problemsOf } from "../parts/form";
import { Card, Nothing, Page, Scrolls } from "../parts/page";
import { Time } from "../parts/time";
import { go } from "../routes";
import { ManagedAsCodeNotice } from "../settings/sources";
import { span } from "../time";

const SECTIONS = [REGIONS_SECTION, POLICY_SECTION];
const DAY_MS = 86_400_000;
const RANGES = [["1", "24 hours"], ["7", "7 days"], ["30", "30 days"]] as const;
type Days = (typeof RANGES)[number][0];

const DIFFERENCE: Record<string, [string, string]> = {
  same: ["Unchanged", "Both policies send an alert."],
  saved: ["Avoided", "Unnecessary alerts that the proposed policy would not send."],
  new: ["New", "Only the proposed policy sends an alert."],
  missed: ["Missed", "Real outages that the proposed policy would not alert on."],
};

export function WhatIf({ id }: { id: string }): JSX.Element {
  const { data: monitor, error } = useLoad("/monitors/{id}", { path: { id } });
  return (
    <Page title="Backtest" under={[monitor?.title ?? monitor?.name ?? "Monitor", `/monitors/${id}`]}>
      {monitor ? <Trial monitor={monitor} /> : <Nothing error={error} loaded={false}> </Nothing>}
    </Page>
  );
}

function Trial({ monitor }: { monitor: Monitor }): JSX.Element {
  const [spec, setSpec] = useState<MonitorDraft>({ policy: { ...monitor.policy }, regions: monitor.regions ?? ["*"] });
  const [days, setDays] = useState<Days>("7");
  const saveEdit = useSaveEdit("/monitors/{id}", monitor);
  const inputs = JSON.stringify([spec, days]);
  const [tested, setTested] = useState<{ inputs: string; result: Backtest } | null>(null);
  // A result, and with it the Apply button, is shown only beside the policy that produced it.
  const seen = tested?.inputs === inputs ? tested.result : null;
  const [problems, setProblems] = useState<Problems>({});
  const kind = monitor.kind ?? "http";
  const options = visibleFields(SECTIONS, kind, spec);
  // Both requests keep what they do not name, so a cleared field names its default.
  const cleared = options.filter(({ path: at }) => valueAt(spec, at) === undefined && valueAt(monitor, at) !== undefined);
  const { policy } = cleared.reduce<MonitorDraft>((whole, { path: at, defaultValue: usual }) => withValue(whole, at, usual ?? null), spec);
  const compare = async (): Promise<void> => {
    const to = now() - 1000;
    const body = { monitor: monitor.id, policy, regions: spec.regions, to: new Date(to).toISOString(), from: new Date(to - Number(days) * DAY_MS).toISOString() };
    try {
      setTested({ inputs, result: await answer(api.POST("/backtests", { body })) });
      setProblems({});
    } catch (refused) {
      setTested(null);
      setProblems(problemsOf(refused));
    }
  };
  const use = async (): Promise<void> => {
    await saveEdit({ policy, regions: spec.regions }, (request) => api.PATCH("/monitors/{id}", request));
    askNow();
    go(`/monitors/${monitor.id}`);
  };
  return (
    <>
      <div class="standing"><p>Test a different alert policy against past check results to see which alerts it would have sent. The monitor is unchanged until you apply the policy.</p></div>
      <Card>
        <FormSections sections={SECTIONS} kind={kind} values={spec} problems={problems} change={setSpec} />
        <Rest problems={problems} shown={options.flatMap(fieldPaths)} />
        {seen && <ManagedAsCodeNotice source={monitor.source} />}
        <div class="inline">
          <Tabs label="Time" value={days} options={RANGES} choose={setDays} />
          <Action class="button main" act={compare}>Compare</Action>
          {seen && <Action needs="editor" team={monitor.labels?.team} act={use}>Apply this policy</Action>}
        </div>
      </Card>
      {seen && <Compared seen={seen} />}
    </>
  );
}

function Compared({ seen }: { seen: Backtest }): JSX.Element {
  const { against_present: compared } = seen;
  return (
    <Card title="Compared with the current policy">
      <div class="standing"><p role="status">{seen.summary}</p></div>
      <dl class="uptimes">
        {(["same", "saved", "new", "missed"] as const).map((word) => (
          <div key={word}><dt>{DIFFERENCE[word]?.[0]}</dt><dd>{compared[word]}<small>{DIFFERENCE[word]?.[1]}</small></dd></div>
        ))}
      </dl>
      {compared.items.length > 0 && (
        <Scrolls label="Outages">
          <table>
            <thead><tr><th>Started</th><th>Alert</th><th class="number">Current time to alert</th><th class="number">Proposed time to alert</th><th>Reason</th></tr></thead>
            <tbody>
              {compared.items.map((one) => (
                <tr key={`${one.proposed}/${one.other}`}>
                  <td><Time at={one.first_failed_at} now={now()} /></td>
                  <td>{DIFFERENCE[one.difference]?.[0]}</td>
                  <td class="number">{after(one.other_delay_ms)}</td>
                  <td class="number">{after(one.proposed_delay_ms)}</td>
                  <td>{one.why}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scrolls>
      )}
      {seen.unknown.map((sentence) => <p class="hint" key={sentence}>{sentence}</p>)}
    </Card>
  );
}

const after = (delay: number | null | undefined): string => (delay === null || delay === undefined ? "–" : span(delay));
