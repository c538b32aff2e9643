// Writes a post, adds an update to it, and corrects it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { api, byId, now } from "../api/client";
import type { Incident, PostKind, StatusPage, StatusPost } from "../api/types";
import { STATES, componentsOf, impactAfter, sentState, shownState, stateOf } from "./posts";
import { instant, wallTime } from "../datetime-local";
import { useDraft } from "../parts/use-draft";
import { Form, Tabs } from "../parts/form";
import { SelectField, TimeField } from "../parts/inputs";
import { Repeated } from "../parts/field-list";
import { type News, NewsFields, type Subject, SubjectFields } from "./post-fields";

const KINDS = [
  ["incident", "Incident"],
  ["maintenance", "Scheduled maintenance"],
] as const;
const HOUR_MS = 3_600_000;

const shownFields = (kind: PostKind): string[] => [
  "page",
  "title",
  "starts_at",
  "updates",
  ...(kind === "maintenance" ? ["ends_at"] : []),
];

/** The components of a page that have the monitor of an incident, also after a rename. */
function affected(page?: StatusPage, incident?: Incident): string[] {
  const name = incident && live.value?.items.get(incident.subject.id)?.name;
  return componentsOf(page)
    .filter((part) => name && part.monitors?.includes(name))
    .map((part) => part.name);
}

function startOf(kind: PostKind): {
  kind: PostKind;
  state: News["state"];
  from: string;
  to: string;
} {
  const start = now() + (kind === "maintenance" ? 24 * HOUR_MS : 0);
  return { kind, state: STATES[kind][0], from: wallTime(start), to: wallTime(start + HOUR_MS) };
}

export function NewPost({
  pages,
  incident,
  done,
}: {
  pages: StatusPage[];
  incident?: Incident;
  done: () => void;
}): JSX.Element {
  const [draft, change] = useDraft<Subject & News & { kind: PostKind; page: string }>(() => {
    const page = pages.find((one) => affected(one, incident).length > 0) ?? pages[0];
    const parts = affected(page, incident);
    const start = startOf("incident");
    if (incident) start.from = wallTime(incident.started_at);
    if (incident?.end?.kind === "recovered") start.state = "over";
    const impact: News["impact"] = incident?.verdict === "degraded" ? "degraded" : "disrupted";
    return {
      ...start,
      impact,
      page: page?.name ?? "",
      parts,
      title: parts.length > 0 ? `Issues with ${parts.join(", ")}` : "",
      text: "",
    };
  });
  const { page, kind, title, parts, state, text } = draft;
  const named = (name: string): StatusPage | undefined => pages.find((one) => one.name === name);
  const send = async (): Promise<void> => {
    const starts_at =
      incident && draft.from === wallTime(incident.started_at) ? undefined : instant(draft.from);
    const ends_at = kind === "maintenance" ? instant(draft.to) : undefined;
    // A post that is written afterwards lasts as long as its incident did.
    const at = state === "over" ? incident?.resolved_at : undefined;
    const impact = kind === "incident" ? draft.impact : undefined;
    await api.POST("/status-posts", {
      body: {
        page,
        kind,
        title,
        parts,
        starts_at,
        ends_at,
        incident_id: incident?.id,
        updates: [{ at, ...sentState(state), impact, text }],
      },
    });
    done();
  };
  return (
    <Form send={send} submit="Post" cancel={done} shown={shownFields(kind)}>
      {(problems) => (
        <>
          {!incident && (
            <Tabs
              label="Type"
              value={kind}
              options={KINDS}
              choose={(next) => change(startOf(next))}
            />
          )}
          <SelectField
            label="Page"
            name="page"
            problems={problems}
            options={pages.map((one) => one.name)}
            words={Object.fromEntries(pages.map((one) => [one.name, one.title]))}
            value={page}
            change={(next) => change({ page: next, parts: affected(named(next), incident) })}
          />
          <SubjectFields
            kind={kind}
            page={named(page)}
            value={draft}
            change={change}
            problems={problems}
          />
          <NewsFields
            kind={kind}
            at="updates[0]."
            value={draft}
            change={change}
            problems={problems}
          />
        </>
      )}
    </Form>
  );
}

export function NewUpdate({
  post,
  first = {},
  done,
}: {
  post: StatusPost;
  first?: Partial<News>;
  done: () => void;
}): JSX.Element {
  // Until a state is chosen, it follows the post, which a colleague may update.
  const [typed, change] = useDraft(() => first);
  const news = {
    state: typed.state ?? stateOf(post, now()),
    impact: typed.impact ?? impactAfter(post.updates),
    text: typed.text ?? "",
  };
  const send = async (): Promise<void> => {
    await api.POST("/status-posts/{id}/updates", {
      ...byId(post.id),
      body: { ...sentState(news.state), impact: typed.impact, text: news.text },
    });
    done();
  };
  return (
    <Form send={send} submit="Post" cancel={done} shown={["state", "text"]}>
      {(problems) => (
        <NewsFields kind={post.kind} value={news} change={change} problems={problems} />
      )}
    </Form>
  );
}

export function PostCorrection({
  post,
  page,
  done,
}: {
  post: StatusPost;
  page?: StatusPage;
  done: () => void;
}): JSX.Element {
  const [{ id, revision, kind, ...stored }] = useState(post);
  const [draft, change] = useDraft(() => ({
    title: post.title,
    parts: post.parts,
    from: wallTime(post.starts_at),
    to: post.ends_at ? wallTime(post.ends_at) : "",
  }));
  const [updates, setUpdates] = useState<(News & { at: string; time: string })[]>(() =>
    post.updates.map((update) => ({
      at: update.at,
      time: wallTime(update.at),
      state: shownState(update),
      impact: update.impact,
      text: update.text,
    })),
  );
  const blank = {
    at: new Date(now()).toISOString(),
    time: wallTime(now()),
    state: stateOf(post, now()),
    text: "",
  };
  const send = async (): Promise<void> => {
    const times = {
      starts_at: instant(draft.from, stored.starts_at),
      ends_at: kind === "maintenance" ? instant(draft.to, stored.ends_at) : undefined,
    };
    const body = {
      ...times,
      title: draft.title,
      parts: draft.parts,
      updates: updates.map(({ time, at, state, impact, text }) => ({
        at: instant(time, at),
        ...sentState(state),
        impact,
        text,
      })),
    };
    await api.PATCH("/status-posts/{id}", { ...byId(id, revision), body });
    done();
  };
  return (
    <Form send={send} submit="Save" cancel={done} shown={shownFields(kind)}>
      {(problems) => (
        <>
          <SubjectFields
            kind={kind}
            page={page}
            value={draft}
            change={change}
            problems={problems}
          />
          <Repeated
            noun="Update"
            add="Add an update without notifying"
            blank={blank}
            value={updates}
            change={setUpdates}
          >
            {(update, changeUpdate, place) => (
              <>
                <TimeField
                  label="Time"
                  name={`updates[${place}].at`}
                  problems={problems}
                  value={update.time}
                  change={(time) => changeUpdate({ time })}
                />
                <NewsFields
                  kind={kind}
                  at={`updates[${place}].`}
                  value={{ ...update, impact: impactAfter(updates.slice(0, place + 1)) }}
                  change={changeUpdate}
                  problems={problems}
                />
              </>
            )}
          </Repeated>
          <p class="hint">Subscribers are not notified of edits.</p>
        </>
      )}
    </Form>
  );
}
