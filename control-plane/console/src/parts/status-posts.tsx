// What people write on status pages.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import type { NewStatusUpdate, PostState, StatusPage, StatusPost } from "../api/types";
import { full } from "../time";
import { Action, Field, type Problems, Rest, Tabs, problemsOf } from "./form";
import { Card, Nothing } from "./page";
import { local } from "./when";

const KINDS = [["incident", "Incident"], ["maintenance", "Planned work"]] as const;
type Kind = (typeof KINDS)[number][0];
const STATES: Record<string, [string, string][]> = {
  incident: [["looking", "Looking into it"], ["found", "Cause found"], ["watching", "Watching the repair"], ["over", "Over"]],
  maintenance: [["under_way", "Under way"], ["over", "Over"]],
};

const isOver = (post: StatusPost): boolean =>
  post.updates.some((update) => update.state === "over") || (post.kind === "maintenance" && Date.parse(post.ends_at ?? "") < now());

export function StatusPosts({ pages }: { pages: StatusPage[] }): JSX.Element {
  const { data, error, reload } = useLoad("/status-posts", { query: { limit: 50 } }, 10);
  return (
    <Card title="Posts">
      <NewPost pages={pages} reload={reload} />
      {data && data.items.length > 0 ? (
        <ul class="lines">{data.items.map((post) => <Post key={post.id} post={post} reload={reload} />)}</ul>
      ) : <Nothing error={error} loaded={data !== undefined}>Nothing was written yet.</Nothing>}
    </Card>
  );
}

function Post({ post, reload }: { post: StatusPost; reload: () => void }): JSX.Element {
  const states = STATES[post.kind] ?? [];
  const [state, setState] = useState(states[0]?.[0] ?? "over");
  const [text, setText] = useState("");
  const write = async (): Promise<void> => {
    await api.POST("/status-posts/{id}/updates", { ...byId(post.id), body: { state: state as PostState, text } });
    setText("");
    reload();
  };
  const last = post.updates.at(-1);
  return (
    <li class="channel">
      <span class="grow">
        <b>{post.title}</b> <small>{post.page}, {full(post.starts_at)}{isOver(post) ? ", over" : ""}</small>
        {last && <small> · {last.text}</small>}
      </span>
      {!isOver(post) && (
        <>
          <select aria-label="State" value={state} onChange={(event) => setState(event.currentTarget.value)}>
            {states.map(([word, label]) => <option key={word} value={word}>{label}</option>)}
          </select>
          <input aria-label="What is new" placeholder="What is new" value={text} onInput={(event) => setText(event.currentTarget.value)} />
          <Action class="button small" act={write} disabled={text === ""}>Post</Action>
        </>
      )}
      <Action class="button small" sure={`Delete ${post.title}?`} act={async () => { await api.DELETE("/status-posts/{id}", byId(post.id)); reload(); }}>Delete</Action>
    </li>
  );
}

function NewPost({ pages, reload }: { pages: StatusPage[]; reload: () => void }): JSX.Element {
  const [kind, setKind] = useState<Kind>("incident");
  const [page, setPage] = useState(pages[0]?.name ?? "");
  const [parts, setParts] = useState<string[]>([]);
  const [title, setTitle] = useState("");
  const [text, setText] = useState("");
  const [from, setFrom] = useState(local(now() + 86_400_000));
  const [to, setTo] = useState(local(now() + 90_000_000));
  const [problems, setProblems] = useState<Problems>({});
  const all = pages.find((one) => one.name === page)?.groups.flatMap((group) => group.parts.map((part) => part.name)) ?? [];
  const add = async (): Promise<void> => {
    const planned = kind === "maintenance" ? { starts_at: new Date(from).toISOString(), ends_at: new Date(to).toISOString() } : {};
    const updates: NewStatusUpdate[] = [{ state: kind === "maintenance" ? "planned" : "looking", text }];
    try {
      await api.POST("/status-posts", { body: { page, kind, title, parts, updates, ...planned } });
      setProblems({});
      setTitle("");
      setText("");
      setParts([]);
      reload();
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  return (
    <details class="sunken">
      <summary>Write a post</summary>
      <Tabs label="Kind" value={kind} options={KINDS} choose={setKind} />
      <div class="grid">
        <Field label="Page" name="page" problems={problems}>
          <select value={page} onChange={(event) => { setPage(event.currentTarget.value); setParts([]); }}>
            {pages.map((one) => <option key={one.id} value={one.name}>{one.title}</option>)}
          </select>
        </Field>
        <Field label="Title" name="title" problems={problems}>
          <input placeholder="Card payments fail" value={title} onInput={(event) => setTitle(event.currentTarget.value)} />
        </Field>
        {kind === "maintenance" && (
          <>
            <Field label="From" name="starts_at" problems={problems}>
              <input type="datetime-local" value={from} onInput={(event) => setFrom(event.currentTarget.value)} />
            </Field>
            <Field label="Until" name="ends_at" problems={problems}>
              <input type="datetime-local" value={to} onInput={(event) => setTo(event.currentTarget.value)} />
            </Field>
          </>
        )}
      </div>
      <Field label="What customers should know" name="updates" problems={problems}>
        <textarea rows={3} value={text} onInput={(event) => setText(event.currentTarget.value)} />
      </Field>
      <div class="inline" role="group" aria-label="Parts">
        {all.map((part) => (
          <label key={part}>
            <input type="checkbox" checked={parts.includes(part)} onChange={() => setParts(parts.includes(part) ? parts.filter((one) => one !== part) : [...parts, part])} /> {part}
          </label>
        ))}
      </div>
      <Rest problems={problems} shown={["page", "title", "starts_at", "ends_at", "updates"]} />
      <Action class="button main" act={add} disabled={title === "" || text === ""}>Post</Action>
    </details>
  );
}
