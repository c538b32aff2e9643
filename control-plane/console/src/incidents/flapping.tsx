// Explains why a flapping incident is still open, and lets the user resolve it early.
import { Activity } from "lucide-preact";
import type { JSX } from "preact";
import { api, byId, now } from "../api/client";
import type { Incident, IncidentFlapping } from "../api/types";
import { Action } from "../parts/form";
import { duration, milliseconds, span, stamp } from "../time";
import "./on-call.css";

const RECOVERY_NOTICE = "A recovery notification will be sent.";

const GROUP_RECOVERY_NOTICE =
  "Other incidents in the group stay open, and may delay the recovery notification.";

interface FlappingNoticeProps {
  incident: Incident;
  flapping: IncidentFlapping;
  reload: () => void;
}

export function FlappingNotice({ incident, flapping, reload }: FlappingNoticeProps): JSX.Element {
  const { changes, within: flapWindow, settle: settlePeriod, resolves_at } = flapping;
  const settleMs = milliseconds(settlePeriod);
  const remainingMs = Date.parse(resolves_at ?? "") - now();

  return (
    <section class="card flapping" aria-label="Flapping">
      <Activity aria-hidden="true" />
      <div class="grow">
        <h2>
          {resolves_at
            ? `Recovered. Resolves automatically in ${span(remainingMs)} (at ${stamp(resolves_at, now())}) if the monitor stays up`
            : "This monitor is flapping and is currently failing"}
        </h2>
        <p>
          {changes > 0 &&
            `The status changed at least ${changes} times in ${duration(flapWindow)}. `}
          The incident stays open until the monitor has been up for {duration(settlePeriod)}.
        </p>
        {resolves_at && (
          <progress
            aria-label="Time since recovery"
            max={settleMs}
            value={settleMs - remainingMs}
          />
        )}
      </div>
      {resolves_at && (
        <Action
          needs="editor"
          team={incident.team}
          harmless
          sure={`Resolve this incident now? ${incident.group ? GROUP_RECOVERY_NOTICE : RECOVERY_NOTICE} If the monitor fails again, a new incident will open.`}
          act={() => api.POST("/incidents/{id}/resolve", byId(incident.id)).finally(reload)}
        >
          Resolve now
        </Action>
      )}
    </section>
  );
}
