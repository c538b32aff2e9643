// Leads from an incident of latency to its region, at the time of the incident.
import type { JSX } from "preact";
import { now } from "../api/client";
import type { Incident } from "../api/types";
import { around, rangeQuery } from "../charts/time-range";
import { href, regionHref } from "../routes";

/** The range is this many times as long as the incident. */
const CONTEXT = 3;

export function RegionLink({
  incident,
  class: look,
}: {
  incident: Incident;
  class?: string;
}): JSX.Element {
  const { subject, started_at, resolved_at } = incident;
  const [from, to] = [Date.parse(started_at), Date.parse(resolved_at ?? "")];
  const range = rangeQuery(
    resolved_at ? around((from + to) / 2, (to - from) * CONTEXT, now()) : "24h",
  );
  // The id of the subject begins with that of the region, which stays after a rename.
  const [region = ""] = subject.id.split("/");
  if (region === "all")
    return (
      <a class={look} href={href(`/regions?${new URLSearchParams(range)}`)}>
        Compare regions
      </a>
    );
  return (
    <a class={look} href={regionHref(region, range)}>
      Region {subject.name}
    </a>
  );
}
