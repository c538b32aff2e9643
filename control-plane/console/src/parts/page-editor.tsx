// A status page's groups and parts, beside how it will look.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { answer, api, byId } from "../api/client";
import type { StatusPage } from "../api/types";
import { Action, Field, type Problems, Rest, problemsOf } from "./form";
import { Card } from "./page";
import { BASE_PATH } from "../base";

type Draft = Pick<StatusPage, "name" | "title" | "published" | "host" | "networks" | "groups">;

const EMPTY: Draft = { name: "", title: "", published: true, host: "", networks: [], groups: [{ name: "", parts: [{ name: "", monitors: [], state: "automatic" }] }] };

/** Typing rests for so long before the preview follows. */
const RESTS_MS = 400;
const STATES = [["automatic", "as monitors say"], ["up", "up"], ["disrupted", "disrupted"]] as const;

interface EditorProps {
  page: StatusPage | null;
  done: () => void;
}

export function PageEditor({ page, done }: EditorProps): JSX.Element {
  const [draft, setDraft] = useState<Draft>(page ?? EMPTY);
  const [problems, setProblems] = useState<Problems>({});
  const [shown, setShown] = useState("");
  const body = { name: draft.name, title: draft.title, published: draft.published, host: draft.host ?? "", networks: draft.networks, groups: draft.groups };
  const named = draft.groups.flatMap((group) => group.parts).flatMap((part) => part.monitors ?? []);
  const lost = page?.unknown_monitors.filter((name) => named.includes(name)) ?? [];
  const text = JSON.stringify(body);
  useEffect(() => {
    const look = async (): Promise<void> => {
      const { html } = await answer(api.POST("/status-pages/preview", { body: JSON.parse(text) }));
      setShown(html.replace(/<script.*?<\/script>/, "").replaceAll('"status.', `"${BASE_PATH}/status/status.`));
    };
    // What is not complete yet has no preview, and that is no fault.
    const timer = setTimeout(() => void look().catch(() => undefined), RESTS_MS);
    return () => clearTimeout(timer);
  }, [text]);
  const save = async (): Promise<void> => {
    try {
      await (page ? api.PATCH("/status-pages/{id}", { ...byId(page.id), body }) : api.POST("/status-pages", { body }));
      done();
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  const change = (place: number, group: Partial<Draft["groups"][number]>): void =>
    setDraft({ ...draft, groups: draft.groups.map((one, index) => (index === place ? { ...one, ...group } : one)) });
  return (
    <div class="two">
      <Card title={page ? page.title : "New page"}>
        <div class="grid">
          <Field label="Title" name="title" problems={problems}>
            <input placeholder="Example Store" value={draft.title} onInput={(event) => setDraft({ ...draft, title: event.currentTarget.value })} />
          </Field>
          <Field label="Address" name="name" problems={problems} hint={`${location.origin}${BASE_PATH}/status/${draft.name || "…"}`}>
            <input placeholder="store" value={draft.name} onInput={(event) => setDraft({ ...draft, name: event.currentTarget.value })} />
          </Field>
        </div>
        {lost.length > 0 && <p class="refusal">No monitor is called {lost.join(", ")}. A part with such a name shows no data.</p>}
        {draft.groups.map((group, place) => (
          // Groups have no id, and their order is what people see.
          <Group key={place} at={`groups[${place}]`} group={group} problems={problems} change={(next) => change(place, next)} remove={() => setDraft({ ...draft, groups: draft.groups.filter((_, index) => index !== place) })} />
        ))}
        <button type="button" class="button small" onClick={() => setDraft({ ...draft, groups: [...draft.groups, { name: "", parts: [] }] })}>Add a group</button>
        <label><input type="checkbox" checked={draft.published} onChange={() => setDraft({ ...draft, published: !draft.published })} /> Published</label>
        <div class="grid">
          <Field label="Host of its own" name="host" problems={problems} hint="Optional. Point this name at the control plane.">
            <input placeholder="status.example.com" value={draft.host ?? ""} onInput={(event) => setDraft({ ...draft, host: event.currentTarget.value })} />
          </Field>
          <Field label="Visible from" name="networks" problems={problems} hint="Networks. Empty: from everywhere.">
            <input placeholder="10.0.0.0/8, fd00::/8" value={draft.networks.join(", ")} onChange={(event) => setDraft({ ...draft, networks: event.currentTarget.value.split(",").map((network) => network.trim()).filter(Boolean) })} />
          </Field>
        </div>
        <Rest problems={problems} shown={["title", "name", "host", "networks", "groups["]} />
        <div class="inline">
          <Action class="button main" act={save}>Save</Action>
          <button type="button" class="button" onClick={done}>Cancel</button>
        </div>
      </Card>
      {/* Without scripts, so its origin gives it nothing but the style. */}
      <iframe class="preview" title="Preview" sandbox="allow-same-origin" srcdoc={shown} />
    </div>
  );
}

interface GroupProps {
  at: string;
  group: Draft["groups"][number];
  problems: Problems;
  change: (group: Partial<Draft["groups"][number]>) => void;
  remove: () => void;
}

function Group({ at, group, problems, change, remove }: GroupProps): JSX.Element {
  const part = (place: number, next: object): void => change({ parts: group.parts.map((one, index) => (index === place ? { ...one, ...next } : one)) });
  return (
    <fieldset class="sunken">
      <div class="inline">
        <Field label="Group" name={`${at}.name`} problems={problems}>
          <input placeholder="Payments" value={group.name} onInput={(event) => change({ name: event.currentTarget.value })} />
        </Field>
        <button type="button" class="button small" onClick={remove}>Remove group</button>
      </div>
      {group.parts.map((one, place) => (
        <div class="inline" key={place}>
          <Field label="Part" name={`${at}.parts[${place}].name`} problems={problems}>
            <input placeholder="Payments API" value={one.name} onInput={(event) => part(place, { name: event.currentTarget.value })} />
          </Field>
          <Field label="Monitors" name={`${at}.parts[${place}].monitors`} problems={problems}>
            <input placeholder="payments-api, card-tokens" value={(one.monitors ?? []).join(", ")} onChange={(event) => part(place, { monitors: event.currentTarget.value.split(",").map((name) => name.trim()).filter(Boolean) })} />
          </Field>
          <Field label="State" name={`${at}.parts[${place}].state`} problems={problems}>
            <select value={one.state} onChange={(event) => part(place, { state: event.currentTarget.value })}>
              {STATES.map(([word, text]) => <option key={word} value={word}>{text}</option>)}
            </select>
          </Field>
          <button type="button" class="button small" aria-label={`Remove ${one.name || "this part"}`} onClick={() => change({ parts: group.parts.filter((_, index) => index !== place) })}>Remove</button>
        </div>
      ))}
      <button type="button" class="button small" onClick={() => change({ parts: [...group.parts, { name: "", monitors: [], state: "automatic" }] })}>Add a part</button>
    </fieldset>
  );
}
