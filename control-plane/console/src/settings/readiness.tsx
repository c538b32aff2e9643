// The production readiness checklist.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import type { ReadinessItem } from "../api/types";
import { BASE_PATH } from "../base";
import { Badge } from "../parts/glyph";
import { Card, Nothing } from "../parts/page";
import "./readiness.css";

const REFRESH_SECONDS = 10;

export function ReadinessChecklist(): JSX.Element {
  const { data, error } = useLoad("/readiness", {}, REFRESH_SECONDS);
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
          <ChecklistItem key={item.id} item={item} />
        ))}
      </ul>
    </Card>
  );
}

const ChecklistItem = ({ item }: { item: ReadinessItem }): JSX.Element => (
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
    </div>
    {item.fix && (
      <a class="button small" href={BASE_PATH + item.link} aria-label={`Fix: ${item.title}`}>
        Fix
      </a>
    )}
  </li>
);
