// What somebody on call does about an incident, and what follows if nobody does.
import { BellOff, BellRing, type LucideIcon, UserCheck } from "lucide-preact";
import type { ComponentChildren, JSX } from "preact";
import { answer, api, byId, now } from "../api/client";
import { type Loaded, useLoad } from "../api/load";
import { may, mayCreate, mayEdit, me } from "../api/me";
import { silenceIncident } from "../api/silence";
import { mayEditSuppression } from "../api/suppression-access";
import type { FollowUp, Hold, Incident, IncidentFollowUps } from "../api/types";
import { unsilenceIncident } from "../api/unsilence";
import { sentence } from "../errors";
import { acknowledger } from "./summary";
import { ask } from "../parts/confirm-dialog";
import { Action } from "../parts/form";
import { href } from "../routes";
import { type Team, isTeamEditor } from "../auth/teams";
import { plural, span, stamp } from "../time";
import { abbreviateNames, subjectName } from "../words";
import "./on-call.css";

const SILENCE_HOURS = [1, 4, 12, 24];

interface Props {
  incident: Incident;
  /** Whether its buttons act on a group that it leads. */
  isGroup?: boolean;
  /** What its buttons cover in that group. Absent until the forecast has loaded. */
  coverage?: string | undefined;
  /** A team of the signed-in user that its buttons would act for. */
  team?: Team;
  reload: () => void;
}

const Tile = ({
  icon: Icon,
  title,
  isOn,
  children,
}: {
  icon: LucideIcon;
  title: string;
  isOn?: boolean;
  children: ComponentChildren;
}): JSX.Element => (
  <section class={isOn ? "card on" : "card"} aria-label={title}>
    <h2>
      <Icon aria-hidden="true" /> {title}
    </h2>
    {children}
  </section>
);

const groupScope = (): string =>
  isTeamEditor(me.value) ? "your teams' incidents in this group" : "the whole group";

/** Lists the monitors and channels that an action on a group's primary incident covers. */
function describeCoverage(
  { unacknowledged, acknowledged, subjects = [], alerted_channels = [] }: IncidentFollowUps,
  maxNames?: number,
): string {
  const count = unacknowledged + acknowledged;
  const channels =
    alerted_channels.length > 0 ? ` Alerted channels: ${alerted_channels.join(", ")}.` : "";
  return `Applies to ${plural(count, "open incident")}: ${abbreviateNames(subjects, count, maxNames)}.${channels}`;
}

/** Asks for confirmation if an action covers several incidents. The forecast is loaded again, because the group may have grown. */
async function confirmCoverage(
  incident: Incident,
  action: "Acknowledge" | "Silence",
): Promise<boolean> {
  if (!incident.group) return true;
  const followUps = await answer(api.GET("/incidents/{id}/follow-ups", byId(incident.id)));
  return (
    followUps.unacknowledged + followUps.acknowledged < 2 ||
    ask(`${action} ${groupScope()}? ${describeCoverage(followUps, Infinity)}`, {
      confirm: `${action} all`,
    })
  );
}

/** The lead of a group stands for its members, also after its own end. */
export function OnCall({
  incident,
  next: { data, error },
  reload,
}: Props & { next: Loaded<IncidentFollowUps> }): JSX.Element | null {
  // The buttons must not wait for the forecast.
  const { unacknowledged, acknowledged } = data ?? {
    unacknowledged: Number(incident.state === "open"),
    acknowledged: Number(incident.state === "acknowledged"),
  };
  if (unacknowledged + acknowledged === 0) return null;
  const isGroup = unacknowledged + acknowledged > 1 || incident.state === "resolved";
  const shared = {
    incident,
    reload,
    isGroup,
    team: data ? data.own_teams?.[0] : incident.team,
    coverage: isGroup && data ? describeCoverage(data) : undefined,
  };
  return (
    <div class="on-call">
      <Acknowledgement {...shared} open={unacknowledged} done={acknowledged} />
      <Tile icon={BellOff} title="Silence" isOn={Boolean(data?.suppression)}>
        {data?.suppression ? (
          <Suppressed {...shared} hold={data.suppression} />
        ) : (
          <Silence {...shared} />
        )}
      </Tile>
      <Tile icon={BellRing} title="Next escalation">
        {error ? (
          <p class="refusal" role="alert">
            Could not load the next escalation. {sentence(error)}
          </p>
        ) : (
          data && <Next incident={incident} next={data} />
        )}
      </Tile>
    </div>
  );
}

