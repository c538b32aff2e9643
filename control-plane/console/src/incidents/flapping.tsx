// Why a flapping incident stays open, until when, and the way to end that wait.
import { Activity } from "lucide-preact";
import type { JSX } from "preact";
import { api, byId, now } from "../api/client";
import type { Incident, IncidentFlapping } from "../api/types";
import { Action } from "../parts/form";
import { duration, milliseconds, span, stamp } from "../time";
import "./on-call.css";

const ALONE = "Its channels are notified of the recovery.";
const IN_GROUP = "This ends no other incident of its group, and the notification of the recovery can wait for those.";

export function Flapping({ incident, flapping, reload }: { incident: Incident; flapping: IncidentFlapping; reload: () => void }): JSX.Element {
  const { changes, within, settle, resolves_at } = flapping;
  const [whole, left] = [milliseconds(settle), Date.parse(resolves_at ?? "") - now()];
  return (
    <section class="card flapping" aria-label="Flapping">
      <Activity aria-hidden="true" />
      <div class="grow">
        <h2>{resolves_at ? `Up again. It resolves at ${stamp(resolves_at, now())}, in ${span(left)}, unless it fails before` : "It is flapping, and is not up now"}</h2>
        <p>
          {changes > 0 && `It went down or came back ${changes} times or more within ${duration(within)}. `}
          It stays open until it has been up for {duration(settle)}.
        </p>
        {resolves_at && <progress aria-label="Time up" max={whole} value={whole - left} />}
      </div>
      {resolves_at && (
        <Action needs="editor" harmless sure={`Resolve it now? ${incident.group ? IN_GROUP : ALONE} If it fails again, a new incident opens.`}
          act={() => api.POST("/incidents/{id}/resolve", byId(incident.id)).finally(reload)}>Resolve now</Action>
      )}
    </section>
  );
}
