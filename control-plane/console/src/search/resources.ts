// The resources that Find searches. Each list loads by itself, so a long or failing one delays no other.
import { answer, api } from "../api/client";
import { type Loaded, all, useRead } from "../api/load";
import { may } from "../api/me";
import type { BoardItem, Incident, Role } from "../api/types";
import { incidentBadge, incidentState } from "../incidents/summary";
import { NAMES } from "../parts/channel-kinds";
import { shownState, toState } from "../parts/glyph";
import { full } from "../time";
import { type Entry, type Indexed, type Kind, index } from "./rank";

/** Of the open incidents, and of the newest ones. Older ones are found through their monitor. */
const MAX_INCIDENTS = 200;

const monitorEntry = ({
  id,
  name,
  title,
  target,
  verdict,
  enabled,
  failing_unconfirmed,
}: BoardItem): Entry => ({
  kind: "Monitor",
  name: title ?? name,
  aliases: [name],
  note: title ? name : target,
  to: `/monitors/${id}`,
  state: shownState(toState(verdict, enabled), failing_unconfirmed),
});

/** The board changes every few seconds, and most of its items stay. */
const indexed = new WeakMap<BoardItem, Indexed>();

export function indexMonitor(item: BoardItem): Indexed {
  const known = indexed.get(item) ?? index(monitorEntry(item));
  indexed.set(item, known);
  return known;
}

const incidentEntry = (one: Incident): Entry => ({
  kind: "Incident",
  name: one.subject.name,
  note: `${incidentBadge(one)}, started ${full(one.started_at)}`,
  to: `/incidents/${one.id}`,
  state: incidentState(one),
});

async function incidents(query: { state?: "unresolved"; monitor?: string }): Promise<Entry[]> {
  return (
    await answer(api.GET("/incidents", { params: { query: { ...query, limit: MAX_INCIDENTS } } }))
  ).items.map(incidentEntry);
}

/** A row of a list page. */
const row = (
  kind: Kind,
  page: string,
  { id, name, title }: { id: string; name: string; title?: string | null },
  note?: string,
): Entry => ({
  kind,
  name: title || name,
  aliases: [name],
  note: note ?? (title && title !== name ? name : undefined),
  to: `${page}#${id}`,
});

const isOpen = ({ state }: { state: string }): boolean => state !== "expired";

const LISTS: readonly (readonly [name: string, role: Role, read: () => Promise<Entry[]>])[] = [
  ["open incidents", "viewer", () => incidents({ state: "unresolved" })],
  ["incidents", "viewer", () => incidents({})],
  [
    "channels",
    "viewer",
    async () =>
      (await all("/channels")).map((one) => row("Channel", "/notifications", one, NAMES[one.kind])),
  ],
  [
    "routes",
    "viewer",
    async () => (await all("/routes")).map((one) => row("Route", "/notifications", one)),
  ],
  [
    "silences",
    "viewer",
    async () =>
      (await all("/silences"))
        .filter(isOpen)
        .map(({ id, comment, matchers }) =>
          row(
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
        .filter(isOpen)
        .map((one) => row("Maintenance window", "/maintenance", one)),
  ],
  [
    "status pages",
    "viewer",
    async () => (await all("/status-pages")).map((one) => row("Status page", "/status-pages", one)),
  ],
  // The page shows only its first rows, so the address filters it.
  [
    "SLOs",
    "viewer",
    async () =>
      (await all("/objectives")).map((one) =>
        row("SLO", `/objectives?text=${encodeURIComponent(one.name)}`, one),
      ),
  ],
  [
    "report schedules",
    "viewer",
    async () =>
      (await all("/report-schedules")).map((one) =>
        row("Report schedule", "/reports?part=schedules", one),
      ),
  ],
  [
    "secrets",
    "viewer",
    async () => (await all("/secrets")).map((one) => row("Secret", "/secrets", one)),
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
        row("Agent", "/regions?view=agents", { id, name: host_name }, region),
      ),
  ],
  [
    "users",
    "admin",
    async () =>
      (await answer(api.GET("/people"))).items.map(({ id, email, role }) =>
        row("User", "/settings?part=people", { id, name: email }, role),
      ),
  ],
  [
    "API tokens",
    "admin",
    async () =>
      (await answer(api.GET("/api-tokens"))).items.map((one) =>
        row("API token", "/settings?part=tokens", one, one.person ?? undefined),
      ),
  ],
];

export interface List {
  name: string;
  entries: Indexed[];
  isLoading: boolean;
  error: string;
}

const list = (name: string, isAsked: boolean, { data, error }: Loaded<Indexed[]>): List => ({
  name,
  entries: data ?? [],
  isLoading: isAsked && !data && !error,
  error,
});

function useList(name: string, key: string | null, read: () => Promise<Entry[]>): List {
  return list(
    name,
    key !== null,
    useRead(key, async () => (await read()).map(index)),
  );
}

/** The lists that the person's role may read. Nothing loads until `isWanted`. */
export const useLists = (isWanted: boolean): List[] =>
  // The table is constant, so the hooks keep their order
  LISTS.map(([name, role, read]) => useList(name, isWanted && may(role) ? name : null, read));

export const useIncidentsOf = (monitor: string | undefined): List =>
  useList("older incidents", monitor ?? null, () => incidents({ monitor }));
