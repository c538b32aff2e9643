// One channel: whether it works, and what can be done with it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api, byId, now } from "../api/client";
import type { Channel, ChannelTest } from "../api/types";
import { hasRole, mayEdit } from "../api/me";
import { formatError } from "../errors";
import { channelTeam } from "../auth/teams";
import { duration, span } from "../time";
import { ChannelIcon } from "../notifications/channel-icon";
import { NAMES } from "./channel-kinds";
import { FallbackCoverage } from "../notifications/channel-fallback";
import { ChannelForm } from "../notifications/channel-form";
import { ChannelTestResults, sendTest } from "../notifications/channel-test";
import { Action } from "./form";
import { Badge } from "./glyph";
import { Words } from "./templates";
import { recreatedBy } from "../words";

/** The short ones of its configuration. */
const valuesOf = (channel: Channel): unknown[] => Object.entries(channel.config).filter(([name]) => !/body|headers/.test(name)).flatMap(([name, value]) => (value === true ? name : value));

/** What is shown of a configured value: nothing where all of it is secret. */
const shown = (value: unknown): string => String(value).replace(/^__redacted__$/, "").replace("__redacted__", "…");

/** A stored reason that adds nothing to the Disabled badge. */
const MANUALLY_DISABLED = "disabled by hand";

export function ChannelLine({ channel, reload }: { channel: Channel; reload: () => void }): JSX.Element {
  const [said, setSaid] = useState("");
  const [tested, setTested] = useState<ChannelTest | null>(null);
  const [isOpen, setOpen] = useState(false);
  const test = async (): Promise<void> => {
    setTested(null);
    setTested(await sendTest(channel.id));
    reload();
  };
  const change = async (body: object): Promise<void> => {
    await api.PATCH("/channels/{id}", { ...byId(channel.id), body });
    reload();
  };
  const renew = async (): Promise<void> => {
    const body = await answer(api.POST("/channels/{id}/rotate-secret", { params: { path: { id: channel.id }, query: { keep_old: "24h" } } }));
    setSaid(`The old secret remains valid for 24 hours. Copy the new signing secret now, because it won't be shown again: ${body.secret}`);
    reload();
  };
  const reminder = channel.remind_every && `reminds every ${duration(channel.remind_every)}`;
  const options = [reminder, channel.send_resolved === false && "no recovery notifications", channel.include_response && "includes response excerpts"];
  return (
    <li id={channel.id} class="channel resource">
      <ChannelIcon kind={channel.kind} />
      <span class="grow">
        <span class="resource-name">
          <b>{channel.name}</b>
          {channel.default && <span class="badge">Default</span>}
          {channel.team && <span class="badge">Team {channel.team}</span>}
          {channel.fallback && <span class="badge">Fallback</span>}
          {!channel.enabled && <Badge state="paused">Disabled</Badge>}
          {channel.enabled && channel.failing_since && <Badge state="down">{`Failing for ${span(now() - Date.parse(channel.failing_since))}`}</Badge>}
        </span>
        <small class="message">{[NAMES[channel.kind] ?? channel.kind, valuesOf(channel).map(shown).filter(Boolean).join(", "), ...options].filter(Boolean).join(" · ")}</small>
        {channel.disabled_reason && channel.disabled_reason !== MANUALLY_DISABLED && <span class="rule">{formatError(channel.disabled_reason)}</span>}
        {said && <span role="status">{said}</span>}
      </span>
      {(channel.fallback ? hasRole("admin") : mayEdit(channelTeam(channel))) && (
        <span class="inline">
          {channel.public_key && <Action class="button small" sure={`Rotate the signing secret of ${channel.name}? The receiver must switch to the new secret within 24 hours, when the old one expires.`} act={renew}>Rotate secret</Action>}
          <Action class="button small" act={test}>Send a test</Action>
          <Action class="button small" act={() => change({ enabled: !channel.enabled })}>{channel.enabled ? "Disable" : "Enable"}</Action>
          <button type="button" class="button small" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>Edit</button>
          <Action class="button small" sure={`Delete the channel ${channel.name}? Its pending and failed notifications will be discarded.${channel.default ? " It is a default channel, so monitors without a route or channel lose this recipient." : ""}${recreatedBy(channel.source)}`} act={async () => { await api.DELETE("/channels/{id}", byId(channel.id)); reload(); }}>Delete</Action>
        </span>
      )}
      {channel.fallback && <FallbackCoverage channel={channel} />}
      {tested && <ChannelTestResults name={channel.name} test={tested} />}
      {isOpen && (
        <div class="sunken whole">
          <ChannelForm channel={channel} close={() => { setOpen(false); setTested(null); reload(); }} />
          <Words channel={channel} save={change} />
        </div>
      )}
    </li>
  );
}
