// Creates a channel, or changes its name, destination and reminders.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api, byId } from "../api/client";
import { defaultTeam, may } from "../api/me";
import {
  type Channel,
  type ChannelKind,
  type CreatedChannel,
  channelKindValues,
} from "../api/types";
import {
  FALLBACK_FIELDS,
  FallbackFields,
  fallbackDraft,
  fallbackRequest,
} from "./channel-fallback";
import { KindChoice } from "./channel-icon";
import { ENTRIES, type Entry, byField, configOf, textsOf } from "../parts/channel-kinds";
import { type Change, useDraft } from "../parts/use-draft";
import { Field, Form } from "../parts/form";
import { CheckField, TextField, ZoneField } from "../parts/inputs";
import { SecretHint, SecretInput } from "../secrets/secret-input";
import { SourceNote } from "../settings/sources";
import { TeamField } from "../parts/team-fields";

const RENAME =
  "Monitors, routes and SLOs are updated automatically. Update any config files that use the old name.";

function Setting({
  entry,
  value,
  change,
}: {
  entry: Entry;
  value: string;
  change: (text: string) => void;
}): JSX.Element {
  if (entry.isFlag)
    return (
      <input type="checkbox" checked={value !== ""} onChange={() => change(value ? "" : "on")} />
    );
  if (entry.isSecret)
    return (
      <SecretInput isLong={entry.isLong} placeholder={entry.empty} value={value} change={change} />
    );
  if (entry.isLong)
    return (
      <textarea
        rows={4}
        spellcheck={false}
        placeholder={entry.empty}
        value={value}
        onInput={(event) => change(event.currentTarget.value)}
      />
    );
  return (
    <input
      spellcheck={false}
      placeholder={entry.empty}
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  );
}

type Options = Required<Pick<Channel, "default" | "team" | "send_resolved" | "include_response">>;

const optionsOf = (channel?: Channel): Options => ({
  default: channel?.default ?? !defaultTeam(),
  team: channel?.team ?? defaultTeam() ?? "",
  send_resolved: channel?.send_resolved ?? true,
  include_response: channel?.include_response ?? false,
});

const OptionFields = ({
  value,
  change,
}: {
  value: Options;
  change: Change<Options>;
}): JSX.Element => (
  <div class="channel-options">
    <TeamField
      value={value.team}
      change={(team) => change({ team, default: value.default && !team })}
    />
    {may("editor") && (
      <CheckField
        label="Default channel (used when a monitor has no channel or matching route)"
        value={value.default}
        change={(isOn) => change({ default: isOn })}
      />
    )}
    <div data-field="send_resolved">
      <CheckField
        label="Send recovery notifications"
        value={value.send_resolved}
        change={(send_resolved) => change({ send_resolved })}
      />
      <p class="hint">Turn this off for ticket systems that open a new ticket for every message.</p>
    </div>
    <div data-field="include_response">
      <CheckField
        label="Include a response excerpt in alerts"
        value={value.include_response}
        change={(include_response) => change({ include_response })}
      />
      <p class="hint">
        Known secrets are redacted, but a response may contain other sensitive data.
      </p>
    </div>
  </div>
);

interface ChannelFormProps {
  channel?: Channel;
  /** For the first channel: it has a name already, and no options. Its caller sends a test message. */
  isFirst?: boolean;
  /** Gets a new channel, with the signing secret of a webhook. */
  close: (made?: CreatedChannel) => void;
}

