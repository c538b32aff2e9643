// The banners at the top of the dashboard. They show active problems or the overall status.
import { CircleCheck, CircleDashed, OctagonX, TriangleAlert } from "lucide-preact";
import type { JSX } from "preact";
import { live } from "../api/board";
import { now } from "../api/client";
import { type Loaded, useLoad } from "../api/load";
import type { BoardCounts, Incident, PageIncident, RegionDifference } from "../api/types";
import { formatError } from "../errors";
import { isMismatchObscured } from "../regions/difference-states";
import { DifferenceList, SinceTime } from "../regions/differences";
import { isOutlier } from "../regions/gaps";
import { href } from "../routes";
import { span } from "../time";
import { MAX_PAGE_SIZE, type FleetStatus, hasLoaded } from "./fleet-status";
import { type ActiveProblem, getOverallStatus, listActiveProblems } from "./problems";

const CHANNELS_REFRESH_SECONDS = 10;
/** Limits the banners so that the monitor list stays on screen. */
const MAX_BANNERS = 4;
const OVERALL_STATUS_ICONS = { up: CircleCheck, unknown: CircleDashed, degraded: TriangleAlert };

interface StatusBannersProps {
  incidents: Pick<Loaded<PageIncident>, "data" | "error">;
  counts: BoardCounts | undefined;
  fleetStatus: FleetStatus;
  /** The unresolved incidents that belong to an incident group. */
  members: Incident[];
}

export function StatusBanners({
  incidents,
  counts,
  fleetStatus,
  members,
}: StatusBannersProps): JSX.Element {
  const channels = useLoad(
    "/channels",
    { query: { limit: MAX_PAGE_SIZE } },
    CHANNELS_REFRESH_SECONDS,
  );
  const { agents, differences, regions } = fleetStatus;
  const requests = [incidents, channels, agents, differences];
  const sources = {
    incidents: incidents.data?.items ?? [],
    agents: agents.data?.items ?? [],
    channels: channels.data?.items ?? [],
    monitors: live.value?.items,
  };

  const problems = counts ? listActiveProblems({ counts, members, ...sources }) : [];
  const error = [incidents, channels, agents].find((request) => request.error)?.error;
  const isLoading = !live.value || requests.some((request) => !request.data && !request.error);

  // Avoid reporting a problem twice. If the visible banners already cover all affected monitors,
  // hide the region's failure or response mismatch.
  const isCoveredByBanners = (difference: RegionDifference): boolean => {
    const { kind, monitors } = difference;
    const banners = problems
      .slice(0, MAX_BANNERS)
      .filter(({ isOutage }) => isOutage || monitors.length === 1);
    return (
      (kind === "failing" ||
        (kind === "mismatch" && !isMismatchObscured(difference, live.value))) &&
      monitors.every(({ id }) => banners.some(({ subjectIds }) => subjectIds?.includes(id)))
    );
  };

  const regionalProblems = differences.data?.items.filter((item) => !isOutlier(item)) ?? [];
  const remainingDifferences = differences.data && {
    ...differences.data,
    items: regionalProblems.filter((difference) => !isCoveredByBanners(difference)),
  };
  const hasNoProblems = problems.length === 0 && regionalProblems.length === 0;

  return (
    <section class="situation" aria-label="Current status">
      {problems.length > 0 && (
        <ul class="open-incidents" aria-label="Active problems">
          {problems.slice(0, MAX_BANNERS).map((problem) => (
            <ProblemBanner key={problem.subjectIds?.[0] ?? problem.to} {...problem} />
          ))}
          {(problems.length > MAX_BANNERS || incidents.data?.next_cursor) && (
            <li class="further">
              <a href={href("/incidents?state=unresolved")}>View all open incidents</a>
            </li>
          )}
        </ul>
      )}
      <DifferenceList
        loaded={{ ...differences, data: remainingDifferences }}
        maxVisible={MAX_BANNERS}
      />
      {hasNoProblems &&
        (counts && !isLoading ? (
          <OverallStatusBanner
            {...getOverallStatus(
              counts,
              regions,
              fleetStatus.isComplete && requests.every(hasLoaded),
            )}
          />
        ) : (
          <p class="banner waits" />
        ))}
      {error && (
        <p class="nothing refused" role="alert">
          Some data could not be loaded, so this list may be incomplete. {formatError(error)}
        </p>
      )}
    </section>
  );
}

function OverallStatusBanner({ state, text }: ReturnType<typeof getOverallStatus>): JSX.Element {
  const Icon = OVERALL_STATUS_ICONS[state];
  return (
    <p class={`banner ${state}`}>
      <Icon aria-hidden="true" /> <b>{text}</b>
    </p>
  );
}

export function ProblemBanner({
  isOutage,
  title,
  notes,
  since,
  to,
  action,
}: ActiveProblem & { action?: string }): JSX.Element {
  const Icon = isOutage ? OctagonX : TriangleAlert;
  return (
    <li>
      <a class={`banner ${isOutage ? "down" : "degraded"}`} href={href(to)}>
        <Icon role="img" aria-label={isOutage ? "Outage" : "Warning"} />
        <span class="grow">
          <b>{title}</b>{" "}
          <span>
            {notes.join(" · ")}
            {action && (
              <>
                {" "}
                · <u>{action}</u>
              </>
            )}
          </span>
        </span>
        {since && (
          <span class="lasts">
            <b>{span(now() - Date.parse(since))}</b>{" "}
            <span>
              <SinceTime timestamp={since} />
            </span>
          </span>
        )}
      </a>
    </li>
  );
}
