// What could not be delivered, until somebody decides.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api, byId } from "../api/client";
import { useAll, useLoad } from "../api/load";
import { mayEdit } from "../api/me";
import type { DeadLetter } from "../api/types";
import { formatError } from "../errors";
import { href } from "../routes";
import { type Team, channelTeam } from "../auth/teams";
import { plural } from "../time";
import { Action } from "./form";
import { Glyph } from "./glyph";
import { Card } from "./page";
import { Pager } from "./pager";

export function DeadLetters(): JSX.Element | null {
  const [cursor, setCursor] = useState<string>();
  const { data, reload } = useLoad("/dead-letters", { query: { limit: 50, cursor } }, 10);
  const [said, setSaid] = useState("");
  const channels = useAll("/channels").data;
  const teamOf = (letter: DeadLetter): Team => channelTeam(channels?.find(({ id }) => id === letter.channel_id));
  if (!data || (data.items.length === 0 && !said && !cursor)) return null;
  // The API's warnings explain any notification that wasn't delivered.
  const resend = (letter: DeadLetter) => async (): Promise<void> => {
    const { state } = await answer(api.POST("/dead-letters/{id}/replay", byId(letter.id)));
    setSaid(state === "delivered" ? `Notification delivered to ${letter.channel}.` : `The notification has not been delivered to ${letter.channel}.`);
    reload();
  };
  const discard = (letter: DeadLetter) => async (): Promise<void> => {
    await api.POST("/dead-letters/{id}/discard", byId(letter.id));
    setSaid("");
    reload();
  };
  const all = async (): Promise<void> => {
    const { replayed, delivered = 0, failed = 0 } = await answer(api.POST("/dead-letters/replay", { body: {} }));
    const queued = replayed - delivered - failed;
    setSaid(`${delivered} of ${plural(replayed, "notification")} delivered${failed > 0 ? `, ${failed} failed again` : ""}${queued > 0 ? `, ${queued} queued` : ""}.`);
    reload();
  };
  return (
    <Card title="Failed notifications" aside={<Action needs="editor" team={data.items.map(teamOf).find(mayEdit)} class="button small" act={all}>Resend all</Action>}>
      {said && <p role="status">{said}</p>}
      <ul class="lines">
        {data.items.map((letter) => (
          <li key={letter.id} class="channel">
            <Glyph state="down" label />
            <span class="grow">
              <a href={href(`/incidents/${letter.incident_id}`)}>{letter.summary}</a> <small>to {letter.channel} {letter.recipient}</small>
              <span class="rule">{formatError(letter.last_error)}</span>
            </span>
            <Action needs="editor" team={teamOf(letter)} class="button small" act={resend(letter)}>Resend</Action>
            <Action needs="editor" team={teamOf(letter)} class="button small" act={discard(letter)}>Discard</Action>
          </li>
        ))}
      </ul>
      <Pager cursor={cursor} next={data.next_cursor} setCursor={setCursor} isRanked />
    </Card>
  );
}
