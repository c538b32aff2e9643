// The form of a status page, beside how it will look.
import type { JSX } from "preact";
import { api, byId } from "../api/client";
import { type StatusPage, type StatusPageGroup, type StatusPagePart, partWordValues } from "../api/types";
import { BASE_PATH } from "../base";
import { slug } from "../choices";
import { type Change, useDraft } from "./draft";
import { Form, type Problems } from "./form";
import { CheckField, SelectField, TextField } from "./inputs";
import { Ordered } from "./ordered";
import { Card } from "./page";
import { AppearanceFields } from "./page-appearance";
import { PagePreview } from "./page-preview";
import { Picker } from "./picker";
import { MonitorPicker } from "./pickers";

type Draft = Pick<StatusPage, "name" | "title" | "published" | "host" | "networks" | "groups" | "logo" | "colour" | "links" | "embed_in">;

const PART: StatusPagePart = { name: "", monitors: [], state: "automatic" };
const GROUP: StatusPageGroup = { name: "", parts: [PART] };
const EMPTY: Draft = { name: "", title: "", published: true, networks: [], groups: [GROUP], links: [], embed_in: [] };

function draftOf({ name, title, published, host, networks, groups, logo, colour, links, embed_in }: Draft): Draft {
  return { name, title, published, host, networks, groups, logo, colour, links, embed_in };
}

export function PageEditor({ page, done }: { page?: StatusPage; done: () => void }): JSX.Element {
  const [body, change] = useDraft(() => draftOf(page ?? EMPTY));
  const send = async (): Promise<void> => {
    await (page ? api.PATCH("/status-pages/{id}", { ...byId(page.id, page.revision), body }) : api.POST("/status-pages", { body }));
    done();
  };
  const entries = (["groups", "links"] as const).flatMap((list) => body[list].map((_, place) => `${list}[${place}]`));
  return (
    <div class="two page-editor">
      <Card title={page ? page.title : "New page"}>
        <Form send={send} submit="Save" cancel={done} shown={["title", "name", "host", "networks", "logo", "colour", "embed_in", ...entries]}>
          {(problems) => (
            <>
              <div class="field-row">
                <TextField label="Title" name="title" problems={problems} example="Example Store" value={body.title} change={(title) => change({ title })} />
                <TextField label="Address" name="name" problems={problems} hint={`${location.origin}${BASE_PATH}/status/${slug(body.name) || "…"}`} example="store" value={body.name} change={(name) => change({ name })} />
              </div>
              <Ordered noun="Group" add="Add a group" value={body.groups} change={(groups) => change({ groups })} blank={GROUP}>
                {(group, changeGroup, place) => <GroupFields at={`groups[${place}]`} value={group} change={changeGroup} problems={problems} />}
              </Ordered>
              <AppearanceFields value={body} change={change} problems={problems} />
              <AccessFields value={body} change={change} problems={problems} />
              {page?.source && <p class="hint">The next apply of {page.source} overwrites your change.</p>}
            </>
          )}
        </Form>
      </Card>
      <PagePreview page={body} />
    </div>
  );
}

interface FieldsProps<T> {
  value: T;
  change: Change<T>;
  problems: Problems;
}

const GroupFields = ({ at, value, change, problems }: FieldsProps<StatusPageGroup> & { at: string }): JSX.Element => (
  <>
    <TextField label="Group" name={`${at}.name`} problems={problems} example="Payments" value={value.name} change={(name) => change({ name })} />
    <Ordered noun="Part" add="Add a part" value={value.parts} change={(parts) => change({ parts })} blank={PART}>
      {(part, changePart, place) => (
        <>
          <div class="field-row">
            <TextField label="Part" name={`${at}.parts[${place}].name`} problems={problems} example="Payments API" value={part.name} change={(name) => changePart({ name })} />
            <SelectField label="State" name={`${at}.parts[${place}].state`} problems={problems} options={partWordValues} words={{ automatic: "as monitors say" }}
              value={part.state ?? "automatic"} change={(state) => changePart({ state })} />
          </div>
          <MonitorPicker label="Monitors" name={`${at}.parts[${place}].monitors`} problems={problems} value={part.monitors ?? []} change={(monitors) => changePart({ monitors })}
            hint={part.monitors?.length ? "Visitors never see these names." : "Without any, only posts disrupt it."} />
        </>
      )}
    </Ordered>
  </>
);

const AccessFields = ({ value, change, problems }: FieldsProps<Draft>): JSX.Element => (
  <fieldset>
    <legend>Visitors</legend>
    <div class="field"><CheckField label="Published" value={value.published} change={(published) => change({ published })} /></div>
    <TextField label="Host of its own" name="host" problems={problems} hint="Optional. Point this name at the control plane." example="status.example.com" value={value.host ?? ""} change={(host) => change({ host })} />
    <Picker free options={[]} label="Visible from networks" name="networks" problems={problems} hint="Such as 10.0.0.0/8, fd00::/8. Empty: from everywhere."
      value={value.networks} change={(networks) => change({ networks })} />
    <Picker free options={[]} label="Sites that may embed it" name="embed_in" problems={problems} hint="Such as example.com, *.example.com. Empty: none."
      value={value.embed_in} change={(embed_in) => change({ embed_in })} />
  </fieldset>
);
