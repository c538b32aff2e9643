// Where notifications go, and what became of them.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { useAll, useLoad } from "../api/load";
import type { Channel, CreatedChannel } from "../api/types";
import { may } from "../api/me";
import { ChannelForm, NewSecret } from "../parts/channel-form";
import { ChannelLine } from "../parts/channel-line";
import { DeadLetters } from "../parts/dead-letters";
import { Glyph } from "../parts/glyph";
import { Card, Nothing, Page } from "../parts/page";
import { Routes } from "../parts/route-list";
import { Time } from "../parts/time";
import { href } from "../routes";

export function Notifications(): JSX.Element {
  const { data, error, reload } = useAll("/channels", 5);
  const [isAdding, setAdding] = useState(false);
  const [made, setMade] = useState<CreatedChannel>();
  const added = (channel?: CreatedChannel): void => {
    setMade(channel);
    setAdding(false);
    reload();
  };
  return (
    <Page title="Notifications">
      <Card title="Channels" aside={may("editor") && !isAdding && <button type="button" class="button" onClick={() => setAdding(true)}>Add a channel</button>}>
        {isAdding && <div class="sunken whole"><ChannelForm close={added} /></div>}
        <NewSecret of={made} />
        {data?.length ? (
          <ul class="lines">{data.map((channel) => <ChannelLine key={channel.id} channel={channel} reload={reload} />)}</ul>
        ) : <Nothing error={error} loaded={data !== undefined}>No channel yet: nobody is notified.</Nothing>}
      </Card>
      <DeadLetters />
      <Routes />
      <Deliveries channels={data ?? []} />
    </Page>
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
