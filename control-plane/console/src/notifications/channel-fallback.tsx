// Configures a channel's fallback alerts. While the control plane is down, agents send these alerts
// directly to the channel. Also shows the status of those agents.
import type { JSX } from "preact";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type {
  Channel,
  ChannelKind,
  FallbackAgent,
  FallbackMessage,
  FallbackSettings,
} from "../api/types";
import { plural } from "../time";
import type { State } from "../words";
import { Badge } from "../parts/glyph";
import { CheckboxField, TextField } from "../parts/inputs";
import type { FieldProps } from "../parts/picker";
import { RegionPicker } from "../parts/resource-pickers";
import { Time } from "../parts/time";

const REFRESH_SECONDS = 5;

const AGENT_STATE_BADGES: Record<string, [State, string]> = {
  ready: ["up", "ready"],
  pending: ["unknown", "waiting for settings"],
  failing: ["down", "failing"],
  offline: ["down", "offline"],
};

type FallbackDraft = Required<FallbackSettings>;

export const FALLBACK_FIELDS = ["fallback.regions", "fallback.after"];

const supportsFallback = (kind: ChannelKind): boolean =>
  kind !== "email" && kind !== "alertmanager";

export const toFallbackDraft = (channel?: Channel): FallbackDraft => ({
  regions: [],
  after: "",
  all_monitors: false,
  ...channel?.fallback,
});

export const toFallbackRequest = (
  kind: ChannelKind,
  { regions, after, all_monitors }: FallbackDraft,
): FallbackSettings | null =>
  supportsFallback(kind) && regions.length > 0
    ? { regions, after: after.trim() || undefined, all_monitors }
    : null;

interface FallbackFieldsProps extends Pick<FieldProps, "problems"> {
  kind: ChannelKind;
  value: FallbackDraft;
  change: (changes: Partial<FallbackDraft>) => void;
}

export function FallbackFields({
  kind,
  value,
  change,
  problems,
}: FallbackFieldsProps): JSX.Element {
  if (!supportsFallback(kind)) {
    return (
      <p class="hint">
        For fallback alerts while HyperVerge is down, use a channel such as ntfy, Slack, PagerDuty
        or a webhook.
      </p>
    );
  }

  const isEnabled = value.regions.length > 0;

  return (
    <>
      <div class="columns">
        <RegionPicker
          label="Fallback regions"
          name="fallback.regions"
          problems={problems}
          value={value.regions}
          change={(regions) => change({ regions })}
          hint="Agents in up to three regions alert this channel while HyperVerge is down. They receive its credentials, so use a dedicated channel."
        />
        {isEnabled && (
          <TextField
            label="Fallback delay"
            name="fallback.after"
            problems={problems}
            placeholder="3m"
            hint="How long HyperVerge must be down. At least 30s."
            value={value.after}
            change={(after) => change({ after })}
          />
        )}
      </div>
      {isEnabled && (
        <div class="channel-options">
          <CheckboxField
            label="Report all monitors in fallback alerts, not only those routed to this channel"
            value={value.all_monitors}
            change={(all_monitors) => change({ all_monitors })}
          />
        </div>
      )}
    </>
  );
}

function AgentRow({ agent }: { agent: FallbackAgent }): JSX.Element {
  const [state, label] = AGENT_STATE_BADGES[agent.state] ?? ["unknown", agent.state];
  return (
    <p>
      <Badge state={state}>{`${agent.region}: ${label}`}</Badge>{" "}
      <small>
        {agent.host_name} · {plural(agent.monitors, "monitor")}
      </small>
    </p>
  );
}

const MessageRow = ({ message }: { message: FallbackMessage }): JSX.Element => (
  <p>
    <Time at={message.sent_at} now={now()} />{" "}
    <b>{message.title || `Test from ${message.region}`}</b> {message.text}
    {message.error && <span class="rule"> Not delivered: {message.error}</span>}
  </p>
);

export function FallbackCoverage({ channel }: { channel: Channel }): JSX.Element | null {
  const status = useLoad("/fallback", {}, REFRESH_SECONDS).data?.channels.find(
    ({ id }) => id === channel.id,
  );
  if (!status) return null;

  return (
    <div class="whole fallback-coverage">
      {channel.enabled && status.agents.map((agent) => <AgentRow key={agent.id} agent={agent} />)}
      {status.warnings.map((warning) => (
        <p key={warning} class="hint caution">
          {warning}
        </p>
      ))}
      {status.messages.length > 0 && (
        <details>
          <summary>Messages from agents</summary>
          {status.messages.map((message) => (
            <MessageRow key={message.id} message={message} />
          ))}
        </details>
      )}
    </div>
  );
}
