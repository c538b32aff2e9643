// Creates and changes a monitor: as a form, or as the JSON that the API takes.
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { askNow } from "../api/board";
import { Refused, answer, api, byId } from "../api/client";
import type { MonitorSpec } from "../api/types";
import { Both, type Change, changes } from "../parts/both";
import { FromCurl } from "../parts/curl";
import { Action, Field, type Problems, Rest, Tabs, problemsOf } from "../parts/form";
import { Fields, SHOWN, type Spec } from "../parts/monitor-fields";
import { Card, Nothing, Page } from "../parts/page";
import { Try } from "../parts/try";
import { go, href, query } from "../routes";

const NEW: Spec = { kind: "http", target: "", name: "", interval: "30s" };
/** What the API says of a monitor and does not take back. */
const OWN = ["id", "revision", "created_at", "updated_at", "state", "warnings"];

interface Known {
  spec: Spec;
  etag: string | null;
}

async function load(id: string): Promise<Known> {
  const body = await answer(api.GET("/monitors/{id}", byId(id)));
  return { spec: Object.fromEntries(Object.entries(body).filter(([name]) => !OWN.includes(name))), etag: `"${body.revision}"` };
}

export function EditPage({ id }: { id: string | null }): JSX.Element {
  const [known, setKnown] = useState<Known | null>(id ? null : { spec: { ...NEW, target: query.value.get("target") ?? "" }, etag: null });
  const [error, setError] = useState("");
  useEffect(() => {
    if (!id) return;
    load(id)
      .then(setKnown)
      .catch((refused: Error) => setError(refused.message));
  }, [id]);
  const title = id ? `Edit ${known?.spec.name ?? ""}` : "New monitor";
  if (!known) return <Page title={title}><Nothing error={error} loaded={false}> </Nothing></Page>;
  return <Editor id={id} title={title} first={known} />;
}

function Editor({ id, title, first }: { id: string | null; title: string; first: Known }): JSX.Element {
  const [base, setBase] = useState(first);
  /** What somebody else saved meanwhile, and what was changed here. */
  const [clash, setClash] = useState<{ theirs: Known; mine: Change[] } | null>(null);
  const [spec, setSpec] = useState(first.spec);
  const [text, setText] = useState<string | null>(null);
  const [problems, setProblems] = useState<Problems>({});
  const written = (): Spec => (text === null ? spec : (JSON.parse(text) as Spec));
  const save = async (): Promise<void> => {
    try {
      const body = written() as MonitorSpec;
      const headers: Record<string, string> = base.etag ? { "If-Match": base.etag } : {};
      const saved = id ? await answer(api.PUT("/monitors/{id}", { ...byId(id), body, headers })) : await answer(api.POST("/monitors", { body }));
      askNow();
      go(`/monitors/${saved.id}`);
    } catch (refused) {
      if (id && refused instanceof Refused && refused.status === 412) setClash({ theirs: await load(id), mine: changes(base.spec, written()) });
      else setProblems(problemsOf(refused));
    }
  };
  /** Goes on from what is saved, with these changes. */
  const goOn = (mine: Change[]): void => {
    if (!clash) return;
    const next = { ...clash.theirs.spec, ...Object.fromEntries(mine.map(({ field, to }) => [field, to])) };
    setBase(clash.theirs);
    setClash(null);
    setSpec(next);
    setText(text === null ? null : JSON.stringify(next, null, 2));
  };
  // The id lets the server fill in secrets that it does not show. A name can wait.
  const tried = (): object => {
    const body = written() as MonitorSpec;
    return { ...body, name: body.name || "unnamed", ...(id ? { id } : {}) };
  };
  const view = (json: boolean): void => {
    if (json) setText(JSON.stringify(spec, null, 2));
    else if (text !== null) {
      try {
        setSpec(JSON.parse(text) as Spec);
        setText(null);
        setProblems({});
      } catch (broken) {
        setProblems({ "": `This is not JSON: ${(broken as Error).message}` });
      }
    }
  };
  const tabs = [["form", "Form"], ["json", "JSON"]] as const;
  return (
    <Page title={title} under={["Monitors", "/"]} actions={<Tabs label="View" value={text === null ? "form" : "json"} options={tabs} choose={(word) => view(word === "json")} />}>
      <div class="editing">
      <Card class="editor">
        {!id && text === null && spec.kind === "http" && <FromCurl spec={spec} change={(part) => setSpec({ ...spec, ...part })} />}
        {text === null ? <Fields spec={spec} problems={problems} change={(part) => setSpec({ ...spec, ...part })} /> : (
          <Field label="The monitor as the API takes it" name="json" problems={problems}>
            <textarea rows={24} spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} />
          </Field>
        )}
        <Rest problems={problems} shown={text === null ? SHOWN : []} />
        {clash && <Both mine={clash.mine} theirs={changes(base.spec, clash.theirs.spec)} goOn={goOn} />}
        <div class="inline">
          <Action class="button main" act={save}>{id ? "Save" : "Create monitor"}</Action>
          <a class="button" href={href(id ? `/monitors/${id}` : "/")}>Cancel</a>
        </div>
      </Card>
      {spec.kind !== "heartbeat" && <Try monitor={tried} refuse={setProblems} />}
      </div>
    </Page>
  );
}
