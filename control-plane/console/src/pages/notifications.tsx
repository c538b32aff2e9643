// Where notifications go, and what became of them.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { now } from "../api/client";
import { useAll, useLoad } from "../api/load";
import type { Channel, CreatedChannel } from "../api/types";
import { mayCreate } from "../api/me";
import { formatError } from "../errors";
import { useAddForm } from "../parts/use-add-form";
import { ChannelForm, SigningSecretNotice } from "../notifications/channel-form";
import { ChannelIcon } from "../notifications/channel-icon";
import { ChannelLine } from "../parts/channel-line";
import { DeadLetters } from "../parts/dead-letters";
import { Badge } from "../parts/glyph";
import { Card, Nothing, Page } from "../parts/page";
import { Pager } from "../parts/pager";
import { RouteList } from "../notifications/route-list";
import { Time } from "../parts/time";
import { href } from "../routes";
import { EVENT, type State } from "../words";

const LISTED = 20;
const DELIVERY: Record<string, [State, string]> = {
  delivered: ["up", "Delivered"],
  pending: ["unknown", "Pending"],
  dead: ["down", "Failed"],
  discarded: ["paused", "Discarded"],
  superseded: ["paused", "Superseded"],
};

export function Notifications(): JSX.Element {
  const { data, error, reload } = useAll("/channels", 5);
  const [isAdding, setAdding] = useAddForm("channel");
  const [made, setMade] = useState<CreatedChannel>();
  const added = (channel?: CreatedChannel): void => {
    setMade(channel);
    setAdding(false);
    reload();
  };
  return (
    <Page title="Notifications">
      <Card title="Channels" aside={mayCreate() && !isAdding && <button type="button" class="button main" onClick={() => setAdding(true)}>Add a channel</button>}>
        {isAdding && <div class="sunken whole"><ChannelForm close={added} /></div>}
        <SigningSecretNotice channel={made} />
        {data?.length ? (
          <ul class="lines">{data.map((channel) => <ChannelLine key={channel.id} channel={channel} reload={reload} />)}</ul>
        ) : <Nothing error={error} loaded={data !== undefined}>No notification channels yet. Add one to receive alerts.</Nothing>}
      </Card>
      <DeadLetters />
      <RouteList />
      <Deliveries channels={data ?? []} />
    </Page>
  );
}

function Deliveries({ channels }: { channels: Channel[] }): JSX.Element {
  const [cursor, setCursor] = useState<string>();
  const { data, error } = useLoad("/deliveries", { query: { limit: LISTED, cursor } }, 5);
  return (
    <Card id="deliveries" title="Recent notifications">
      {data && data.items.length > 0 ? (
        <ul class="lines deliveries">
          {data.items.map((one) => {
            const channel = channels.find(({ id }) => id === one.channel_id);
            const [state, word] = DELIVERY[one.state] ?? ["unknown", one.state];
            return (
              <li key={one.id}>
                <a href={href(`/incidents/${one.incident_id}`)}>
                  <ChannelIcon kind={channel?.kind ?? ""} />
                  <span class="grow">
                    <b>{one.subject}</b> incident {one.handover ? "handed over" : (EVENT[one.kind]?.toLowerCase() ?? one.kind)}
                    <small class="message">To {channel?.name ?? "a deleted channel"}{one.recipient && ` (${one.recipient})`}. {one.state !== "delivered" && formatError(one.last_error)}</small>
                  </span>
                  <Badge state={state}>{word}</Badge>
                  <Time at={one.settled_at ?? one.created_at} now={now()} />
                </a>
              </li>
            );
          })}
        </ul>
      ) : <Nothing error={error} loaded={data !== undefined}>No notifications sent yet.</Nothing>}
      <Pager cursor={cursor} next={data?.next_cursor} setCursor={setCursor} />
    </Card>
  );
}
