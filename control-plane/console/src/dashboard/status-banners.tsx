// The top of the start page: is anything wrong, where, and since when?
import { CircleCheck, CircleDashed, OctagonX, TriangleAlert } from "lucide-preact";
import type { JSX } from "preact";
import { live } from "../api/board";
import { now } from "../api/client";
import { type Loaded, useLoad } from "../api/load";
import type { BoardCounts, Incident, PageIncident, RegionDifference } from "../api/types";
import { sentence } from "../errors";
import { Differences, Since } from "../regions/differences";
import { href } from "../routes";
import { span } from "../time";
import { LISTED, type Present, hasLoaded } from "./fleet-status";
import { type Trouble, calm, troubles } from "./problems";

const CHANNELS_SECONDS = 10;
/** More would push the monitors out of sight. */
const SHOWN = 4;
const ICONS = { up: CircleCheck, unknown: CircleDashed, degraded: TriangleAlert };

interface SituationProps {
  incidents: Pick<Loaded<PageIncident>, "data" | "error">;
  counts: BoardCounts | undefined;
  present: Present;
  /** The unresolved incidents in groups. */
  members: Incident[];
}

export function Situation({ incidents, counts, present, members }: SituationProps): JSX.Element {
  const channels = useLoad("/channels", { query: { limit: LISTED } }, CHANNELS_SECONDS);
  const { agents, differences, regions } = present;
  const loads = [incidents, channels, agents, differences];
  const facts = {
    incidents: incidents.data?.items ?? [],
    agents: agents.data?.items ?? [],
    channels: channels.data?.items ?? [],
    monitors: live.value?.items,
  };
  const all = counts ? troubles({ counts, members, ...facts }) : [];
  const error = [incidents, channels, agents].find((load) => load.error)?.error;
  const isWaiting = !live.value || loads.some((load) => !load.data && !load.error);
  // A regional failure adds nothing to an outage's banner, or to the banner of the only monitor that it affects.
  const isRepeated = ({ kind, monitors }: RegionDifference): boolean => {
    const banners = all.slice(0, SHOWN).filter(({ isOutage }) => isOutage || monitors.length === 1);
    return (
      kind === "failing" &&
      monitors.every(({ id }) => banners.some(({ subjects }) => subjects?.includes(id)))
    );
  };
  const further = differences.data && {
    ...differences.data,
    items: differences.data.items.filter((one) => !isRepeated(one)),
  };
  const isCalm = all.length === 0 && !differences.data?.items.length;
  return (
    <section class="situation" aria-label="Current status">
      {all.length > 0 && (
        <ul class="open-incidents" aria-label="Active problems">
          {all.slice(0, SHOWN).map((trouble) => (
            <TroubleLine key={trouble.subjects?.[0] ?? trouble.to} {...trouble} />
          ))}
          {(all.length > SHOWN || incidents.data?.next_cursor) && (
            <li class="further">
              <a href={href("/incidents?state=unresolved")}>View all open incidents</a>
            </li>
          )}
        </ul>
      )}
      <Differences loaded={{ ...differences, data: further }} most={SHOWN} />
      {isCalm &&
        (counts && !isWaiting ? (
          <Calm {...calm(counts, regions, present.isComplete && loads.every(hasLoaded))} />
        ) : (
          <p class="banner waits" />
        ))}
      {error && (
        <p class="nothing refused" role="alert">
          Some data could not be loaded, so this list may be incomplete. {sentence(error)}
        </p>
      )}
    </section>
  );
}

function Calm({ state, text }: ReturnType<typeof calm>): JSX.Element {
  const Icon = ICONS[state];
  return (
    <p class={`banner ${state}`}>
      <Icon aria-hidden="true" /> <b>{text}</b>
    </p>
  );
}

export function TroubleLine({
  isOutage,
  what,
  notes,
  since,
  to,
  action,
}: Trouble & { action?: string }): JSX.Element {
  const Icon = isOutage ? OctagonX : TriangleAlert;
  return (
    <li>
      <a class={`banner ${isOutage ? "down" : "degraded"}`} href={href(to)}>
        <Icon role="img" aria-label={isOutage ? "Outage" : "Warning"} />
        <span class="grow">
          <b>{what}</b>{" "}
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
              <Since at={since} />
            </span>
          </span>
        )}
      </a>
    </li>
  );
}
