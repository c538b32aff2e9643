// Kinds of channels, and what each must know.
import type { ChannelConfig, ChannelKind } from "../api/types";
import { parseEmailAddresses } from "./picker-input";
import type { Problems } from "./form";

export const NAMES: Record<string, string> = {
  email: "Email",
  slack: "Slack",
  slack_webhook: "Slack webhook",
  teams: "Microsoft Teams",
  google_chat: "Google Chat",
  mattermost: "Mattermost",
  discord: "Discord",
  telegram: "Telegram",
  ntfy: "ntfy",
  pushover: "Pushover",
  twilio: "Twilio SMS or call",
  pagerduty: "PagerDuty",
  opsgenie: "Jira, Opsgenie",
  alertmanager: "Alertmanager",
  webhook: "Webhook",
  custom: "Custom webhook",
} satisfies Record<ChannelKind, string>;
export const KINDS = Object.entries(NAMES) as [ChannelKind, string][];

export interface Entry {
  name: string;
  label: string;
  example?: string;
  /** What applies if it stays empty. A text without this is required. */
  empty?: string;
  hint?: string;
  /** It has lines. */
  isLong?: boolean;
  /** It is on or off. */
  isFlag?: boolean;
  /** The whole value is a secret. */
  isSecret?: boolean;
}
const ADDRESS = { name: "url", label: "URL", example: "https://hooks.example.com/abc123", isSecret: true };
const server = (empty: string, hint?: string): Entry => ({ name: "url", label: "Server", empty, hint });
/** What each kind must know. */
export const ENTRIES: Record<ChannelKind, Entry[]> = {
  email: [{ name: "to", label: "Email addresses", example: "ann@example.com" }],
  slack: [
    { name: "token", label: "Bot token", example: "xoxb-123-abc", hint: "The Slack app needs the chat:write scope.", isSecret: true },
    { name: "channel", label: "Channel", example: "#ops", hint: "Add the bot to the channel with /invite @bot-name." },
    server("https://slack.com/api"),
  ],
  slack_webhook: [{ ...ADDRESS, example: "https://hooks.slack.com/services/T1/B1/abc", hint: "Your Slack incoming webhook URL." }],
  teams: [{ ...ADDRESS, hint: "The URL of a Teams workflow that posts when a webhook request is received." }],
  google_chat: [{ ...ADDRESS, hint: "Create a webhook in the space, under Apps & integrations." }],
  mattermost: [{ ...ADDRESS, hint: "Create an incoming webhook in Mattermost, under Integrations." }],
  discord: [
    { ...ADDRESS, example: "https://discord.com/api/webhooks/123/abc", hint: "Create a webhook in the Discord channel's settings, under Integrations." },
    { name: "forum", label: "Forum channel", hint: "Creates one forum post per incident.", isFlag: true },
  ],
  telegram: [
    { name: "token", label: "Bot token", example: "123:abc", hint: "Get a token from @BotFather.", isSecret: true },
    { name: "chat_id", label: "Chat ID", example: "-1001234", hint: "The numeric chat ID, or the @name of a public channel." },
    { name: "topic_id", label: "Topic ID", empty: "None", example: "42", hint: "Only needed for groups with topics." },
    server("https://api.telegram.org"),
  ],
  ntfy: [
    { name: "url", label: "Topic URL", example: "https://ntfy.sh/my-topic" },
    { name: "token", label: "Access token", empty: "None", example: "tk_abc123", hint: "Only needed for protected topics.", isSecret: true },
  ],
  pushover: [
    { name: "token", label: "API token", example: "a1b2c3", hint: "Register an application in Pushover to get a token.", isSecret: true },
    { name: "user", label: "User key", example: "u1b2c3", hint: "Your Pushover user key or group key.", isSecret: true },
    server("https://api.pushover.net"),
  ],
  twilio: [
    { name: "account_sid", label: "Account SID", example: "AC0123" },
    { name: "token", label: "Auth token", example: "0123abcd", isSecret: true },
    { name: "from", label: "From", example: "+15550100000", hint: "A phone number in your Twilio account." },
    { name: "to", label: "Phone numbers", example: "+4915112345678", hint: "Include the country code. Separate numbers with commas." },
    { name: "call", label: "Make a voice call instead of sending an SMS", isFlag: true },
    { name: "api_key", label: "API key SID", empty: "None", example: "SK0123", hint: "Only needed if you entered an API key secret as the auth token." },
    server("https://api.twilio.com"),
  ],
  pagerduty: [
    { name: "routing_key", label: "Integration key", example: "R0123", hint: "The key from a PagerDuty Events API v2 integration.", isSecret: true },
    server("https://events.pagerduty.com", "For EU accounts, use https://events.eu.pagerduty.com"),
  ],
  opsgenie: [
    { name: "api_key", label: "API key", example: "01234567-89ab", hint: "The key from an API integration in Jira Service Management or Opsgenie.", isSecret: true },
    server("https://api.atlassian.com/jsm/ops/integration", "Opsgenie (shuts down on 5 April 2027): https://api.opsgenie.com"),
  ],
  alertmanager: [
    { name: "url", label: "Server", example: "https://alertmanager.example.com" },
    { name: "token", label: "Token", empty: "None", hint: "Only needed if Alertmanager requires a bearer token.", isSecret: true },
    { name: "username", label: "Username", empty: "None", hint: "For basic authentication, instead of a token." },
    { name: "password", label: "Password", empty: "None", isSecret: true },
  ],
  webhook: [{ ...ADDRESS, hint: "Notifications are sent to this URL as signed JSON." }],
  custom: [
    ADDRESS,
    { name: "method", label: "Method", empty: "POST" },
    { name: "headers", label: "Headers", empty: "None", example: "X-Api-Key: abc123", hint: "One header per line. Values are stored encrypted.", isLong: true, isSecret: true },
    { name: "body", label: "JSON body", example: '{"text": "{{headline}}"}', hint: "See the manual for the available placeholders.", isLong: true },
    { name: "resolved_body", label: "JSON body for recovery notifications", empty: "Same as for alerts", isLong: true },
  ],
};

