// Status pages: what customers see, and what people write there.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api, byId } from "../api/client";
import { useAll, useLoad } from "../api/load";
import { may } from "../api/me";
import type { StatusPage } from "../api/types";
import { BASE_PATH } from "../base";
import { Action } from "../parts/form";
import { Card, Nothing, Page } from "../parts/page";
import { PageEditor } from "../parts/page-editor";
import { StatusPosts } from "../parts/status-posts";

export function StatusPages(): JSX.Element {
  const { data, error, reload } = useAll("/status-pages", 10);
  const [edited, setEdited] = useState<{ page?: StatusPage }>();
  const pages = data ?? [];
  if (edited) return <Page title="Status pages"><PageEditor page={edited.page} done={() => { setEdited(undefined); reload(); }} /></Page>;
  return (
    <Page title="Status pages" actions={may("editor") && <button type="button" class="button main" onClick={() => setEdited({})}>New page</button>}>
      <Card title="Pages">
        {pages.length > 0 ? (
          <ul class="lines">
            {pages.map((page) => <PageLine key={page.id} page={page} edit={(newest) => setEdited({ page: newest })} reload={reload} />)}
          </ul>
        ) : <Nothing error={error} loaded={data !== undefined}>No status page yet. It tells customers what works, without your monitors' names.</Nothing>}
      </Card>
      {pages.length > 0 && <StatusPosts title="Posts" pages={pages} />}
      {pages.length > 0 && may("editor") && <Subscribers />}
    </Page>
  );
}

function PageLine({ page, edit, reload }: { page: StatusPage; edit: (page: StatusPage) => void; reload: () => void }): JSX.Element {
  return (
    <li class="channel" id={page.id}>
      <span class="grow">
        <b>{page.title}</b> <small>/status/{page.name}</small> {!page.published && <span class="badge">Not published</span>} {page.password && <span class="badge">Password</span>}
        {page.unknown_monitors.length > 0 && <span class="rule">No monitor is called {page.unknown_monitors.join(", ")}.</span>}
      </span>
      <span class="inline">
        {page.published && <a class="button small" href={`${BASE_PATH}/status/${page.name}`} target="_blank" rel="noreferrer">Open</a>}
        <Action needs="editor" class="button small" act={async () => edit(await answer(api.GET("/status-pages/{id}", byId(page.id))))}>Edit</Action>
        <Action needs="editor" class="button small" sure={`Delete ${page.title} with its posts and subscribers?`} act={async () => { await api.DELETE("/status-pages/{id}", byId(page.id)); reload(); }}>Delete</Action>
      </span>
    </li>
  );
}

/** Visible to those who may write posts. */
function Subscribers(): JSX.Element | null {
  const { data, reload } = useLoad("/status-subscribers", { query: { limit: 200 } }, 30);
  if (!data) {
    return null;
  }
  return (
    <Card title="Subscribers">
      {data.items.length > 0 ? (
        <ul class="lines">
          {data.items.map((one) => (
            <li class="channel" key={one.id}>
              <span class="grow">{one.address} <small>{one.page}</small></span>
              <Action class="button small" sure={`Unsubscribe ${one.address}?`} act={async () => { await api.DELETE("/status-subscribers/{id}", byId(one.id)); reload(); }}>Remove</Action>
            </li>
          ))}
        </ul>
      ) : <Nothing error={undefined} loaded>Nobody yet. Visitors subscribe on the page itself.</Nothing>}
      {data.next_cursor && <p>These are the first 200. <code>hyperverge status-pages subscribers</code> lists all.</p>}
    </Card>
  );
}
