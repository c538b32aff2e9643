// Who was notified of an incident, and how that went.
import type { JSX } from "preact";
import { now } from "../api/client";
import type { ExplainedDelivery, ExplainedIntent } from "../api/types";
import { formatError } from "../errors";
import { span } from "../time";
import { EVENT, type State } from "../words";
import { Glyph } from "./glyph";
import { Card, Nothing, Scrolls } from "./page";

/** A superseded notification is no failure: a newer one, or an acknowledgement, took its place. */
const DELIVERY: Record<string, State> = { delivered: "up", pending: "degraded", superseded: "paused" };

/** A first attempt that takes longer has waited for something. */
const LATE_MS = 30_000;

const isLate = ({ state, attempts, created_at, settled_at }: ExplainedDelivery): boolean =>
  attempts <= 1 && ["pending", "delivered"].includes(state) && (settled_at ? Date.parse(settled_at) : now()) - Date.parse(created_at) > LATE_MS;

interface NotifiedProps {
  deliveries: ExplainedDelivery[];
  intents: ExplainedIntent[];
  /** When the incident began. */
  began: number;
}

export function Notified({ deliveries, intents, began }: NotifiedProps): JSX.Element {
  const waiting = intents.filter((intent) => !intent.settled_at && intent.held);
  return (
    <Card title="Notifications">
      {deliveries.length > 0 ? (
        <Scrolls label="Notifications">
          <table>
            <thead><tr><th>Channel</th><th>Event</th><th>Status</th><th class="number">Sent after</th></tr></thead>
            <tbody>
              {deliveries.map((delivery) => (
                <tr key={delivery.id}>
                  <td><b>{delivery.channel ?? "deleted"}</b><small class="message">{delivery.recipient}</small></td>
                  <td>{delivery.kind === "reminder" ? "Reminder" : (EVENT[delivery.kind] ?? delivery.kind)}</td>
                  <td title={delivery.last_error ?? ""}>
                    <Glyph state={DELIVERY[delivery.state] ?? "down"} /> {delivery.state === "dead" ? "failed" : delivery.state}
                    {delivery.attempts > 1 && `, attempt ${delivery.attempts}`}
                  </td>
                  <td class="number">{delivery.settled_at ? span(Date.parse(delivery.settled_at) - began) : "–"}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scrolls>
      ) : <Nothing loaded>{formatError(waiting[0]?.held ?? "no notifications sent")}</Nothing>}
      {deliveries.some(isLate) && <p class="hint">Notifications may be delayed by rate limiting: after five messages in five minutes, a recipient gets one digest per minute.</p>}
    </Card>
  );
}