/** The API refuses an incomplete `config` as a whole, in terms of JSON. This names the fields that are missing. */
export function byField(problems: Problems, kind: ChannelKind, typed: Record<string, string>): Problems {
  const { config, ...others } = problems;
  const missing = ENTRIES[kind].filter(({ name, empty, isFlag }) => !empty && !isFlag && !typed[name]?.trim());
  return config && missing.length > 0 ? { ...others, ...Object.fromEntries(missing.map(({ name }) => [`config.${name}`, "is required"])) } : problems;
}

/** The `config` that somebody typed. */
export function configOf(kind: ChannelKind, typed: Record<string, string>): ChannelConfig {
  const given = ENTRIES[kind].map(({ name }) => [name, (typed[name] ?? "").trim()] as const).filter(([, text]) => text);
  const split = (name: string, text: string): unknown => {
    if (ENTRIES[kind].some((entry) => entry.name === name && entry.isFlag)) return true;
    if (name === "to" && kind === "email") return parseEmailAddresses(text);
    if (name !== "headers") return text;
    const pairs = text.split("\n").filter((line) => line.trim()).map((line) => line.split(/:(.*)/s));
    return Object.fromEntries(pairs.map(([header = "", value = ""]) => [header.trim(), value.trim()]));
  };
  return Object.fromEntries(given.map(([name, text]) => [name, split(name, text)])) as ChannelConfig;
}

/** A stored `config`, as somebody would type it. */
export function textsOf(config: Record<string, unknown>): Record<string, string> {
  const text = (name: string, value: unknown): string => {
    if (typeof value === "string") return value;
    if (!value) return "";
    if (name === "to" && Array.isArray(value)) return value.join(", ");
    return name === "headers" ? Object.entries(value).map((pair) => pair.join(": ")).join("\n") : JSON.stringify(value, null, 2);
  };
  return Object.fromEntries(Object.entries(config).map(([name, value]) => [name, text(name, value)]));
}
