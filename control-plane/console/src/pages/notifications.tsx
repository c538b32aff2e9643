// Where notifications go, and what became of them.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api, now } from "../api/client";
import { useLoad } from "../api/load";
import type { Channel } from "../api/types";
import { ChannelLine } from "../parts/channel-line";
import { DeadLetters } from "../parts/dead-letters";
import { Action } from "../parts/form";
import { Glyph } from "../parts/glyph";
import { NewChannel } from "../parts/new-channel";
import { Card, Nothing, Page } from "../parts/page";
import { Time } from "../parts/time";
import { read } from "../parts/typed";
import { href } from "../routes";

export function Notifications(): JSX.Element {
  const { data, error, reload } = useLoad("/channels", { query: { limit: 200 } }, 5);
  return (
    <Page title="Notifications">
      <Card title="Channels">
        {data && data.items.length > 0 ? (
          <ul class="lines">{data.items.map((channel) => <ChannelLine key={channel.id} channel={channel} reload={reload} />)}</ul>
        ) : <Nothing error={error} loaded={data !== undefined}>No channel yet: nobody is notified.</Nothing>}
        <NewChannel reload={reload} />
      </Card>
      <DeadLetters />
      <div class="two">
        <Routes />
        <Deliveries channels={data?.items ?? []} />
      </div>
    </Page>
  );
}

function Routes(): JSX.Element {
  const { data, error } = useLoad("/routes", { query: { limit: 200 } }, 10);
  const [labels, setLabels] = useState("");
  const [told, setTold] = useState("");
  const ask = async (): Promise<void> => {
    setTold((await answer(api.POST("/routes/test", { body: { labels: (read(labels, "labels") ?? {}) as Record<string, string> } }))).told);
  };
  return (
    <Card title="Routes">
      {data && data.items.length > 0 ? (
        <table>
          <thead><tr><th>Name</th><th>What matches</th><th>Goes to</th></tr></thead>
          <tbody>
            {data.items.map((route) => (
              <tr key={route.id}>
                <td><b>{route.name}</b></td>
                <td>{Object.entries(route.match).flatMap(([field, value]) => (field === "labels" ? Object.entries(value as object).map((pair) => pair.join(":")) : [value].flat().map(String))).join(", ") || "everything"}</td>
                <td>
                  {route.channels.join(", ")}
                  {route.escalate?.map((step) => <div key={String(step.after)}><small>after {String(step.after)}: {step.channels.join(", ")}</small></div>)}
                  {route.hours?.map((hours, index) => <div key={index}><small>{hours.on?.join(", ") || "every day"}, {hours.from} to {hours.until} ({hours.time_zone})</small></div>)}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      ) : <Nothing error={error} loaded={data !== undefined}>Without routes, everything goes to the channels that a monitor names, or to the default ones.</Nothing>}
      <div class="sunken">
        <b>Who would be notified?</b>
        <div class="inline">
          <input aria-label="Labels of a monitor" placeholder="team:payments" value={labels} onInput={(event) => setLabels(event.currentTarget.value)} />
          <Action act={ask}>Ask</Action>
        </div>
        {told && <p role="status">{told}</p>}
      </div>
    </Card>
  );
}

function Deliveries({ channels }: { channels: Channel[] }): JSX.Element {
  const { data, error } = useLoad("/deliveries", { query: { limit: 20 } }, 5);
  const name = new Map(channels.map((channel) => [channel.id, channel.name]));
  return (
    <Card title="Last notifications">
      {data && data.items.length > 0 ? (
        <ul class="lines">
          {data.items.map((one) => (
            <li key={one.id}>
              <a href={href(`/incidents/${one.incident_id}`)} title={one.last_error ?? ""}>
                <Time at={one.created_at} now={now()} />
                <Glyph state={one.state === "delivered" ? "up" : one.state === "pending" ? "degraded" : "down"} label />
                <span class="grow">{one.subject} {one.kind}</span>
                <small>{name.get(one.channel_id) ?? "deleted"} {one.recipient}</small>
              </a>
            </li>
          ))}
        </ul>
      ) : <Nothing error={error} loaded={data !== undefined}>None yet.</Nothing>}
    </Card>
  );
}
