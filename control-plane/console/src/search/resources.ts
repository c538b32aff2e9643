// Loads searchable resources. Lists load independently, so a slow list doesn't delay the others.
import { answer, api } from "../api/client";
import { type Loaded, all, useRead } from "../api/load";
import { hasRole } from "../api/me";
import type { BoardItem, Incident, Role } from "../api/types";
import { incidentBadge, incidentState } from "../incidents/summary";
import { NAMES } from "../parts/channel-kinds";
import { shownState, toState } from "../parts/glyph";
import { full } from "../time";
import { type SearchEntry, type IndexedEntry, type EntryKind, toIndexedEntry } from "./rank";

/**
 * Search loads only this many recent incidents. To find older ones, the user must search for the
 * monitor's name.
 */
const MAX_INCIDENTS_PER_REQUEST = 200;

const monitorToSearchEntry = ({
  id,
  name,
  title,
  target,
  verdict,
  enabled,
  failing_unconfirmed,
}: BoardItem): SearchEntry => ({
  kind: "Monitor",
  name: title ?? name,
  aliases: [name],
  note: title ? name : target,
  to: `/monitors/${id}`,
  state: shownState(toState(verdict, enabled), failing_unconfirmed),
});

/**
 * Caches each monitor's search entry, so that a dashboard refresh only indexes changed monitors.
 */
const monitorIndexCache = new WeakMap<BoardItem, IndexedEntry>();

export function indexMonitor(item: BoardItem): IndexedEntry {
  const entry = monitorIndexCache.get(item) ?? toIndexedEntry(monitorToSearchEntry(item));
  monitorIndexCache.set(item, entry);
  return entry;
}

const incidentToSearchEntry = (incident: Incident): SearchEntry => ({
  kind: "Incident",
  name: incident.subject.name,
  note: `${incidentBadge(incident)}, started ${full(incident.started_at)}`,
  to: `/incidents/${incident.id}`,
  state: incidentState(incident),
});

async function fetchIncidentEntries(query: {
  state?: "unresolved";
  monitor?: string;
}): Promise<SearchEntry[]> {
  return (
    await answer(
      api.GET("/incidents", { params: { query: { ...query, limit: MAX_INCIDENTS_PER_REQUEST } } }),
    )
  ).items.map(incidentToSearchEntry);
}

/** Creates an entry that links to the resource's row on a list page. */
const resourceToSearchEntry = (
  kind: EntryKind,
  page: string,
  { id, name, title }: { id: string; name: string; title?: string | null },
  note?: string,
): SearchEntry => ({
  kind,
  name: title || name,
  aliases: [name],
  note: note ?? (title && title !== name ? name : undefined),
  to: `${page}#${id}`,
});

const isUnexpired = ({ state }: { state: string }): boolean => state !== "expired";

const RESOURCE_LOADERS: readonly (readonly [
  name: string,
  role: Role,
  read: () => Promise<SearchEntry[]>,
])[] = [
  ["open incidents", "viewer", () => fetchIncidentEntries({ state: "unresolved" })],
  ["incidents", "viewer", () => fetchIncidentEntries({})],
  [
    "channels",
    "viewer",
    async () =>
      (await all("/channels")).map((channel) =>
        resourceToSearchEntry("Channel", "/notifications", channel, NAMES[channel.kind]),
      ),
  ],
  [
    "routes",
    "viewer",
    async () =>
      (await all("/routes")).map((route) =>
        resourceToSearchEntry("Route", "/notifications", route),
      ),
  ],
  [
    "silences",
    "viewer",
    async () =>
      (await all("/silences"))
        .filter(isUnexpired)
        .map(({ id, comment, matchers }) =>
          resourceToSearchEntry(
            "Silence",
            "/maintenance",
            { id, name: comment || "Silence" },
            matchers.monitors?.join(", "),
          ),
        ),
  ],
  [
    "maintenance windows",
    "viewer",
    async () =>
      (await all("/maintenance-windows"))
        .filter(isUnexpired)
        .map((maintenance) =>
          resourceToSearchEntry("Maintenance window", "/maintenance", maintenance),
        ),
  ],
  [
    "status pages",
    "viewer",
    async () =>
      (await all("/status-pages")).map((page) =>
        resourceToSearchEntry("Status page", "/status-pages", page),
      ),
  ],
  // The SLO page truncates long lists. Each link therefore filters that page by the SLO's name.
  [
    "SLOs",
    "viewer",
    async () =>
      (await all("/objectives")).map((objective) =>
        resourceToSearchEntry(
          "SLO",
          `/objectives?text=${encodeURIComponent(objective.name)}`,
          objective,
        ),
      ),
  ],
  [
    "report schedules",
    "viewer",
    async () =>
      (await all("/report-schedules")).map((schedule) =>
        resourceToSearchEntry("Report schedule", "/reports?part=schedules", schedule),
      ),
  ],
  [
    "secrets",
    "viewer",
    async () =>
      (await all("/secrets")).map((secret) => resourceToSearchEntry("Secret", "/secrets", secret)),
  ],
  [
    "regions",
    "viewer",
    async () =>
      (await all("/regions")).map(({ name }) => ({
        kind: "Region",
        name,
        to: `/regions/${encodeURIComponent(name)}`,
      })),
  ],
  [
    "agents",
    "viewer",
    async () =>
      (await all("/agents", { state: "enrolled,quarantined" })).map(({ id, host_name, region }) =>
        resourceToSearchEntry("Agent", "/regions?view=agents", { id, name: host_name }, region),
      ),
  ],
  [
    "users",
    "admin",
    async () =>
      (await answer(api.GET("/people"))).items.map(({ id, email, role }) =>
        resourceToSearchEntry("User", "/settings?part=people", { id, name: email }, role),
      ),
  ],
  [
    "API tokens",
    "admin",
    async () =>
      (await answer(api.GET("/api-tokens"))).items.map((token) =>
        resourceToSearchEntry(
          "API token",
          "/settings?part=tokens",
          token,
          token.person ?? undefined,
        ),
      ),
  ],
];

export interface ResourceList {
  name: string;
  entries: IndexedEntry[];
  isLoading: boolean;
  error: string;
}

const toResourceList = (
  name: string,
  isRequested: boolean,
  { data, error }: Loaded<IndexedEntry[]>,
): ResourceList => ({
  name,
  entries: data ?? [],
  isLoading: isRequested && !data && !error,
  error,
});

function useResourceList(
  name: string,
  key: string | null,
  fetchEntries: () => Promise<SearchEntry[]>,
): ResourceList {
  return toResourceList(
    name,
    key !== null,
    useRead(key, async () => (await fetchEntries()).map(toIndexedEntry)),
  );
}

/** Loads every list that the user is permitted to read. Nothing loads until `isEnabled` is true. */
export const useResourceLists = (isEnabled: boolean): ResourceList[] =>
  // Calling hooks in a loop is safe here because the array never changes.
  RESOURCE_LOADERS.map(([name, role, fetchEntries]) =>
    useResourceList(name, isEnabled && hasRole(role) ? name : null, fetchEntries),
  );

export const useMonitorIncidents = (monitor: string | undefined): ResourceList =>
  useResourceList("older incidents", monitor ?? null, () => fetchIncidentEntries({ monitor }));
