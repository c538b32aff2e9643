// Forms to create, update and edit status page posts.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { live } from "../api/board";
import { api, byId, now } from "../api/client";
import type { Incident, PostKind, StatusPage, StatusPost } from "../api/types";
import {
  STATES_BY_KIND,
  pageComponents,
  impactAfter,
  toApiState,
  toDisplayState,
  currentPostState,
} from "./posts";
import { fromDateTimeLocal, toDateTimeLocal } from "../datetime-local";
import { useDraft } from "../parts/use-draft";
import { Form, Tabs } from "../parts/form";
import { SelectField, TimeField } from "../parts/inputs";
import { FieldList } from "../parts/field-list";
import {
  type PostUpdateContent,
  PostUpdateFields,
  type PostDetails,
  PostDetailsFields,
} from "./post-fields";
import { useSaveEdit } from "../api/save-edit";

const KIND_OPTIONS = [
  ["incident", "Incident"],
  ["maintenance", "Scheduled maintenance"],
] as const;

const HOUR_MS = 3_600_000;

const inlineErrorFields = (kind: PostKind): string[] => [
  "page",
  "title",
  "starts_at",
  "updates",
  ...(kind === "maintenance" ? ["ends_at"] : []),
];

/**
 * Returns the status page components that contain the incident's monitor. The monitor is matched by
 * its current name.
 */
function affectedComponents(page?: StatusPage, incident?: Incident): string[] {
  const name = incident && live.value?.items.get(incident.subject.id)?.name;
  return pageComponents(page)
    .filter((component) => name && component.monitors?.includes(name))
    .map((component) => component.name);
}

function defaultsForKind(kind: PostKind): {
  kind: PostKind;
  state: PostUpdateContent["state"];
  from: string;
  to: string;
} {
  const startsAt = now() + (kind === "maintenance" ? 24 * HOUR_MS : 0);
  return {
    kind,
    state: STATES_BY_KIND[kind][0],
    from: toDateTimeLocal(startsAt),
    to: toDateTimeLocal(startsAt + HOUR_MS),
  };
}

interface NewPostFormProps {
  pages: StatusPage[];
  incident?: Incident;
  onDone: () => void;
}

export function NewPostForm({ pages, incident, onDone }: NewPostFormProps): JSX.Element {
  const [draft, change] = useDraft<
    PostDetails & PostUpdateContent & { kind: PostKind; page: string }
  >(() => {
    const page =
      pages.find((candidate) => affectedComponents(candidate, incident).length > 0) ?? pages[0];
    const parts = affectedComponents(page, incident);
    const defaults = defaultsForKind("incident");
    if (incident) defaults.from = toDateTimeLocal(incident.started_at);
    if (incident?.end?.kind === "recovered") defaults.state = "over";

    const impact: PostUpdateContent["impact"] =
      incident?.verdict === "degraded" ? "degraded" : "disrupted";

    return {
      ...defaults,
      impact,
      page: page?.name ?? "",
      parts,
      title: parts.length > 0 ? `Issues with ${parts.join(", ")}` : "",
      text: "",
    };
  });

  const { page, kind, title, parts, state, text } = draft;

  const findPage = (name: string): StatusPage | undefined =>
    pages.find((candidate) => candidate.name === name);

  const handleSubmit = async (): Promise<void> => {
    const starts_at =
      incident && draft.from === toDateTimeLocal(incident.started_at)
        ? undefined
        : fromDateTimeLocal(draft.from);
    const ends_at = kind === "maintenance" ? fromDateTimeLocal(draft.to) : undefined;

    // If the incident is already resolved, backdate the update to the time of resolution.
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
        updates: [{ at, ...toApiState(state), impact, text }],
      },
    });
    onDone();
  };

  return (
    <Form send={handleSubmit} submit="Post" cancel={onDone} shown={inlineErrorFields(kind)}>
      {(problems) => (
        <>
          {!incident && (
            <Tabs
              label="Type"
              value={kind}
              options={KIND_OPTIONS}
              choose={(newKind) => change(defaultsForKind(newKind))}
            />
          )}
          <SelectField
            label="Page"
            name="page"
            problems={problems}
            options={pages.map((candidate) => candidate.name)}
            optionLabels={Object.fromEntries(
              pages.map((candidate) => [candidate.name, candidate.title]),
            )}
            value={page}
            change={(pageName) =>
              change({ page: pageName, parts: affectedComponents(findPage(pageName), incident) })
            }
          />
          <PostDetailsFields
            kind={kind}
            page={findPage(page)}
            value={draft}
            change={change}
            problems={problems}
          />
          <PostUpdateFields
            kind={kind}
            pathPrefix="updates[0]."
            value={draft}
            change={change}
            problems={problems}
          />
        </>
      )}
    </Form>
  );
}

