// What people write on status pages: all posts, or those of one incident.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import { mayEdit } from "../api/me";
import type { Incident, StatusPage, StatusPost } from "../api/types";
import { COMPONENT_STATES, impactAfter, stateNames, currentPostState } from "../status-pages/posts";
import { href } from "../routes";
import { full, plural } from "../time";
import { Action } from "./form";
import { Card, Nothing } from "./page";
import { NewPostForm, NewUpdateForm, EditPostForm } from "../status-pages/post-forms";

const CANCELLATION = { state: "cancelled", text: "This maintenance has been cancelled." } as const;

export function StatusPosts({ title, pages, incident }: { title: string; pages: StatusPage[]; incident?: Incident }): JSX.Element {
  const [cursor, setCursor] = useState<string>();
  const [isWriting, setWriting] = useState(false);
  const { data, error, reload } = useLoad("/status-posts", { query: { cursor, incident_id: incident?.id } }, 10);
  // A post that was written ahead or afterwards has an id of another time.
  const posts = (data?.items ?? []).toSorted((a, b) => Date.parse(b.starts_at) - Date.parse(a.starts_at));
  const ownPages = pages.filter(({ team }) => mayEdit(team));
  // The list of monitors says which components an incident affects.
  const write = <button type="button" class="button small" disabled={incident && !live.value} onClick={() => setWriting(true)}>New post</button>;
  return (
    <Card id="posts" title={title} aside={ownPages.length > 0 && !isWriting && write}>
      {isWriting && <div class="sunken"><NewPostForm pages={ownPages} incident={incident} onDone={() => { setWriting(false); setCursor(undefined); reload(); }} /></div>}
      {posts.length > 0 ? (
        <ul class="lines">{posts.map((post) => <Post key={post.id} post={post} page={pages.find((page) => page.name === post.page)} incident={incident} reload={reload} />)}</ul>
      ) : !isWriting && <Nothing error={error} loaded={data !== undefined}>No posts yet.</Nothing>}
      <div class="inline">
        {cursor && <button type="button" class="button small" onClick={() => setCursor(undefined)}>Newest posts</button>}
        {data?.next_cursor && <button type="button" class="button small" onClick={() => setCursor(data.next_cursor ?? undefined)}>Older posts</button>}
      </div>
    </Card>
  );
}

function Post({ post, page, incident, reload }: { post: StatusPost; page?: StatusPage; incident?: Incident; reload: () => void }): JSX.Element {
  const [form, setForm] = useState<"update" | "cancellation" | "correction">();
  const state = currentPostState(post, now());
  const impact = post.kind === "incident" && state !== "over" ? impactAfter(post.updates) : undefined;
  const done = (): void => {
    setForm(undefined);
    reload();
  };
  return (
    <li class="channel">
      <div class="grow">
        <b>{post.title}</b> <span class="badge">{stateNames(post.kind)[state]}</span>{" "}
        {impact && <span class={impact === "degraded" ? "badge degraded" : "badge down"}>{COMPONENT_STATES[impact]}</span>}
        <p class="hint">{page?.title ?? post.page}, {full(post.starts_at)}{post.incident_id && !incident && <>, <a href={href(`/incidents/${post.incident_id}`)}>view incident</a></>}{post.from_window && ", from a recurring maintenance window"}</p>
        <p class="post-text">{post.updates.at(-1)?.text}</p>
        {post.queued_notifications && <p class="hint caution">{plural(post.queued_notifications, "notification")} to subscribers not delivered yet.</p>}
        {page?.published === false && <p class="hint caution">This page is not published, so visitors and subscribers don't see the post.</p>}
        {incident?.end?.kind === "recovered" && state !== "over" && <span class="rule">The incident is resolved, but this post is still open on the status page.</span>}
      </div>
      {mayEdit(page?.team) && !form && (
        <span class="inline">
          {state !== "over" && state !== "cancelled" && <button type="button" class="button small" onClick={() => setForm("update")}>Add an update</button>}
          {state === "planned" && <button type="button" class="button small" onClick={() => setForm("cancellation")}>Cancel maintenance</button>}
          <button type="button" class="button small" onClick={() => setForm("correction")}>Edit</button>
          <Action class="button small" sure={`Delete ${post.title}?${state === "planned" ? " Subscribers are not notified. To notify them, cancel the maintenance instead." : ""}`} act={async () => { await api.DELETE("/status-posts/{id}", byId(post.id)); reload(); }}>Delete</Action>
        </span>
      )}
      {form && (
        <div class="sunken whole-line">
          {form === "correction" ? <EditPostForm post={post} page={page} onDone={done} /> : <NewUpdateForm post={post} initial={form === "cancellation" ? CANCELLATION : undefined} onDone={done} />}
          {form === "cancellation" && post.from_window && <p class="hint">This changes only the status page. The window still suppresses notifications.</p>}
        </div>
      )}
    </li>
  );
}
