// The production readiness checklist.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import type { ReadinessItem } from "../api/types";
import { BASE_PATH } from "../base";
import { Action } from "../parts/form";
import { Badge } from "../parts/glyph";
import { Card, Nothing } from "../parts/page";
import { BackupPassphrase, confirmPrecaution } from "./backup-passphrase";
import "./readiness.css";

const REFRESH_SECONDS = 10;

export function ReadinessChecklist(): JSX.Element {
  const { data, error, reload } = useLoad("/readiness", {}, REFRESH_SECONDS);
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
        <small>
          {readyCount} of {data.items.length} ready
        </small>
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