function Acknowledgement({
  incident,
  isGroup,
  coverage,
  team,
  open,
  done,
  reload,
}: Props & { open: number; done: number }): JSX.Element {
  const { id, acknowledged_at } = incident;
  const group = isGroup
    ? `${done} of ${plural(open + done, "open incident")} in this group acknowledged.`
    : "";
  const acknowledge = async (): Promise<void> => {
    if (!(await confirmCoverage(incident, "Acknowledge"))) return;
    await api.POST("/incidents/{id}/acknowledge", byId(id));
    reload();
  };
  return (
    <Tile icon={UserCheck} title="Acknowledgement" isOn={open === 0}>
      <p class="statement" role="status">
        {open > 0
          ? `${done > 0 ? "Partly" : "Not"} acknowledged`
          : `Acknowledged${acknowledged_at ? ` by ${acknowledger(incident)}` : ""}`}
      </p>
      <p class="hint">
        {group ||
          (acknowledged_at
            ? `Since ${stamp(acknowledged_at, now())}`
            : "Acknowledge to stop reminders and escalation.")}
      </p>
      {coverage && <p class="hint">{coverage}</p>}
      {me.value && !mayEdit(team) && open > 0 && (
        <p class="hint">
          {mayCreate() ? "This incident does not belong to your teams." : "Your role is read-only."}{" "}
          Use the link in the alert to acknowledge, or ask an editor.
        </p>
      )}
      <div class="buttons">
        {open > 0 && (
          <Action needs="editor" team={team} by="a" class="button main" act={acknowledge}>
            Acknowledge
          </Action>
        )}
        {done > 0 && (
          <Action
            needs="editor"
            team={team}
            harmless
            sure="Unacknowledge this incident? Reminders and escalation will resume, and overdue steps will run immediately."
            act={() => api.DELETE("/incidents/{id}/acknowledge", byId(id)).then(reload)}
          >
            Unacknowledge
          </Action>
        )}
      </div>
    </Tile>
  );
}

function Silence({ incident, isGroup, team, reload }: Props): JSX.Element {
  const silence = async (hours: number): Promise<void> => {
    if (!(await confirmCoverage(incident, "Silence"))) return;
    await silenceIncident(
      incident.id,
      `${isGroup ? "Incident group" : "Incident"}: ${subjectName(incident.subject)}`,
      hours,
    );
    reload();
  };
  return (
    <>
      <p class="statement" role="status">
        Not silenced
      </p>
      <p class="hint">
        Mute notifications{isGroup && ` for ${groupScope()}`}. Checks keep running.
      </p>
      <div class="buttons">
        {SILENCE_HOURS.map((hours, place) => (
          <Action
            key={hours}
            needs="editor"
            team={team}
            by={place === 0 ? "s" : undefined}
            act={() => silence(hours)}
          >
            <span class="unseen">Silence for </span>
            {hours}h
          </Action>
        ))}
      </div>
    </>
  );
}

function Suppressed({ incident, hold, reload }: Props & { hold: Hold }): JSX.Element {
  const isSilence = hold.kind === "silence";
  const silence = useLoad(
    "/silences/{id}",
    isSilence && isTeamEditor(me.value) ? { path: { id: hold.id } } : null,
  ).data;
  const mayEnd = silence ? mayEditSuppression(silence, incident) : may("editor");
  const confirmShared = ({ name }: Hold): Promise<boolean> =>
    ask(
      `End the silence “${name}”? It also covers other monitors or incidents, and their notifications will resume too.`,
      { confirm: "End silence" },
    );
  const end = (): Promise<void> => unsilenceIncident(incident, confirmShared).finally(reload);
  return (
    <>
      <p class="statement" role="status">
        {isSilence ? "Silenced" : "In maintenance"} until {stamp(hold.until, now())}
      </p>
      <p class="hint">
        {span(Date.parse(hold.until) - now())} left:{" "}
        <a href={href(`/maintenance#${hold.id}`)}>{hold.name}</a>
      </p>
      <div class="buttons">{isSilence && mayEnd && <Action act={end}>End silence</Action>}</div>
    </>
  );
}

const when = ({ at }: FollowUp): string =>
  Date.parse(at) - now() < 1000 ? "now" : `in ${span(Date.parse(at) - now())}`;

function whyNone({ flapping, notified }: Incident, unacknowledged: number): ComponentChildren {
  if (unacknowledged === 0) return "Acknowledged incidents do not escalate.";
  if (flapping?.resolves_at) return "Escalation is paused while the monitor is up.";
  return notified ? (
    <>
      No <a href={href("/notifications")}>route</a> has any remaining escalation steps.
    </>
  ) : (
    "Escalation starts after the first alert is sent."
  );
}

function Next({
  incident,
  next: { escalation, reminder, unacknowledged },
}: {
  incident: Incident;
  next: IncidentFollowUps;
}): JSX.Element {
  const disabled = new Set([escalation, reminder].flatMap((one) => one?.disabled_channels ?? []));
  return (
    <>
      <p class="statement">
        {escalation
          ? `${escalation.channels.join(", ")} ${when(escalation)}`
          : unacknowledged === 0
            ? "Stopped"
            : "None scheduled"}
      </p>
      <p class="hint">
        {escalation
          ? `At ${stamp(escalation.at, now())} (step ${escalation.step} of route ${escalation.route}).`
          : whyNone(incident, unacknowledged)}
      </p>
      {reminder && (
        <p class="reminder">
          Reminder to <b>{reminder.channels.join(", ")}</b> {when(reminder)}
        </p>
      )}
      {[...disabled].map((name) => (
        <p key={name} class="refusal">
          {name} is disabled and will not be notified.
        </p>
      ))}
    </>
  );
}
