// A channel's own title and text, with what they become.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { markRemoved } from "../api/merge-patch";
import type { Channel, ChannelPreview } from "../api/types";
import { Action, Field, type Problems, Rest, problemsOf } from "./form";
import { useUnsavedGuard } from "./unsaved";
import { did } from "./undo";

interface WordsProps {
  channel: Channel;
  save: (change: object) => Promise<void>;
}

export function Words({ channel, save }: WordsProps): JSX.Element {
  const [templates, setTemplates] = useState(channel.templates as { title?: string; text?: string });
  const [problems, setProblems] = useState<Problems>({});
  const [previewed, setPreviewed] = useState<{ templates: object; items: ChannelPreview["items"] }>();
  const shown = previewed?.templates === templates ? previewed.items : [];
  const [saved, setSaved] = useState(templates);
  const section = useUnsavedGuard<HTMLDetailsElement>(() => (templates.title ?? "") !== (saved.title ?? "") || (templates.text ?? "") !== (saved.text ?? ""));
  const given = Object.fromEntries(Object.entries(templates).filter(([, text]) => text.trim()));
  const attempt = async (act: () => Promise<void>): Promise<void> => {
    try {
      await act();
      setProblems({});
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  // Its words do not depend on where they go.
  const preview = async (): Promise<void> => {
    const draft = { kind: "email" as const, config: { to: ["somebody@example.com"] }, templates: given };
    setPreviewed({ templates, items: (await answer(api.POST("/channels/preview", { body: draft }))).items });
  };
  return (
    <details ref={section}>
      <summary>Message template</summary>
      <Field label="Title" name="templates.title" problems={problems} hint="Supports placeholders such as {{headline}} and {{labels.team}}.">
        <input placeholder="{{headline}}" value={templates.title ?? ""} onInput={(event) => setTemplates({ ...templates, title: event.currentTarget.value })} />
      </Field>
      <Field label="Text" name="templates.text" problems={problems}>
        <textarea rows={3} placeholder="{{details}}" value={templates.text ?? ""} onInput={(event) => setTemplates({ ...templates, text: event.currentTarget.value })} />
      </Field>
      <Rest problems={problems} shown={["templates"]} />
      <div class="inline">
        <Action class="button small" act={() => attempt(preview)}>Preview</Action>
        <Action class="button small" act={() => attempt(() => save({ templates: markRemoved(saved, given) }).then(() => { setSaved(templates); did("Message template saved."); }))}>Save</Action>
      </div>
      {shown.map(({ event, title, text }) => (
        <div class="told" key={event}>
          <b>{title}</b>
          <pre>{text}</pre>
        </div>
      ))}
    </details>
  );
}
