// Lets the user acknowledge or silence an incident, and shows its next escalation step.
import { BellOff, BellRing, type LucideIcon, UserCheck } from "lucide-preact";
import type { ComponentChildren, JSX } from "preact";
import { answer, api, byId, now } from "../api/client";
import { type Loaded, useLoad } from "../api/load";
import { hasRole, mayCreate, mayEdit, me } from "../api/me";
import { silenceIncident } from "../api/silence";
import { mayEditSuppression } from "../api/suppression-access";
import type { FollowUp, Hold, Incident, IncidentFollowUps } from "../api/types";
import { unsilenceIncident } from "../api/unsilence";
import { formatError } from "../errors";
import { acknowledgerName } from "./summary";
import { confirmAction } from "../parts/confirm-dialog";
import { Action } from "../parts/form";
import { SilenceButtons } from "../parts/silence-buttons";
import { href } from "../routes";
import { type Team, isTeamEditor } from "../auth/teams";
import { plural, span, stamp } from "../time";
import { abbreviateNames, subjectName } from "../words";
import "./on-call.css";

interface IncidentActionProps {
  incident: Incident;
  /** Whether the actions apply to the incident's whole group. */
  isGroup?: boolean;
  /** Lists what an action on the whole incident group would affect. Undefined while loading. */
  scopeDescription?: string | undefined;
  /** The team that owns the incident. It determines who may acknowledge or silence the incident. */
  team?: Team;
  reload: () => void;
}

interface ActionCardProps {
  icon: LucideIcon;
  title: string;
  isActive?: boolean;
  children: ComponentChildren;
}

const ActionCard = ({ icon: Icon, title, isActive, children }: ActionCardProps): JSX.Element => (
  <section class={isActive ? "card on" : "card"} aria-label={title}>
    <h2>
      <Icon aria-hidden="true" /> {title}
    </h2>
    {children}
  </section>
);

const describeGroupScope = (): string =>
  isTeamEditor(me.value) ? "your teams' incidents in this group" : "the whole group";

/**
 * Lists the monitors and channels that are affected when the user acknowledges or silences an
 * incident group.
 */
function describeActionScope(
  { unacknowledged, acknowledged, subjects = [], alerted_channels = [] }: IncidentFollowUps,
  maxNames?: number,
): string {
  const count = unacknowledged + acknowledged;
  const channelsText =
    alerted_channels.length > 0 ? ` Alerted channels: ${alerted_channels.join(", ")}.` : "";
  return `Applies to ${plural(count, "open incident")}: ${abbreviateNames(subjects, count, maxNames)}.${channelsText}`;
}

/**
 * Asks for confirmation if the action affects several incidents. The incident's group is reloaded
 * first, because more incidents may have joined it.
 */
async function confirmGroupAction(
  incident: Incident,
  action: "Acknowledge" | "Silence",
): Promise<boolean> {
  if (!incident.group) return true;

  const followUps = await answer(api.GET("/incidents/{id}/follow-ups", byId(incident.id)));

  return (
    followUps.unacknowledged + followUps.acknowledged < 2 ||
    confirmAction(
      `${action} ${describeGroupScope()}? ${describeActionScope(followUps, Infinity)}`,
      {
        confirmLabel: `${action} all`,
      },
    )
  );
}

/**
 * Shows the cards for acknowledging, silencing and escalation. On the page of a group's primary
 * incident, the cards stay visible until every incident in the group is resolved.
 */
export function OnCallPanel({
  incident,
  followUps: { data, error },
  reload,
}: IncidentActionProps & { followUps: Loaded<IncidentFollowUps> }): JSX.Element | null {
  // Until the API returns the counts for the whole group, count only this incident. The buttons can
  // then appear immediately.
  const { unacknowledged, acknowledged } = data ?? {
    unacknowledged: Number(incident.state === "open"),
    acknowledged: Number(incident.state === "acknowledged"),
  };
  if (unacknowledged + acknowledged === 0) return null;

  const isGroup = unacknowledged + acknowledged > 1 || incident.state === "resolved";
  const actionProps = {
    incident,
    reload,
    isGroup,
    team: data ? data.own_teams?.[0] : incident.team,
    scopeDescription: isGroup && data ? describeActionScope(data) : undefined,
  };

  return (
    <div class="on-call">
      <AcknowledgementCard
        {...actionProps}
        unacknowledgedCount={unacknowledged}
        acknowledgedCount={acknowledged}
      />
      <ActionCard icon={BellOff} title="Silence" isActive={Boolean(data?.suppression)}>
        {data?.suppression ? (
          <ActiveSuppression {...actionProps} suppression={data.suppression} />
        ) : (
          <SilenceControls {...actionProps} />
        )}
      </ActionCard>
      <ActionCard icon={BellRing} title="Next escalation">
        {error ? (
          <p class="refusal" role="alert">
            Could not load the next escalation. {formatError(error)}
          </p>
        ) : (
          data && <NextEscalation incident={incident} followUps={data} />
        )}
      </ActionCard>
    </div>
  );
}