export function ChannelForm({ channel, isFirst, close }: ChannelFormProps): JSX.Element {
  const [opened, setOpened] = useState(channel);
  // A new installation may have no mail server yet.
  const [kind, setKind] = useState<ChannelKind>(
    channelKindValues.find((one) => one === channel?.kind) ?? (isFirst ? "webhook" : "email"),
  );
  const [name, setName] = useState(channel?.name ?? (isFirst ? "on-call" : ""));
  const [typed, setTyped] = useState(() => textsOf(channel?.config ?? {}));
  const [every, setEvery] = useState(channel?.remind_every ?? "");
  const [zone, setZone] = useState(channel?.time_zone ?? "");
  const [options, changeOptions] = useDraft(() => optionsOf(channel));
  const [fallback, changeFallback] = useDraft(() => fallbackDraft(channel));
  // A change of other fields, such as the templates, is no conflict.
  const edited = (one?: Channel): string =>
    JSON.stringify([
      one?.name,
      one?.config,
      one?.remind_every,
      one?.time_zone,
      one?.fallback,
      optionsOf(one),
    ]);
  if (channel?.revision !== opened?.revision && edited(channel) === edited(opened))
    setOpened(channel);
  const send = async (): Promise<void> => {
    const body = {
      name,
      config: configOf(kind, typed),
      remind_every: every.trim() || null,
      time_zone: zone.trim() || null,
      fallback: fallbackRequest(kind, fallback),
      ...options,
    };
    if (!opened) return close(await answer(api.POST("/channels", { body: { ...body, kind } })));
    await api.PATCH("/channels/{id}", { ...byId(opened.id, opened.revision), body });
    close();
  };
  const entries = ENTRIES[kind];
  return (
    <Form
      send={send}
      submit={channel ? "Save" : isFirst ? "Add and send a test" : "Add"}
      cancel={isFirst && !channel ? undefined : () => close()}
      explain={(problems) => byField(problems, kind, typed)}
      shown={[
        "name",
        "remind_every",
        "time_zone",
        ...FALLBACK_FIELDS,
        ...entries.map((entry) => `config.${entry.name}`),
      ]}
    >
      {(problems) => (
        <>
          <SourceNote source={channel?.source} />
          {/* One kind's token or address must not go to another kind's service. */}
          {!channel && (
            <KindChoice
              value={kind}
              choose={(next) => {
                if (next !== kind) setTyped({});
                setKind(next);
              }}
            />
          )}
          <div class="columns">
            <TextField
              label="Name"
              name="name"
              problems={problems}
              example={channel ? undefined : "on-call"}
              hint={channel && name !== channel.name ? RENAME : undefined}
              value={name}
              change={setName}
            />
            {entries.map((entry) => (
              <Field
                key={`${kind} ${entry.name}`}
                label={entry.label}
                name={`config.${entry.name}`}
                problems={problems}
                example={entry.example}
                hint={
                  typed[entry.name]?.includes("__redacted__")
                    ? "Leave unchanged to keep the saved secret."
                    : entry.hint
                }
              >
                <Setting
                  entry={entry}
                  value={typed[entry.name] ?? ""}
                  change={(text) => setTyped({ ...typed, [entry.name]: text })}
                />
              </Field>
            ))}
          </div>
          {!isFirst && (
            <>
              {entries.some((entry) => entry.isSecret) && (
                <SecretHint fields="Tokens, keys and webhook URLs" />
              )}
              <div class="columns">
                <TextField
                  label="Remind every"
                  name="remind_every"
                  problems={problems}
                  example="15m"
                  empty="Never"
                  hint="Repeats the alert until the incident is acknowledged."
                  value={every}
                  change={setEvery}
                />
                <ZoneField
                  label="Time zone"
                  name="time_zone"
                  problems={problems}
                  empty="UTC"
                  hint="Used for timestamps in notifications."
                  value={zone}
                  change={setZone}
                />
              </div>
              <OptionFields value={options} change={changeOptions} />
              {may("admin") && (
                <FallbackFields
                  kind={kind}
                  value={fallback}
                  change={changeFallback}
                  problems={problems}
                />
              )}
            </>
          )}
        </>
      )}
    </Form>
  );
}

export const NewSecret = ({ of }: { of?: CreatedChannel }): JSX.Element | null =>
  of?.secret ? (
    <p role="status" class="message">
      Copy the webhook signing secret now. It won't be shown again: <code>{of.secret}</code>
    </p>
  ) : null;
