// Loads the current status of agents and regions for the dashboard and the regions page.
import { useMemo } from "preact/hooks";
import { behindSeconds, firstPage, live, silentSince } from "../api/board";
import { type Loaded, useLoad } from "../api/load";
import type { PageAgent, PageRegionDifference } from "../api/types";
import { useDifferences } from "../regions/differences";
import { type OfflineRegions, findOfflineRegions } from "./offline";
import { type RegionSummary, summariseRegions } from "./region-summary";
import { filterBoardByTeams, filterDifferencesByMonitors } from "./teams";

const REFRESH_SECONDS = 5;
/**
 * The API's maximum page size. The dashboard loads only the first page of agents and channels. If
 * an agent or channel on a later page fails, its incident still appears.
 */
export const MAX_PAGE_SIZE = 200;

export interface FleetStatus {
  agents: Loaded<PageAgent>;
  differences: Loaded<PageRegionDifference>;
  regions: RegionSummary[];
  /** Whether all data has loaded and is up to date. */
  isComplete: boolean;
}

export const hasLoaded = ({ data, error }: { data: unknown; error: string }): boolean =>
  data !== undefined && !error;

export const useAgents = (): Loaded<PageAgent> =>
  useLoad(
    "/agents",
    { query: { state: "enrolled,quarantined", limit: MAX_PAGE_SIZE } },
    REFRESH_SECONDS,
  );

/** The result is memoised until the set of offline regions changes. */
export function useOfflineRegions({ data }: Loaded<PageAgent>): OfflineRegions {
  const lastHeartbeatByRegion = findOfflineRegions(data?.items ?? []);
  return useMemo(() => lastHeartbeatByRegion, [[...lastHeartbeatByRegion].join()]);
}

/** `teams` is a comma-separated list of team names. An empty string includes all monitors. */
export function useFleetStatus(teams = ""): FleetStatus {
  const fullBoard = live.value ?? firstPage.value;
  const board = useMemo(
    () => fullBoard && filterBoardByTeams(fullBoard, teams),
    [fullBoard, teams],
  );
  const agents = useAgents();
  const allDifferences = useDifferences();
  const data = useMemo(
    () =>
      teams && board && allDifferences.data
        ? filterDifferencesByMonitors(allDifferences.data, board.items)
        : allDifferences.data,
    [allDifferences.data, board, teams],
  );

  const differences = { ...allDifferences, data };
  const isComplete =
    live.value !== null &&
    silentSince.value === null &&
    behindSeconds.value === null &&
    hasLoaded(agents) &&
    hasLoaded(differences);

  const regions = useMemo(
    () =>
      summariseRegions({
        regions: board?.regions ?? [],
        items: board?.items.values() ?? [],
        agents: agents.data?.items ?? [],
        differences: differences.data?.items ?? [],
        isComplete,
      }),
    [board, agents.data, differences.data, isComplete],
  );

  return { agents, differences, regions, isComplete };
}
