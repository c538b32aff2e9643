// Links a latency incident to its region's page, zoomed to the time of the incident.
import type { JSX } from "preact";
import { now } from "../api/client";
import type { Incident } from "../api/types";
import { periodAround, toRangeQuery } from "../charts/time-range";
import { href, regionHref } from "../routes";

/** The link opens a time range that is this many times as long as the incident. */
const ZOOM_OUT_FACTOR = 3;

interface RegionLinkProps {
  incident: Incident;
  class?: string;
}

export function RegionLink({ incident, class: className }: RegionLinkProps): JSX.Element {
  const { subject, started_at, resolved_at } = incident;
  const from = Date.parse(started_at);
  const to = Date.parse(resolved_at ?? "");
  const range = toRangeQuery(
    resolved_at ? periodAround((from + to) / 2, (to - from) * ZOOM_OUT_FACTOR, now()) : "24h",
  );

  // The subject ID of a latency incident starts with the region's ID. Link to that ID, so that the
  // link still works if the region is renamed.
  const [region = ""] = subject.id.split("/");
  if (region === "all") {
    return (
      <a class={className} href={href(`/regions?${new URLSearchParams(range)}`)}>
        Compare regions
      </a>
    );
  }

  return (
    <a class={className} href={regionHref(region, range)}>
      Region {subject.name}
    </a>
  );
}
