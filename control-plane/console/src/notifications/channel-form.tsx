// The form for creating or editing a notification channel.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { markRemoved } from "../api/merge-patch";
import { defaultTeam, hasRole } from "../api/me";
import { useSaveEdit } from "../api/save-edit";
import {
  type Channel,
  type ChannelKind,
  type CreatedChannel,
  channelKindValues,
} from "../api/types";
import {
  FALLBACK_FIELDS,
  FallbackFields,
  toFallbackDraft,
  toFallbackRequest,
} from "./channel-fallback";
import { ChannelKindPicker } from "./channel-icon";
import { SmtpOffer } from "./smtp-offer";
import { ENTRIES, type Entry, byField, configOf, textsOf } from "../parts/channel-kinds";
import { type UpdateDraft, useDraft } from "../parts/use-draft";
import { Field, Form } from "../parts/form";
import { CheckboxField, TextField, TimeZoneField } from "../parts/inputs";
import { SecretHint, SecretInput } from "../secrets/secret-input";
import { ManagedAsCodeNotice } from "../settings/sources";
import { TeamField } from "../parts/team-fields";

const RENAME_HINT =
  "Monitors, routes and SLOs are updated automatically. Update any config files that use the old name.";

interface SettingInputProps {
  entry: Entry;
  value: string;
  change: (text: string) => void;
}

function SettingInput({ entry, value, change }: SettingInputProps): JSX.Element {
  if (entry.isFlag) {
    return (
      <input type="checkbox" checked={value !== ""} onChange={() => change(value ? "" : "on")} />
    );
  }
  if (entry.isSecret) {
    return (
      <SecretInput
        isMultiline={entry.isLong}
        placeholder={entry.empty}
        value={value}
        change={change}
      />
    );
  }
  if (entry.isLong) {
    return (
      <textarea
        rows={4}
        spellcheck={false}
        placeholder={entry.empty}
        value={value}
        onInput={(event) => change(event.currentTarget.value)}
      />
    );
  }

  return (
    <input
      spellcheck={false}
      placeholder={entry.empty}
      value={value}
      onInput={(event) => change(event.currentTarget.value)}
    />
  );
}

type ChannelOptions = Required<
  Pick<Channel, "default" | "team" | "send_resolved" | "include_response">
>;

const getChannelOptions = (channel?: Channel): ChannelOptions => ({
  default: channel?.default ?? !defaultTeam(),
  team: channel?.team ?? defaultTeam() ?? "",
  send_resolved: channel?.send_resolved ?? true,
  include_response: channel?.include_response ?? false,
});

interface OptionFieldsProps {
  value: ChannelOptions;
  change: UpdateDraft<ChannelOptions>;
}

const OptionFields = ({ value, change }: OptionFieldsProps): JSX.Element => (
  <div class="channel-options">
    <TeamField
      value={value.team}
      change={(team) => change({ team, default: value.default && !team })}
    />
    {hasRole("editor") && (
      <CheckboxField
        label="Default channel (used when a monitor has no channel or matching route)"
        value={value.default}
        change={(isChecked) => change({ default: isChecked })}
      />
    )}
    <div data-field="send_resolved">
      <CheckboxField
        label="Send recovery notifications"
        value={value.send_resolved}
        change={(send_resolved) => change({ send_resolved })}
      />
      <p class="hint">Turn this off for ticket systems that open a new ticket for every message.</p>
    </div>
    <div data-field="include_response">
      <CheckboxField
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
  /** Shows the simplified form for the setup guide, with a default name and no advanced options. */
  isOnboarding?: boolean;
  /** Closes the form. If a channel was created, `created` contains it and any signing secret. */
  close: (created?: CreatedChannel) => void;
}

