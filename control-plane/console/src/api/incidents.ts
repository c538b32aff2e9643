// Loads the open incidents for the navigation bar and the dashboard. The list contains only one
// incident from each group of related incidents.
import { createContext } from "preact";
import { useContext, useRef } from "preact/hooks";
import { sharedCause } from "../incidents/summary";
import { type Loaded, all, useLoad, useRead } from "./load";
import type { Incident, PageIncident } from "./types";

const MAX_OPEN_INCIDENTS = 100;
const REFRESH_SECONDS = 5;
/**
 * The dashboard loads each incident group with a separate request. These two limits cap the number
 * of groups and the total number of incidents in them. Beyond the limits, the dashboard lists
 * monitors individually.
 */
const MAX_LOADED_GROUPS = 8;
const MAX_LOADED_MEMBERS = 2000;
const MEMBERS_REFRESH_SECONDS = 15;
const NO_MEMBERS: Incident[] = [];

export const useOpenIncidents = (): Loaded<PageIncident> =>
  useLoad(
    "/incidents",
    { query: { state: "unresolved", collapse: true, limit: MAX_OPEN_INCIDENTS } },
    REFRESH_SECONDS,
  );

export const OpenIncidentsContext = createContext<Pick<Loaded<PageIncident>, "data" | "error">>({
  data: undefined,
  error: "",
});

/**
 * Returns the open incidents of the selected teams. `team` is a comma-separated list of team names.
 * An empty string selects every team.
 */
export function useTeamIncidents(team: string): Pick<Loaded<PageIncident>, "data" | "error"> {
  const allIncidents = useContext(OpenIncidentsContext);
  const teamIncidents = useLoad(
    "/incidents",
    team
      ? { query: { state: "unresolved", collapse: true, limit: MAX_OPEN_INCIDENTS, team } }
      : null,
    REFRESH_SECONDS,
  );

  return team ? teamIncidents : allIncidents;
}

/** Each primary incident represents a group. Loads the unresolved incidents in those groups. */
export function useGroupMembers(primaryIncidents: Incident[]): Incident[] {
  let memberCount = 0;
  const groups = primaryIncidents
    .flatMap((incident) => sharedCause(incident) ?? [])
    .slice(0, MAX_LOADED_GROUPS)
    .filter(({ unresolved_count = 0 }) => {
      memberCount += unresolved_count;
      return memberCount <= MAX_LOADED_MEMBERS;
    });

  const key = groups.map(({ id, unresolved_count }) => `${id} ${unresolved_count}`).join();

  const fetchMembers = async (): Promise<Incident[]> =>
    (
      await Promise.all(
        groups.map(({ id }) => all("/incidents", { group: id, state: "unresolved" })),
      )
    ).flat();

  const { data, error } = useRead(key || null, fetchMembers, MEMBERS_REFRESH_SECONDS);

  // While the groups reload, keep their previous incidents so that the dashboard doesn't flicker.
  const latestMembers = useRef(NO_MEMBERS);
  latestMembers.current = !key || error ? NO_MEMBERS : (data ?? latestMembers.current);
  return latestMembers.current;
}
