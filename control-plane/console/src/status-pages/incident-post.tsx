// Shows the status page posts about an incident.
import type { JSX } from "preact";
import { useAll } from "../api/load";
import type { Incident } from "../api/types";
import { StatusPosts } from "../parts/status-posts";

export function IncidentPost({ incident }: { incident: Incident }): JSX.Element | null {
  const pages = useAll("/status-pages").data ?? [];
  return pages.length > 0 ? (
    <StatusPosts key={incident.id} title="Status page posts" pages={pages} incident={incident} />
  ) : null;
}
