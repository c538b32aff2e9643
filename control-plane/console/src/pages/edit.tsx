// Creates, clones and changes a monitor: as a form, or as the JSON that the API takes.
import { computed } from "@preact/signals";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { askNow, live, regionNames } from "../api/board";
import { Refused, answer, api, byId } from "../api/client";
import { Subject, all, useRead } from "../api/load";
import { defaultLabels, defaultTeam, mayCreate, mayEdit, me } from "../api/me";
import { useSaveEdit, writableFields } from "../api/save-edit";
import { type Monitor, type MonitorSpec, kindValues } from "../api/types";
import { ResponsePreview } from "../monitor-form/response-preview";
import { applyConnectionString } from "../monitor-form/connection-string";
import { CurlImport } from "../monitor-form/curl";
import { SECTIONS, defaultInterval, withKind } from "../monitor-form/fields";
import { type MonitorDraft, fieldPaths, isObject, visibleFields } from "../monitor-form/field";
import { uniqueName, suggestedName, normaliseTarget } from "../monitor-form/normalise";
import { FormSections } from "../monitor-form/sections";
import { CodeEditor } from "../monitor-form/text-control";
import { Cancelled } from "../parts/confirm-dialog";
import { Action, type Problems, Rest, Tabs, problemsOf } from "../parts/form";
import { Card, Nothing, Page } from "../parts/page";
import { Try } from "../parts/try";
import { useUnsavedGuard } from "../parts/unsaved";
import { go, href, query } from "../routes";
import { selectEditedMarker } from "../secrets/marker";
import { ManagedAsCodeNotice } from "../settings/sources";

const VIEWS = [["form", "Form"], ["json", "JSON"]] as const;

interface Known {
  spec: MonitorDraft;
  monitor?: Monitor;
  restored?: { revision: number; spec: MonitorDraft };
}

const hasBoard = computed(() => live.value !== null);
const otherNames = (id: string | null): Set<string> => new Set([...(live.peek()?.items.values() ?? [])].filter((item) => item.id !== id).map(({ name }) => name));

async function load(id: string): Promise<Known> {
  const monitor = await answer(api.GET("/monitors/{id}", byId(id)));
  return { spec: writableFields(monitor), monitor };
}

/** Loads the monitor with the settings of an earlier revision. Saving them is an ordinary edit, which never pauses or resumes it. */
async function loadRevision(id: string, revision: number): Promise<Known> {
  const [current, revisions] = await Promise.all([load(id), all("/monitors/{id}/revisions", undefined, { id })]);
  const earlier = revisions.find((candidate) => candidate.revision === revision);
  if (!earlier) throw new Error(`Revision ${revision} is no longer stored.`);
  return { ...current, restored: { revision, spec: { ...earlier.spec, enabled: current.spec.enabled } } };
}

/** With a title, the name of a copy follows that title. */
const copyOf = (spec: MonitorDraft): MonitorDraft => (spec.title ? { ...spec, name: undefined, title: `${spec.title} (copy)` } : { ...spec, name: uniqueName(`${spec.name}-copy`, otherNames(null)) });

export function EditPage({ id }: { id: string | null }): JSX.Element {
  const stored = id ?? query.value.get("clone") ?? undefined;
  const revision = Number(query.value.get("revision"));
  const { data, error } = useRead(stored ? `${stored} ${revision}` : null, () => (id && revision ? loadRevision(id, revision) : load(stored ?? "")));
  const title = stored ? `${id ? "Edit" : "Clone"} ${data?.spec.title ?? data?.spec.name ?? ""}` : "New monitor";
  if (!mayCreate()) return <Page title={title}><Nothing error="" loaded={Boolean(me.value)}>You need the editor role to create or edit monitors.</Nothing></Page>;
  if (data && !mayEdit(data.spec.labels?.team)) return <Page title={title}><Nothing error="" loaded>This monitor does not belong to your teams.</Nothing></Page>;
  // The name of a clone depends on the names that exist.
  if (stored && !(data && (id || hasBoard.value))) return <Page title={title}><Nothing error={error} loaded={false}> </Nothing></Page>;
  const kind = kindValues.find((value) => value === query.value.get("kind")) ?? "http";
  const fresh: MonitorDraft = data ? copyOf(data.spec) : { ...withKind({}, kind), target: query.value.get("target") ?? "", interval: defaultInterval(kind), ...(defaultTeam() && { labels: defaultLabels() }) };
  return (
    <Subject.Provider value={regionNames.value}>
      <Editor key={stored ?? kind} id={id} stored={stored} title={title} first={id && data ? data : { spec: fresh }} />
    </Subject.Provider>
  );
}

function parse(text: string): MonitorDraft {
  try {
    const spec: unknown = JSON.parse(text);
    if (isObject(spec) && !Array.isArray(spec)) return spec;
  } catch (broken) {
    throw new Error(`Invalid JSON: ${(broken as Error).message}`);
  }
  throw new Error("The monitor definition must be a JSON object.");
}

