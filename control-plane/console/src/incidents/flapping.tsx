// Why a flapping incident stays open, until when, and the way to end that wait.
import { Activity } from "lucide-preact";
import type { JSX } from "preact";
import { api, byId, now } from "../api/client";
import type { Incident, IncidentFlapping } from "../api/types";
import { Action } from "../parts/form";
import { duration, milliseconds, span, stamp } from "../time";
import "./on-call.css";

const ALONE = "A recovery notification will be sent.";
const IN_GROUP = "Other incidents in the group stay open, and may delay the recovery notification.";

export function Flapping({
  incident,
  flapping,
  reload,
}: {
  incident: Incident;
  flapping: IncidentFlapping;
  reload: () => void;
}): JSX.Element {
  const { changes, within, settle, resolves_at } = flapping;
  const [whole, left] = [milliseconds(settle), Date.parse(resolves_at ?? "") - now()];
  return (
    <section class="card flapping" aria-label="Flapping">
      <Activity aria-hidden="true" />
      <div class="grow">
        <h2>
          {resolves_at
            ? `Recovered. Resolves automatically in ${span(left)} (at ${stamp(resolves_at, now())}) if the monitor stays up`
            : "This monitor is flapping and is currently failing"}
        </h2>
        <p>
          {changes > 0 && `The status changed at least ${changes} times in ${duration(within)}. `}
          The incident stays open until the monitor has been up for {duration(settle)}.
        </p>
        {resolves_at && (
          <progress aria-label="Time since recovery" max={whole} value={whole - left} />
        )}
      </div>
      {resolves_at && (
        <Action
          needs="editor"
          team={incident.team}
          harmless
          sure={`Resolve this incident now? ${incident.group ? IN_GROUP : ALONE} If the monitor fails again, a new incident will open.`}
          act={() => api.POST("/incidents/{id}/resolve", byId(incident.id)).finally(reload)}
        >
          Resolve now
        </Action>
      )}
    </section>
  );
}
