// Lists the notes on an incident, and lets editors add one.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId, now } from "../api/client";
import { useLoad } from "../api/load";
import { mayEdit } from "../api/me";
import { Action } from "../parts/form";
import { Card } from "../parts/page";
import { Time } from "../parts/time";
import { useUnsavedGuard } from "../parts/unsaved";
import type { Team } from "../auth/teams";
import "./timeline.css";

export function IncidentNotes({ id, team }: { id: string; team: Team }): JSX.Element {
  const { data, reload } = useLoad("/incidents/{id}/comments", { path: { id } }, 10);
  const [text, setText] = useState("");
  const form = useUnsavedGuard<HTMLDivElement>(() => text.trim() !== "");

  const addNote = async (): Promise<void> => {
    await api.POST("/incidents/{id}/comments", { ...byId(id), body: { text } });
    setText("");
    reload();
  };

  return (
    <Card title="Notes" aside={<small>Notes are included in the post-mortem.</small>}>
      <ul class="notes">
        {data?.items.map((note) => (
          <li key={note.number}>
            <small>
              {note.author.email ?? "Unknown user"} <Time at={note.at} now={now()} />
            </small>
            <p>{note.text}</p>
          </li>
        ))}
      </ul>
      {mayEdit(team) ? (
        <div ref={form} class="inline">
          <textarea
            rows={2}
            aria-label="Note"
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
          <Action act={addNote} disabled={text.trim() === ""}>
            Add
          </Action>
        </div>
      ) : (
        data?.items.length === 0 && <p class="hint">No notes yet.</p>
      )}
    </Card>
  );
}