function completed(typed: MonitorDraft, id: string | null): MonitorSpec {
  const { spec, problem } = applyConnectionString(typed);
  if (problem) throw new Refused(422, problem, [{ field: "target", rule: problem }]);
  return { ...spec, name: spec.name ?? uniqueName(suggestedName(spec), otherNames(id)), target: normaliseTarget(spec.kind ?? "http", spec.target ?? "") };
}

/** Fields that don't affect what the target responds. The response preview edits some of them. */
const NOT_IN_REQUEST = ["assert", "expect", "take", "measure", "warn", "title", "labels", "notify", "interval", "policy"];

function serialiseRequest(spec: MonitorDraft): string {
  const requestFields = (fields: object): [string, unknown][] => Object.entries(fields).filter(([name]) => !NOT_IN_REQUEST.includes(name));
  return JSON.stringify([requestFields(spec).filter(([name]) => name !== "name" && name !== "flow"), spec.flow?.steps?.map(requestFields)]);
}

interface EditorProps {
  id: string | null;
  /** The monitor whose secrets the form keeps: this one, or the original of a clone. */
  stored?: string;
  title: string;
  first: Known;
}

function Editor({ id, stored, title, first }: EditorProps): JSX.Element {
  const saveEdit = useSaveEdit("/monitors/{id}", first.monitor, { isWholeResource: true });
  const [spec, setSpec] = useState(first.restored?.spec ?? first.spec);
  const [text, setText] = useState<string | null>(null);
  const [problems, setProblems] = useState<Problems>({});
  const kind = spec.kind ?? "http";
  const [untouched] = useState(() => JSON.stringify(first.restored?.spec ?? first.spec, null, 2));
  const isDropped = useRef(false);
  const form = useUnsavedGuard<HTMLFormElement>(() => !isDropped.current && (text ?? JSON.stringify(spec, null, 2)) !== untouched);
  const dropDraft = (): void => {
    isDropped.current = true;
  };
  const written = (): MonitorSpec => (text === null ? completed(spec, id) : (parse(text) as MonitorSpec));
  const leaveField = (): void => setSpec((typed) => applyConnectionString(typed).spec);
  const save = async (): Promise<void> => {
    try {
      const body = written();
      const saved = id ? await saveEdit(body, (request) => answer(api.PUT("/monitors/{id}", request))) : await answer(api.POST("/monitors", { params: { query: { clone_of: stored } }, body }));
      dropDraft();
      askNow();
      go(`/monitors/${saved.id}`);
    } catch (refused) {
      setProblems(refused instanceof Cancelled ? {} : problemsOf(refused));
    }
  };
  // The id lets the server fill in secrets that it does not show. A name can wait.
  const tried = (): object => ({ ...written(), name: written().name || "unnamed", id: stored });
  const view = (word: string): void => {
    try {
      if (word === "form" && text !== null) setSpec(parse(text));
      setText(word === "form" ? null : (text ?? JSON.stringify(spec, null, 2)));
      setProblems({});
    } catch (broken) {
      setProblems(problemsOf(broken));
    }
  };
  return (
    <Page title={title} under={["Monitors", "/"]} actions={<Tabs label="View" value={text === null ? "form" : "json"} options={VIEWS} choose={view} />}>
      <div class="editing">
        <Card class="editor">
          <ManagedAsCodeNotice source={first.monitor?.source} />
          {first.restored && <p class="hint" role="status">This form shows revision {first.restored.revision}. Save it to restore those settings.{spec.enabled === false && " The monitor stays paused."}{JSON.stringify(spec).includes("__redacted__outdated__") && " Secrets have changed since then and old values aren't stored, so enter them again."}</p>}
          {!stored && text === null && kind === "http" && <CurlImport spec={spec} change={(part) => setSpec({ ...spec, ...part })} />}
          <form ref={form} onBeforeInput={selectEditedMarker} onFocusOut={leaveField} onSubmit={(event) => event.preventDefault()}>
            {text === null
              ? <FormSections sections={SECTIONS} kind={kind} values={spec} problems={problems} change={setSpec} />
              : <div class="field code"><CodeEditor label="Monitor definition (JSON)" value={text} change={setText} /></div>}
            <Rest problems={problems} shown={text === null ? visibleFields(SECTIONS, kind, spec).flatMap(fieldPaths) : []} />
            <div class="inline">
              <Action type="submit" class="button main" act={save}>{id ? "Save" : "Create monitor"}</Action>
              <a class="button" href={href(stored ? `/monitors/${stored}` : "/")} onClick={dropDraft}>Cancel</a>
            </div>
          </form>
        </Card>
        {kind !== "heartbeat" && <Try key={kind} draft={text ?? JSON.stringify(spec)} request={text ?? serialiseRequest(spec)} monitor={tried} refuse={setProblems} answers={(check) => text === null && <ResponsePreview check={check} spec={spec} change={setSpec} />} />}
      </div>
    </Page>
  );
}
