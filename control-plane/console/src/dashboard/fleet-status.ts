// Loads what the start page and the page of regions say about the present.
import { useMemo } from "preact/hooks";
import { behindSeconds, firstPage, live, silentSince } from "../api/board";
import { type Loaded, useLoad } from "../api/load";
import type { PageAgent, PageRegionDifference } from "../api/types";
import { useDifferences } from "../regions/differences";
import { type Offline, offlineRegions } from "./offline";
import { type RegionSummary, summarise } from "./region-summary";
import { boardOfTeams, differencesOf } from "./teams";

const REFRESH_SECONDS = 5;
/** The most that the API lists at once. Further agents and channels show through their incidents. */
export const LISTED = 200;

export interface Present {
  agents: Loaded<PageAgent>;
  differences: Loaded<PageRegionDifference>;
  regions: RegionSummary[];
  /** Whether all of it is loaded and current. */
  isComplete: boolean;
}

export const hasLoaded = ({ data, error }: { data: unknown; error: string }): boolean =>
  data !== undefined && !error;

export const useAgents = (): Loaded<PageAgent> =>
  useLoad("/agents", { query: { state: "enrolled,quarantined", limit: LISTED } }, REFRESH_SECONDS);

/** The same map for as long as the same regions are offline. */
export function useOffline({ data }: Loaded<PageAgent>): Offline {
  const offline = offlineRegions(data?.items ?? []);
  return useMemo(() => offline, [[...offline].join()]);
}

/** `teams` is comma-separated, or empty for all monitors. */
export function usePresent(teams = ""): Present {
  const known = live.value ?? firstPage.value;
  const board = useMemo(() => known && boardOfTeams(known, teams), [known, teams]);
  const agents = useAgents();
  const loaded = useDifferences();
  const data = useMemo(
    () => (teams && board && loaded.data ? differencesOf(loaded.data, board.items) : loaded.data),
    [loaded.data, board, teams],
  );
  const differences = { ...loaded, data };
  const isComplete =
    live.value !== null &&
    silentSince.value === null &&
    behindSeconds.value === null &&
    hasLoaded(agents) &&
    hasLoaded(differences);
  const regions = useMemo(
    () =>
      summarise({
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
