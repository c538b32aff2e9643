// The form of a status page, beside how it will look.
import type { JSX } from "preact";
import { api } from "../api/client";
import { defaultTeam } from "../api/me";
import { useSaveEdit } from "../api/save-edit";
import type { StatusPage } from "../api/types";
import { BASE_PATH } from "../base";
import { slugify } from "./picker-input";
import { useDraft } from "./use-draft";
import { Form } from "./form";
import { TextField } from "./inputs";
import { Card } from "./page";
import { type AccessSettings, AccessFields } from "../status-pages/access-fields";
import { AppearanceFields } from "../status-pages/appearance-fields";
import { EMPTY_COMPONENT, ComponentFields, type ContentSettings, DisplayFields } from "../status-pages/content-fields";
import { StatusPagePreview } from "../status-pages/preview";
import { TeamField } from "./team-fields";

type Draft = Pick<StatusPage, "name" | "title" | "team" | "logo" | "colour" | "links"> & ContentSettings & AccessSettings;

const EMPTY: Draft = { name: "", title: "", published: true, networks: [], parts: [EMPTY_COMPONENT], groups: [], links: [], embed_in: [], response_times: [], maintenance: "hidden" };

function draftOf({ name, title, team, published, host, networks, parts, groups, logo, colour, links, embed_in, response_times, maintenance, outage_delay }: Draft): Draft {
  return { name, title, team, published, host, networks, parts, groups, logo, colour, links, embed_in, response_times, maintenance, outage_delay };
}

export function PageEditor({ page, done }: { page?: StatusPage; done: () => void }): JSX.Element {
  const saveEdit = useSaveEdit("/status-pages/{id}", page);
  const [draft, change] = useDraft(() => draftOf(page ?? { ...EMPTY, team: defaultTeam() }));
  const send = async (): Promise<void> => {
    // The stored password is never returned, so it can't be compared.
    const { password: typed, ...fields } = draft;
    const password = (!draft.remove_password && typed) || undefined;
    await (page
      ? saveEdit(fields, (request) => api.PATCH("/status-pages/{id}", { ...request, body: { ...request.body, password } }))
      : api.POST("/status-pages", { body: { ...fields, password } }));
    done();
  };
  const entries = (["parts", "groups", "links", "response_times"] as const).flatMap((list) => draft[list].map((_, place) => `${list}[${place}]`));
  const address = `${location.origin}${BASE_PATH}/status/${slugify(draft.name)}`;
  const isMoved = page && slugify(draft.name) !== page.name;
  return (
    <div class="two page-editor">
      <Card title={page ? page.title : "New page"}>
        <Form send={send} submit="Save" cancel={done} shown={["title", "name", "host", "networks", "password", "logo", "colour", "embed_in", "maintenance", "outage_delay", ...entries]}>
          {(problems) => (
            <>
              <div class="field-row">
                <TextField label="Title" name="title" problems={problems} example="Example Store" value={draft.title} change={(title) => change({ title })} />
                <TextField label="URL slug" name="name" problems={problems} hint={draft.name && (isMoved ? `${address} (the old URL will redirect)` : address)} example={draft.name ? undefined : "store"} value={draft.name} change={(name) => change({ name })} />
              </div>
              <TeamField value={draft.team} change={(team) => change({ team })} />
              <ComponentFields value={draft} change={change} problems={problems} />
              <DisplayFields value={draft} change={change} problems={problems} />
              <AppearanceFields value={draft} change={change} problems={problems} />
              <AccessFields value={draft} change={change} problems={problems} isProtected={Boolean(page?.password)} />
              {page?.source && <p class="hint">Managed as code ({page.source}). The next apply will overwrite edits made here.</p>}
            </>
          )}
        </Form>
      </Card>
      <StatusPagePreview page={draft} />
    </div>
  );
}
