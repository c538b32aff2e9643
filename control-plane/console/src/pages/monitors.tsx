// The start page: what is wrong now, and all monitors by regions.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { firstPage, live } from "../api/board";
import { readUptimes } from "../api/history";
import { useGroupMembers, useTeamIncidents } from "../api/incidents";
import { useRead } from "../api/load";
import { mayCreate } from "../api/me";
import { formatError } from "../errors";
import { collapseByCause } from "../dashboard/causes";
import { countsByState } from "../dashboard/counts";
import { markOfflineMonitors } from "../dashboard/offline";
import { useOfflineRegions, useFleetStatus } from "../dashboard/fleet-status";
import { StatusBanners } from "../dashboard/status-banners";
import { MAX_MONITORS_FOR_UPTIME_SORT, sortMonitors, parseSortOrder } from "../dashboard/sorting";
import { filterBoardByTeams } from "../dashboard/teams";
import { RegionTiles, StatusCounts } from "../dashboard/tiles";
import { grouped, filterError, filterFor, order, slowFirst, slowMonitors, stateOf, useCalm } from "../parts/arrange";
import { chosen } from "../parts/bulk";
import { lazy } from "../parts/lazy";
import { AlertCoverageWarning } from "../notifications/coverage-warning";
import { Matrix } from "../parts/matrix";
import { Nothing, Page } from "../parts/page";
import { TeamFilter } from "../parts/team-filter";
import { changedHref, href, narrow, query } from "../routes";
import { plural } from "../time";
import type { State } from "../words";

const BulkBar = lazy(async () => (await import("../dashboard/bulk-bar")).BulkBar);

/** Labels that can group the list. */
const LABELS = 50;
const UPTIME_SECONDS = 120;

export function Monitors(): JSX.Element {
  const known = live.value ?? firstPage.value;
  const team = query.value.get("team") ?? "";
  const present = useFleetStatus(team);
  const offline = useOfflineRegions(present.agents);
  const board = useMemo(() => known && filterBoardByTeams(markOfflineMonitors(known, offline), team), [known, offline, team]);
  const incidents = useTeamIncidents(team);
  const of = (name: string): string => query.value.get(name) ?? "";
  const [text, only, group, sort] = [of("text"), of("state") as State | "", of("group"), of("sort")];
  // Label groups start expanded, and causes start collapsed.
  const [toggled, setToggled] = useState<ReadonlySet<string>>(new Set());
  const matching = useMemo(() => {
    const all = [...(board?.items.values() ?? [])];
    return all.filter(filterFor(text, all)).filter((item) => only === "" || stateOf(item) === only).sort(order);
  }, [board, text, only]);
  const sortsByUptime = matching.length <= MAX_MONITORS_FOR_UPTIME_SORT;
  const sorting = parseSortOrder(sortsByUptime || parseSortOrder(sort).column !== "uptime" ? sort : "");
  const ids = sorting.column === "uptime" ? matching.map(({ id }) => id).sort() : null;
  const uptimes = useRead(ids?.join() ?? null, () => readUptimes(ids ?? []), UPTIME_SECONDS);
  const slow = useMemo(() => slowMonitors(present.differences.data?.items ?? [], board?.regions ?? []), [present.differences.data, board?.regions]);
  const inOrder = useMemo(() => sortMonitors(slowFirst(matching, slow), parseSortOrder(sort), board?.regions ?? [], uptimes.data), [matching, slow, sort, uptimes.data]);
  const [items, touch] = useCalm(inOrder, [text, only, group, sort, team, Boolean(uptimes.data)].join(" "));
  const members = useGroupMembers(incidents.data?.items ?? []);
  // Someone who filters or sorts is looking for individual monitors.
  const isDefaultView = !(text || only || sort);
  const lines = useMemo(() => {
    if (group) return grouped(items, group, toggled);
    return isDefaultView ? collapseByCause(items, members, toggled) : items;
  }, [items, group, toggled, members, isDefaultView]);
  const labels = useMemo(() => [...new Set([...(board?.items.values() ?? [])].flatMap((item) => Object.keys(item.labels)))].sort().slice(0, LABELS), [board]);
  const fold = (value: string): void => setToggled(new Set(toggled.has(value) ? [...toggled].filter((one) => one !== value) : [...toggled, value]));
  const total = Object.values(board ? countsByState(board.counts) : {}).reduce((sum, count) => sum + count, 0);
  const isPartial = board !== null && board.items.size < total;
  return (
    <Page title="Monitors" actions={mayCreate() && <><a class="button" href={href("/import")}>Import</a><a class="button main" href={href("/monitors/new")}>New monitor</a></>}>
      <StatusBanners incidents={incidents} counts={board?.counts} fleetStatus={present} members={members} />
      <div class="glance">
        <StatusCounts counts={board?.counts} selectedState={only} />
        <RegionTiles regions={present.regions} />
      </div>
      <AlertCoverageWarning />
      {chosen.value.size > 0 ? <div class="bulk-slot"><BulkBar shown={matching} /></div> : <div class="filter">
        <input id="filter" type="search" aria-label="Filter monitors" placeholder="Name, target or label:value" value={text}
          onInput={(event) => narrow({ text: event.currentTarget.value })} />
        <TeamFilter />
        {labels.length > 0 && (
          <select aria-label="Group by" value={group} onChange={(event) => narrow({ group: event.currentTarget.value })}>
            <option value="">Not grouped</option>
            {labels.map((name) => <option key={name} value={name}>By {name}</option>)}
          </select>
        )}
        {(text || only) && items.length > 0 && <p class="shown">{items.length.toLocaleString()} of {plural(total, "monitor")}. <a href={changedHref({ text: null, state: null })}>Show all</a></p>}
      </div>}
      {isPartial && <p role="status"><small>Showing the first {board.items.size} monitors, problems first. Loading the rest…</small></p>}
      {uptimes.error && <p class="nothing refused" role="alert">Could not sort by uptime. {formatError(uptimes.error)}</p>}
      {items.length > 0 && board ? (
        <div onPointerMove={touch} onFocusIn={touch}>
          <Matrix lines={lines} regions={board.regions} slow={slow} fold={fold} sorting={sorting} sortsByUptime={sortsByUptime} />
        </div>
      ) : (
        <Nothing loaded={board !== null && !isPartial}>
          {known?.items.size === 0 ? "No monitors yet." : <>{filterError(text, [...(board?.items.values() ?? [])]) ?? "No monitors match these filters."} <a href={href("/")}>Show all</a></>}
        </Nothing>
      )}
    </Page>
  );
}