function AcknowledgementCard({
  incident,
  isGroup,
  scopeDescription,
  team,
  unacknowledgedCount,
  acknowledgedCount,
  reload,
}: IncidentActionProps & { unacknowledgedCount: number; acknowledgedCount: number }): JSX.Element {
  const { id, acknowledged_at } = incident;
  const groupSummary = isGroup
    ? `${acknowledgedCount} of ${plural(unacknowledgedCount + acknowledgedCount, "open incident")} in this group acknowledged.`
    : "";

  const acknowledge = async (): Promise<void> => {
    if (!(await confirmGroupAction(incident, "Acknowledge"))) return;
    await api.POST("/incidents/{id}/acknowledge", byId(id));
    reload();
  };

  return (
    <ActionCard icon={UserCheck} title="Acknowledgement" isActive={unacknowledgedCount === 0}>
      <p class="statement" role="status">
        {unacknowledgedCount > 0
          ? `${acknowledgedCount > 0 ? "Partly" : "Not"} acknowledged`
          : `Acknowledged${acknowledged_at ? ` by ${acknowledgerName(incident)}` : ""}`}
      </p>
      <p class="hint">
        {groupSummary ||
          (acknowledged_at
            ? `Since ${stamp(acknowledged_at, now())}`
            : "Acknowledge to stop reminders and escalation.")}
      </p>
      {scopeDescription && <p class="hint">{scopeDescription}</p>}
      {me.value && !mayEdit(team) && unacknowledgedCount > 0 && (
        <p class="hint">
          {mayCreate() ? "This incident does not belong to your teams." : "Your role is read-only."}{" "}
          Use the link in the alert to acknowledge, or ask an editor.
        </p>
      )}
      <div class="buttons">
        {unacknowledgedCount > 0 && (
          <Action needs="editor" team={team} by="a" class="button main" act={acknowledge}>
            Acknowledge
          </Action>
        )}
        {acknowledgedCount > 0 && (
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
    </ActionCard>
  );
}

function SilenceControls({ incident, isGroup, team, reload }: IncidentActionProps): JSX.Element {
  const silence = async (hours: number): Promise<void> => {
    if (!(await confirmGroupAction(incident, "Silence"))) return;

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
        Mute notifications{isGroup && ` for ${describeGroupScope()}`}. Checks keep running.
      </p>
      <div class="buttons">
        <SilenceButtons team={team} silence={silence} />
      </div>
    </>
  );
}

function ActiveSuppression({
  incident,
  suppression,
  reload,
}: IncidentActionProps & { suppression: Hold }): JSX.Element {
  const isSilence = suppression.kind === "silence";
  const silence = useLoad(
    "/silences/{id}",
    isSilence && isTeamEditor(me.value) ? { path: { id: suppression.id } } : null,
  ).data;
  const mayEndSilence = silence ? mayEditSuppression(silence, incident) : hasRole("editor");

  const confirmEndSharedSilence = ({ name }: Hold): Promise<boolean> =>
    confirmAction(
      `End the silence “${name}”? It also covers other monitors or incidents, and their notifications will resume too.`,
      { confirmLabel: "End silence" },
    );

  const endSilence = (): Promise<void> =>
    unsilenceIncident(incident, confirmEndSharedSilence).finally(reload);

  return (
    <>
      <p class="statement" role="status">
        {isSilence ? "Silenced" : "In maintenance"} until {stamp(suppression.until, now())}
      </p>
      <p class="hint">
        {span(Date.parse(suppression.until) - now())} left:{" "}
        <a href={href(`/maintenance#${suppression.id}`)}>{suppression.name}</a>
      </p>
      <div class="buttons">
        {isSilence && mayEndSilence && <Action act={endSilence}>End silence</Action>}
      </div>
    </>
  );
}

const formatTimeUntil = ({ at }: FollowUp): string =>
  Date.parse(at) - now() < 1000 ? "now" : `in ${span(Date.parse(at) - now())}`;

function explainNoEscalation(
  { flapping, notified }: Incident,
  unacknowledged: number,
): ComponentChildren {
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

interface NextEscalationProps {
  incident: Incident;
  followUps: IncidentFollowUps;
}

function NextEscalation({
  incident,
  followUps: { escalation, reminder, unacknowledged },
}: NextEscalationProps): JSX.Element {
  const noEscalationText = unacknowledged === 0 ? "Stopped" : "None scheduled";
  const disabledChannels = new Set(
    [escalation, reminder].flatMap((followUp) => followUp?.disabled_channels ?? []),
  );

  return (
    <>
      <p class="statement">
        {escalation
          ? `${escalation.channels.join(", ")} ${formatTimeUntil(escalation)}`
          : noEscalationText}
      </p>
      <p class="hint">
        {escalation
          ? `At ${stamp(escalation.at, now())} (step ${escalation.step} of route ${escalation.route}).`
          : explainNoEscalation(incident, unacknowledged)}
      </p>
      {reminder && (
        <p class="reminder">
          Reminder to <b>{reminder.channels.join(", ")}</b> {formatTimeUntil(reminder)}
        </p>
      )}
      {[...disabledChannels].map((name) => (
        <p key={name} class="refusal">
          {name} is disabled and will not be notified.
        </p>
      ))}
    </>
  );
}
