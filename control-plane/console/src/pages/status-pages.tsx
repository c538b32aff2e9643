// Status pages: what customers see, and what people write there.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { answer, api, byId } from "../api/client";
import { useAll } from "../api/load";
import { mayCreate, mayEdit } from "../api/me";
import type { StatusPage } from "../api/types";
import { BASE_PATH } from "../base";
import { Action } from "../parts/form";
import { Card, Nothing, Page } from "../parts/page";
import { PageEditor } from "../parts/page-editor";
import { StatusPosts } from "../parts/status-posts";
import { href, linkedField, readdress } from "../routes";
import { scrollToAnchor } from "../scroll-to-anchor";
import { Subscribers } from "../status-pages/subscribers";
import { plural } from "../time";
import { recreatedBy } from "../words";

export function StatusPages(): JSX.Element {
  const { data, error, reload } = useAll("/status-pages", 10);
  const [edited, setEdited] = useState<{ page?: StatusPage }>();
  const pages = data ?? [];
  const ownPages = pages.filter(({ team }) => mayEdit(team));
  const field = mayCreate() ? linkedField.value : "";
  const edit = (page?: StatusPage): void => {
    setEdited({ page });
    if (field) scrollToAnchor(`field-${field}`);
  };
  const done = (): void => {
    readdress(href("/status-pages"));
    setEdited(undefined);
    reload();
  };
  // A link to a setting opens the editor, unless there are several pages to choose from.
  useEffect(() => {
    if (field && data && data.length <= 1 && !edited) edit(data.find(({ team }) => mayEdit(team)));
  }, [field, data === undefined]);
  if (edited) return <Page title="Status pages"><PageEditor page={edited.page} done={done} /></Page>;
  return (
    <Page title="Status pages" actions={mayCreate() && <button type="button" class="button main" onClick={() => edit()}>New page</button>}>
      <Card title="Pages">
        {field && pages.length > 1 && <p class="hint caution" role="status">Select Edit on a status page to change this setting.</p>}
        {pages.length > 0 ? (
          <ul class="lines">
            {pages.map((page) => <PageLine key={page.id} page={page} edit={edit} reload={reload} />)}
          </ul>
        ) : <Nothing error={error} loaded={data !== undefined}>No status pages yet. Create one to share your service status with customers.</Nothing>}
      </Card>
      {pages.length > 0 && <StatusPosts title="Posts" pages={pages} />}
      {ownPages.length > 0 && <Subscribers pages={ownPages} />}
    </Page>
  );
}

function PageLine({ page, edit, reload }: { page: StatusPage; edit: (page: StatusPage) => void; reload: () => void }): JSX.Element {
  return (
    <li class="channel" id={page.id}>
      <span class="grow">
        <b>{page.title}</b> <small>/status/{page.name}</small> {!page.published && <span class="badge">Not published</span>} {page.password && <span class="badge">Password protected</span>}
        {page.subscribers && <small class="message">{plural(page.subscribers.total, "subscriber")}</small>}
        {Boolean(page.subscribers?.failing) && <span class="rule">The latest update did not reach {plural(page.subscribers?.failing ?? 0, "subscriber")}.</span>}
        {page.unknown_monitors.length > 0 && <span class="rule">Monitor not found: {page.unknown_monitors.join(", ")}.</span>}
      </span>
      <span class="inline">
        {page.published && <a class="button small" href={`${BASE_PATH}/status/${page.name}`} target="_blank" rel="noreferrer">Open</a>}
        <Action needs="editor" team={page.team} class="button small" act={async () => edit(await answer(api.GET("/status-pages/{id}", byId(page.id))))}>Edit</Action>
        <Action needs="editor" team={page.team} class="button small" sure={`Delete ${page.title} and all of its posts and subscribers? Its address will stop working, and subscribers are not notified.${recreatedBy(page.source)}`} act={async () => { await api.DELETE("/status-pages/{id}", byId(page.id)); reload(); }}>Delete</Action>
      </span>
    </li>
  );
}