export function ChannelForm({ channel, isOnboarding, close }: ChannelFormProps): JSX.Element {
  const saveEdit = useSaveEdit("/channels/{id}", channel);

  // The setup guide defaults to a webhook, because SMTP may not be configured yet.
  const [kind, setKind] = useState<ChannelKind>(
    channelKindValues.find((candidate) => candidate === channel?.kind) ??
      (isOnboarding ? "webhook" : "email"),
  );
  const [name, setName] = useState(channel?.name ?? (isOnboarding ? "on-call" : ""));
  // Each type has its own settings, so credentials never reach the wrong service.
  const [inputsByKind, changeInputs] = useDraft(() => ({ [kind]: textsOf(channel?.config ?? {}) }));
  const configInputs = inputsByKind[kind] ?? {};
  const [reminderInterval, setReminderInterval] = useState(channel?.remind_every ?? "");
  const [zone, setZone] = useState(channel?.time_zone ?? "");
  const [options, changeOptions] = useDraft(() => getChannelOptions(channel));
  const [fallback, changeFallback] = useDraft(() => toFallbackDraft(channel));

  const handleSubmit = async (): Promise<void> => {
    const body = {
      name,
      config: configOf(kind, configInputs),
      remind_every: reminderInterval.trim() || null,
      time_zone: zone.trim() || null,
      fallback: toFallbackRequest(kind, fallback),
      ...options,
    };
    if (!channel) return close(await answer(api.POST("/channels", { body: { ...body, kind } })));

    await saveEdit(body, ({ body: edit, ...request }, stored) =>
      api.PATCH("/channels/{id}", {
        ...request,
        body: {
          ...edit,
          config: markRemoved(stored.config, edit.config),
          fallback: markRemoved(stored.fallback, edit.fallback),
        },
      }),
    );
    close();
  };

  const configFields = ENTRIES[kind];
  const addLabel = isOnboarding ? "Add and send a test" : "Add";

  return (
    <Form
      send={handleSubmit}
      submit={channel ? "Save" : addLabel}
      cancel={isOnboarding && !channel ? undefined : () => close()}
      explain={(problems) => byField(problems, kind, configInputs)}
      shown={[
        "name",
        "remind_every",
        "time_zone",
        ...FALLBACK_FIELDS,
        ...configFields.map((entry) => `config.${entry.name}`),
      ]}
    >
      {(problems) => (
        <>
          <ManagedAsCodeNotice source={channel?.source} />
          {!channel && <ChannelKindPicker value={kind} onSelect={setKind} />}
          {kind === "email" && <SmtpOffer />}
          <div class="columns">
            <TextField
              label="Name"
              name="name"
              problems={problems}
              example={channel ? undefined : "on-call"}
              hint={channel && name !== channel.name ? RENAME_HINT : undefined}
              value={name}
              change={setName}
            />
            {configFields.map((entry) => (
              <Field
                key={`${kind} ${entry.name}`}
                label={entry.label}
                name={`config.${entry.name}`}
                problems={problems}
                example={entry.example}
                hint={
                  configInputs[entry.name]?.includes("__redacted__")
                    ? "Leave unchanged to keep the saved secret."
                    : entry.hint
                }
              >
                <SettingInput
                  entry={entry}
                  value={configInputs[entry.name] ?? ""}
                  change={(text) =>
                    changeInputs({ [kind]: { ...configInputs, [entry.name]: text } })
                  }
                />
              </Field>
            ))}
          </div>
          {!isOnboarding && (
            <>
              {configFields.some((entry) => entry.isSecret) && (
                <SecretHint fieldNames="Tokens, keys and webhook URLs" />
              )}
              <div class="columns">
                <TextField
                  label="Remind every"
                  name="remind_every"
                  problems={problems}
                  example="15m"
                  placeholder="Never"
                  hint="Repeats the alert until the incident is acknowledged."
                  value={reminderInterval}
                  change={setReminderInterval}
                />
                <TimeZoneField
                  label="Time zone"
                  name="time_zone"
                  problems={problems}
                  placeholder="UTC"
                  hint="Used for timestamps in notifications."
                  value={zone}
                  change={setZone}
                />
              </div>
              <OptionFields value={options} change={changeOptions} />
              {hasRole("admin") && (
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

interface SigningSecretNoticeProps {
  channel?: CreatedChannel;
}

export const SigningSecretNotice = ({ channel }: SigningSecretNoticeProps): JSX.Element | null =>
  channel?.secret ? (
    <p role="status" class="message">
      Copy the webhook signing secret now. It won't be shown again: <code>{channel.secret}</code>
    </p>
  ) : null;
