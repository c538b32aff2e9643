// Silences and maintenance windows: what suppresses notifications, now, later and before.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import type { Day, MaintenanceWindow, Silence } from "../api/types";
import { Action, Field, type Problems, Rest, Tabs, problemsOf } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page } from "../parts/page";
import { pairs } from "../parts/typed";
import { local } from "../parts/when";
import { full, span } from "../time";

const KINDS = [["maintenance-windows", "Maintenance"], ["silences", "Silence"]] as const;
type Kind = (typeof KINDS)[number][0];

interface Held {
  kind: Kind;
  text: string;
  one: Silence | MaintenanceWindow;
}

const STATES: [string, string][] = [["active", "Now"], ["pending", "Upcoming"], ["over", "Over"]];

const stateOf = ({ one }: Held): string => (one.state === "expired" ? "over" : one.state);

/** Days as `Date` numbers them. */
const DAYS = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];
const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
const REPEATS = [["", "never"], ["day", "every day"], ["week", "every week"]] as const;

/** When one is or will be. */
function times(one: Silence | MaintenanceWindow, state: string): string {
  const repeats = "repeats" in one ? one.repeats : undefined;
  if (repeats) {
    const days = repeats.on?.length ? `every ${repeats.on.join(", ")}` : "every day";
    const next = "next_starts_at" in one && one.next_starts_at ? `, ${state === "active" ? "since" : "next"} ${full(one.next_starts_at)}` : "";
    return days + next;
  }
  return state === "active" ? `ends in ${span(Date.parse(one.ends_at) - now())}` : `${full(one.starts_at)} to ${full(one.ends_at)}`;
}

export function Maintenance(): JSX.Element {
  const silences = useLoad("/silences", { query: { limit: 100 } }, 10);
  const windows = useLoad("/maintenance-windows", { query: { limit: 100 } }, 10);
  const reload = (): void => {
    silences.reload();
    windows.reload();
  };
  const all: Held[] = [
    ...(windows.data?.items.map((one): Held => ({ kind: "maintenance-windows", text: one.name, one })) ?? []),
    ...(silences.data?.items.map((one): Held => ({ kind: "silences", text: one.comment, one })) ?? []),
  ];
  return (
    <Page title="Maintenance">
      <NewHold reload={reload} />
      {STATES.map(([state, title]) => {
        const held = all.filter((one) => stateOf(one) === state);
        return held.length > 0 && <Card key={state} title={title}><ul class="lines">{held.map((one) => <Line key={one.one.id} held={one} reload={reload} />)}</ul></Card>;
      })}
      {all.length === 0 && <Nothing error={silences.error || windows.error} loaded={silences.data !== undefined}>No notification is suppressed.</Nothing>}
    </Page>
  );
}

function Line({ held, reload }: { held: Held; reload: () => void }): JSX.Element {
  const { one, kind, text } = held;
  const labels = Object.entries(one.matchers.labels ?? {}).map((pair) => pair.join(":"));
  const state = stateOf(held);
  return (
    <li class="channel">
      <Glyph state="paused" />
      <span class="grow">
        <b>{text}</b> <small>{kind === "silences" ? "silence" : "maintenance"} of {[...(one.matchers.monitors ?? []), ...labels].join(", ").replace(/^\*$/, "every monitor")}</small>
        {state !== "over" && one.unknown_monitors.length > 0 && <span class="rule">no monitor is called {one.unknown_monitors.join(", ")}</span>}
      </span>
      <span>{times(one, state)}</span>
      {state !== "over" && <Action class="button small" act={async () => { await (kind === "silences" ? api.DELETE("/silences/{id}", byId(one.id)) : api.DELETE("/maintenance-windows/{id}", byId(one.id))); reload(); }}>End</Action>}
    </li>
  );
}

function NewHold({ reload }: { reload: () => void }): JSX.Element {
  const [kind, setKind] = useState<Kind>("maintenance-windows");
  const [text, setText] = useState("");
  const [what, setWhat] = useState("");
  const [from, setFrom] = useState(local(now()));
  const [to, setTo] = useState(local(now() + 3_600_000));
  const [again, setAgain] = useState("");
  const [problems, setProblems] = useState<Problems>({});
  const add = async (): Promise<void> => {
    const words = what.split(",").map((word) => word.trim()).filter(Boolean);
    const labels = pairs(words.filter((word) => /[:=]/.test(word)));
    const monitors = words.filter((word) => !/[:=]/.test(word));
    const on = again === "week" ? [DAYS[new Date(from).getDay()] as Day] : [];
    const repeats = again !== "" && kind !== "silences" ? { repeats: { on, time_zone: ZONE } } : {};
    const body = {
      ...repeats,
      starts_at: new Date(from).toISOString(),
      ends_at: new Date(to).toISOString(),
      matchers: { labels, monitors },
    };
    try {
      await (kind === "silences" ? api.POST("/silences", { body: { ...body, comment: text } }) : api.POST("/maintenance-windows", { body: { ...body, name: text } }));
      setProblems({});
      setText("");
      reload();
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  return (
    <Card title="Suppress notifications">
      <Tabs label="Kind" value={kind} options={KINDS} choose={setKind} />
      <div class="grid">
        <Field label="Why" name="name" also={["comment"]} problems={problems}>
          <input placeholder="Database upgrade" value={text} onInput={(event) => setText(event.currentTarget.value)} />
        </Field>
        <Field label="Monitors or labels" name="matchers" problems={problems} hint="shop, team:payments, or * for all">
          <input value={what} onInput={(event) => setWhat(event.currentTarget.value)} />
        </Field>
        <Field label="From" name="starts_at" problems={problems}>
          <input type="datetime-local" value={from} onInput={(event) => setFrom(event.currentTarget.value)} />
        </Field>
        <Field label="Until" name="ends_at" problems={problems}>
          <input type="datetime-local" value={to} onInput={(event) => setTo(event.currentTarget.value)} />
        </Field>
        {kind === "maintenance-windows" && (
          <Field label="Repeats" name="repeats" problems={problems} hint={again ? `At the same time in ${ZONE}` : ""}>
            <select value={again} onChange={(event) => setAgain(event.currentTarget.value)}>
              {REPEATS.map(([word, text]) => <option key={word} value={word}>{text}</option>)}
            </select>
          </Field>
        )}
      </div>
      <Rest problems={problems} shown={["repeats", "name", "comment", "matchers", "starts_at", "ends_at"]} />
      <p class="hint">Checks go on. If a monitor still fails at the end, you are notified then.{kind === "maintenance-windows" && " The time counts as maintenance, not as downtime."}</p>
      <Action class="button main" act={add} disabled={text === "" || what === ""}>Create</Action>
    </Card>
  );
}
