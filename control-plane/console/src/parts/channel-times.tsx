// How often a channel is reminded, and the time zone of its messages.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Channel } from "../api/types";
import { Action, Field, type Problems, Rest, problemsOf } from "./form";

interface ChannelTimesProps {
  channel: Channel;
  save: (change: object) => Promise<void>;
}

export function ChannelTimes({ channel, save }: ChannelTimesProps): JSX.Element {
  const [every, setEvery] = useState(String(channel.remind_every ?? ""));
  const [zone, setZone] = useState(channel.time_zone ?? "");
  const [problems, setProblems] = useState<Problems>({});
  const submit = async (): Promise<void> => {
    try {
      await save({ remind_every: every.trim() || null, time_zone: zone.trim() || null });
      setProblems({});
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  return (
    <details>
      <summary>Reminders and time zone</summary>
      <Field label="Remind every" name="remind_every" problems={problems} hint="While nobody acknowledges an outage. Empty is never.">
        <input placeholder="15m" value={every} onInput={(event) => setEvery(event.currentTarget.value)} />
      </Field>
      <Field label="Time zone" name="time_zone" problems={problems} hint="Of the times in its messages. Empty is UTC.">
        <input placeholder={Intl.DateTimeFormat().resolvedOptions().timeZone} value={zone} onInput={(event) => setZone(event.currentTarget.value)} />
      </Field>
      <Rest problems={problems} shown={["remind_every", "time_zone"]} />
      <Action class="button small" act={submit}>Apply</Action>
    </details>
  );
}
