// Status pages: what customers see, and what people write there.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useLoad } from "../api/load";
import type { StatusPage } from "../api/types";
import { Action } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page } from "../parts/page";
import { PageEditor } from "../parts/page-editor";
import { StatusPosts } from "../parts/status-posts";
import { BASE_PATH } from "../base";

export function StatusPages(): JSX.Element {
  const { data, error, reload } = useLoad("/status-pages", { query: { limit: 100 } }, 10);
  const [edited, setEdited] = useState<string | null>(null);
  const pages = data?.items ?? [];
  const done = (): void => {
    setEdited(null);
    reload();
  };
  return (
    <Page title="Status pages">
      <Card title="Pages">
        {pages.length > 0 ? (
          <ul class="lines">
            {pages.map((page) => <PageLine key={page.id} page={page} edit={() => setEdited(page.id)} reload={reload} />)}
          </ul>
        ) : <Nothing error={error} loaded={data !== undefined}>No status page yet. It tells customers what works, without your monitors' names.</Nothing>}
        {edited === null && <button type="button" class="button" onClick={() => setEdited("")}>New page</button>}
      </Card>
      {edited !== null && <PageEditor key={edited} page={pages.find((page) => page.id === edited) ?? null} done={done} />}
      {pages.length > 0 && <StatusPosts pages={pages} />}
      {pages.length > 0 && <Subscribers />}
    </Page>
  );
}

function PageLine({ page, edit, reload }: { page: StatusPage; edit: () => void; reload: () => void }): JSX.Element {
  return (
    <li class="channel">
      <Glyph state={page.published ? "up" : "paused"} />
      <span class="grow">
        <b>{page.title}</b> <small>/status/{page.name}{page.published ? "" : ", not published"}</small>
        {page.unknown_monitors.length > 0 && <span class="rule">no monitor is called {page.unknown_monitors.join(", ")}</span>}
      </span>
      {page.published && <a class="button small" href={`${BASE_PATH}/status/${page.name}`} target="_blank" rel="noreferrer">Open</a>}
      <button type="button" class="button small" onClick={edit}>Edit</button>
      <Action class="button small" sure={`Delete ${page.title} with its posts?`} act={async () => { await api.DELETE("/status-pages/{id}", byId(page.id)); reload(); }}>Delete</Action>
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
