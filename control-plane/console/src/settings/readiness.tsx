// The production readiness checklist.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { useRead } from "../api/load";
import type { ReadinessItem } from "../api/types";
import { BASE_PATH } from "../base";
import { Action } from "../parts/form";
import { Badge } from "../parts/glyph";
import { Card, Nothing } from "../parts/page";
import { BackupPassphrase, confirmPrecaution } from "./backup-passphrase";
import "./readiness.css";

export function ReadinessChecklist(): JSX.Element {
  // Don't poll: each request signs in to the SMTP server, and repeated failures can lock an account.
  const [isChecking, setChecking] = useState(false);
  const { data, error, reload } = useRead("readiness", () => {
    setChecking(true);
    return answer(api.GET("/readiness")).finally(() => setChecking(false));
  });
  if (!data || error) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }

  const readyCount = data.items.filter((item) => item.ready).length;

  return (
    <Card
      title="Production readiness"
      aside={
        <span class="inline">
          <small role="status">
            {readyCount} of {data.items.length} ready
          </small>
          <button
            type="button"
            class="button small"
            disabled={isChecking}
            aria-busy={isChecking}
            onClick={reload}
          >
            Check again
          </button>
        </span>
      }
    >
      <ul class="lines readiness">
        {data.items.map((item) => (
          <ChecklistItem key={item.id} item={item} reload={reload} />
        ))}
      </ul>
    </Card>
  );
}

interface ChecklistItemProps {
  item: ReadinessItem;
  reload: () => void;
}

const ChecklistItem = ({ item, reload }: ChecklistItemProps): JSX.Element => (
  <li>
    <div>
      <b>{item.title}</b>{" "}
      <Badge state={item.ready ? "up" : "degraded"}>
        {item.ready ? "Ready" : "Needs attention"}
      </Badge>
      <p>{item.summary}</p>
      {item.fix && (
        <p class="hint">
          {item.fix
            .split("`")
            .map((text, index) => (index % 2 ? <code key={text}>{text}</code> : text))}
        </p>
      )}
      {item.id === "backup_passphrase" && <BackupPassphrase onStored={reload} />}
      {item.id === "backup_copy" && item.fix && (
        <Action
          class="button small"
          act={() => confirmPrecaution("copy").then(reload)}
          needs="owner"
        >
          I copy the backups to another host
        </Action>
      )}
    </div>
    {item.fix && (
      <a class="button small" href={BASE_PATH + item.link} aria-label={`Fix: ${item.title}`}>
        Fix
      </a>
    )}
  </li>
);
