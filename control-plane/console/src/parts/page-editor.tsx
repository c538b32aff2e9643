// The form of a status page, beside how it will look.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Refused, answer, api, byId } from "../api/client";
import { defaultTeam } from "../api/me";
import type { StatusPage } from "../api/types";
import { BASE_PATH } from "../base";
import { slugify } from "./picker-input";
import { Both, type Change, changes } from "./both";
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

export function PageEditor({ page: opened, done }: { page?: StatusPage; done: () => void }): JSX.Element {
  const [page, setPage] = useState(opened);
  /** What somebody else saved meanwhile. */
  const [theirs, setTheirs] = useState<StatusPage>();
  const [draft, change] = useDraft(() => draftOf(page ?? { ...EMPTY, team: defaultTeam() }));
  const send = async (): Promise<void> => {
    const body = { ...draft, password: (!draft.remove_password && draft.password) || undefined };
    try {
      await (page ? api.PATCH("/status-pages/{id}", { ...byId(page.id, page.revision), body }) : api.POST("/status-pages", { body }));
      done();
    } catch (refused) {
      if (!(page && refused instanceof Refused && refused.status === 412)) throw refused;
      setTheirs(await answer(api.GET("/status-pages/{id}", byId(page.id))));
    }
  };
  const goOn = (saved: StatusPage, mine: Change[]): void => {
    change({ ...draftOf(saved), ...Object.fromEntries(mine.map(({ field, to }) => [field, to])) });
    setPage(saved);
    setTheirs(undefined);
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
              {page && theirs && (
                <Both noun="page" mine={changes(draftOf(page), draftOf(draft))} theirs={changes(draftOf(page), draftOf(theirs))} goOn={(mine) => goOn(theirs, mine)} />
              )}
            </>
          )}
        </Form>
      </Card>
      <StatusPagePreview page={draft} />
    </div>
  );
}