interface NewUpdateFormProps {
  post: StatusPost;
  initial?: Partial<PostUpdateContent>;
  onDone: () => void;
}

export function NewUpdateForm({ post, initial = {}, onDone }: NewUpdateFormProps): JSX.Element {
  // Store only the fields that the user has edited. The other fields are read from `post`, so they
  // stay current if someone else updates the post.
  const [edits, change] = useDraft(() => initial);
  const update = {
    state: edits.state ?? currentPostState(post, now()),
    impact: edits.impact ?? impactAfter(post.updates),
    text: edits.text ?? "",
  };

  const handleSubmit = async (): Promise<void> => {
    await api.POST("/status-posts/{id}/updates", {
      ...byId(post.id),
      body: { ...toApiState(update.state), impact: edits.impact, text: update.text },
    });
    onDone();
  };

  return (
    <Form send={handleSubmit} submit="Post" cancel={onDone} shown={["state", "text"]}>
      {(problems) => (
        <PostUpdateFields kind={post.kind} value={update} change={change} problems={problems} />
      )}
    </Form>
  );
}

interface EditPostFormProps {
  post: StatusPost;
  page?: StatusPage;
  onDone: () => void;
}

export function EditPostForm({ post, page, onDone }: EditPostFormProps): JSX.Element {
  const [{ kind, ...stored }] = useState(post);
  const saveEdit = useSaveEdit("/status-posts/{id}", post);
  const [draft, change] = useDraft(() => ({
    title: post.title,
    parts: post.parts,
    from: toDateTimeLocal(post.starts_at),
    to: post.ends_at ? toDateTimeLocal(post.ends_at) : "",
  }));

  const [updates, setUpdates] = useState<(PostUpdateContent & { at: string; time: string })[]>(() =>
    post.updates.map((update) => ({
      at: update.at,
      time: toDateTimeLocal(update.at),
      state: toDisplayState(update),
      impact: update.impact,
      text: update.text,
    })),
  );

  const emptyUpdate = {
    at: new Date(now()).toISOString(),
    time: toDateTimeLocal(now()),
    state: currentPostState(post, now()),
    text: "",
  };

  const handleSubmit = async (): Promise<void> => {
    const times = {
      starts_at: fromDateTimeLocal(draft.from, stored.starts_at),
      ends_at: kind === "maintenance" ? fromDateTimeLocal(draft.to, stored.ends_at) : undefined,
    };
    const body = {
      ...times,
      title: draft.title,
      parts: draft.parts,
      updates: updates.map(({ time, at, state, impact, text }) => ({
        at: fromDateTimeLocal(time, at),
        ...toApiState(state),
        impact,
        text,
      })),
    };
    await saveEdit(body, (request) => api.PATCH("/status-posts/{id}", request));
    onDone();
  };

  return (
    <Form send={handleSubmit} submit="Save" cancel={onDone} shown={inlineErrorFields(kind)}>
      {(problems) => (
        <>
          <PostDetailsFields
            kind={kind}
            page={page}
            value={draft}
            change={change}
            problems={problems}
          />
          <FieldList
            itemLabel="Update"
            addLabel="Add an update without notifying"
            emptyItem={emptyUpdate}
            value={updates}
            change={setUpdates}
          >
            {(update, changeUpdate, index) => (
              <>
                <TimeField
                  label="Time"
                  name={`updates[${index}].at`}
                  problems={problems}
                  value={update.time}
                  change={(time) => changeUpdate({ time })}
                />
                <PostUpdateFields
                  kind={kind}
                  pathPrefix={`updates[${index}].`}
                  value={{ ...update, impact: impactAfter(updates.slice(0, index + 1)) }}
                  change={changeUpdate}
                  problems={problems}
                />
              </>
            )}
          </FieldList>
          <p class="hint">Subscribers are not notified of edits.</p>
        </>
      )}
    </Form>
  );
}
