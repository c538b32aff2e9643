// A new place for notifications.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { Draft } from "../api/types";
import { ENTRIES, KINDS, type Kind, configOf } from "./channel-kinds";
import { Action, Field, type Problems, Rest, Tabs, problemsOf } from "./form";
import { SecretHint, SecretInput } from "./secret-hint";

export function NewChannel({ reload }: { reload: () => void }): JSX.Element {
  const [kind, setKind] = useState<Kind>("email");
  const [name, setName] = useState("");
  const [typed, setTyped] = useState<Record<string, string>>({});
  const [problems, setProblems] = useState<Problems>({});
  const [secret, setSecret] = useState("");
  const add = async (): Promise<void> => {
    const config = configOf(kind, typed) as Draft["config"];
    try {
      const body = await answer(api.POST("/channels", { body: { name, kind, config } }));
      setSecret(body.secret ?? "");
      setName("");
      setTyped({});
      setProblems({});
      reload();
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  return (
    <details class="sunken">
      <summary>Add a channel</summary>
      <form onSubmit={(event) => event.preventDefault()}>
        <Tabs label="Kind" value={kind} options={KINDS} choose={setKind} />
        <div class="grid">
          <Field label="Name" name="name" problems={problems}>
            <input placeholder="on-call" value={name} onInput={(event) => setName(event.currentTarget.value)} />
          </Field>
          {ENTRIES[kind].map(({ name: entry, label, example, hint, isLong, isFlag, isSecret }, index) => (
            <Field key={entry} label={label} name={`config.${entry}`} also={index === 0 && problems.config ? ["config"] : []} problems={problems} hint={hint ?? ""}>
              {isFlag
                ? <input type="checkbox" checked={Boolean(typed[entry])} onChange={(event) => setTyped({ ...typed, [entry]: event.currentTarget.checked ? "on" : "" })} />
                : isLong
                ? <textarea rows={3} placeholder={example} value={typed[entry] ?? ""} onInput={(event) => setTyped({ ...typed, [entry]: event.currentTarget.value })} />
                : isSecret
                ? <SecretInput placeholder={example} value={typed[entry] ?? ""} change={(text) => setTyped({ ...typed, [entry]: text })} />
                : <input placeholder={example} value={typed[entry] ?? ""} onInput={(event) => setTyped({ ...typed, [entry]: event.currentTarget.value })} />}
            </Field>
          ))}
        </div>
        {ENTRIES[kind].some((entry) => entry.isSecret) && <SecretHint fields="Tokens, keys and the URL of a webhook" />}
        <Rest problems={problems} shown={["name", "config"]} />
        <Action type="submit" class="button main" act={add}>Add</Action>
      </form>
      {secret && <p role="status">The webhook's secret, which is shown only now: <code>{secret}</code></p>}
    </details>
  );
}
