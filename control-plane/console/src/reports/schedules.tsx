// Lists scheduled reports, with the latest delivery status for each recipient.
import { CalendarClock } from "lucide-preact";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useAll } from "../api/load";
import { mayCreate, mayEdit } from "../api/me";
import type { ReportMail, ReportSchedule } from "../api/types";
import { formatError } from "../errors";
import { Action } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { describeSelection } from "../parts/monitor-selection";
import { Card, Nothing } from "../parts/page";
import { full } from "../time";
import { recreatedBy, type State } from "../words";
import { ScheduleForm } from "./schedule-form";

const REFRESH_SECONDS = 5;

function describeDeliveryStatus(email: ReportMail | undefined): [State, string] {
  if (!email) return ["unknown", "nothing sent yet"];
  if (email.sent_at) return ["up", `sent ${full(email.sent_at)}`];
  if (!email.next_at) return ["down", "not sent, no more retries"];

  return email.failure
    ? ["degraded", `not sent, next attempt ${full(email.next_at)}`]
    : ["unknown", "queued"];
}

interface RecipientProps {
  address: string;
  email: ReportMail | undefined;
}

function Recipient({ address, email }: RecipientProps): JSX.Element {
  const [state, text] = describeDeliveryStatus(email);
  return (
    <li>
      <Glyph state={state} /> {address} <small>{text}</small>{" "}
      {email?.failure && !email.sent_at && <span class="rule">{formatError(email.failure)}</span>}
    </li>
  );
}

interface ScheduleRowProps {
  schedule: ReportSchedule;
  reload: () => void;
}

function ScheduleRow({ schedule, reload }: ScheduleRowProps): JSX.Element {
  const [isEditing, setEditing] = useState(false);
  const { id, name, every, to, state } = schedule;

  return (
    <li id={id} class="channel resource">
      <span class="emblem">
        <CalendarClock aria-hidden="true" />
      </span>
      <span class="grow">
        <b>{name}</b> <small>{schedule.title}</small>
        <small class="message">
          {schedule.public ? "Customer-facing" : "Internal"}: {describeSelection(schedule)}
        </small>
        <small class="message">
          Every {every} ({schedule.time_zone ?? "UTC"}), next on {full(state.next_at)}
        </small>
        {state.warning && <span class="hint caution message">{formatError(state.warning)}</span>}
      </span>
      <ul class="grow">
        {to.map((address) => (
          <Recipient
            key={address}
            address={address}
            email={state.mails.find((email) => email.recipient === address)}
          />
        ))}
      </ul>
      {mayEdit(schedule.labels.team) && (
        <span class="inline">
          <Action
            class="button small"
            harmless
            sure={`Email ${every === "day" ? "yesterday" : `last ${every}`}'s report to ${to.join(", ")}?`}
            act={() => api.POST("/report-schedules/{id}/send", byId(id)).then(reload)}
          >
            Send now
          </Action>
          <button
            type="button"
            class="button small"
            aria-expanded={isEditing}
            onClick={() => setEditing(!isEditing)}
          >
            Edit
          </button>
          <Action
            class="button small"
            sure={`Delete the schedule ${name}? Emails that are still queued will be cancelled.${recreatedBy(schedule.source)}`}
            act={() => api.DELETE("/report-schedules/{id}", byId(id)).then(reload)}
          >
            Delete
          </Action>
        </span>
      )}
      {isEditing && (
        <ScheduleForm
          existing={schedule}
          close={() => {
            setEditing(false);
            reload();
          }}
        />
      )}
    </li>
  );
}

export function ScheduleList(): JSX.Element {
  const { data, error, reload } = useAll("/report-schedules", REFRESH_SECONDS);
  const [isAdding, setAdding] = useState(false);

  return (
    <Card
      title="Schedules"
      aside={
        mayCreate() &&
        !isAdding && (
          <button type="button" class="button" onClick={() => setAdding(true)}>
            Add a schedule
          </button>
        )
      }
    >
      {isAdding && (
        <ScheduleForm
          close={() => {
            setAdding(false);
            reload();
          }}
        />
      )}
      {(error || !data?.length) && (
        <Nothing error={error} loaded={data !== undefined}>
          No scheduled reports yet.
        </Nothing>
      )}
      <ul class="lines">
        {data?.map((schedule) => (
          <ScheduleRow key={schedule.id} schedule={schedule} reload={reload} />
        ))}
      </ul>
    </Card>
  );
}
