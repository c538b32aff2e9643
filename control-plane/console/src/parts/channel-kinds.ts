// Kinds of channels, and what each must know.
import type { ChannelConfig, ChannelKind } from "../api/types";
import { mailAddresses } from "../choices";
import type { Problems } from "./form";

export const NAMES: Record<string, string> = {
  email: "E-mail",
  slack: "Slack",
  slack_webhook: "Slack webhook",
  teams: "Microsoft Teams",
  google_chat: "Google Chat",
  mattermost: "Mattermost",
  discord: "Discord",
  telegram: "Telegram",
  ntfy: "ntfy",
  pushover: "Pushover",
  twilio: "SMS, call",
  pagerduty: "PagerDuty",
  opsgenie: "Jira, Opsgenie",
  alertmanager: "Alertmanager",
  webhook: "Webhook",
  custom: "Your own JSON",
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
  email: [{ name: "to", label: "Addresses", example: "ann@example.com" }],
  slack: [
    { name: "token", label: "Token of the bot", example: "xoxb-123-abc", hint: "Its app needs the scope chat:write.", isSecret: true },
    { name: "channel", label: "Channel", example: "#ops", hint: "Write /invite and the bot's name there." },
    server("https://slack.com/api"),
  ],
  slack_webhook: [{ ...ADDRESS, example: "https://hooks.slack.com/services/T1/B1/abc", hint: "Of an incoming webhook in Slack." }],
  teams: [{ ...ADDRESS, hint: "Of a workflow that posts when a webhook request is received." }],
  google_chat: [{ ...ADDRESS, hint: "Of a webhook of the space, under Apps & integrations." }],
  mattermost: [{ ...ADDRESS, hint: "Of an incoming webhook, under Integrations." }],
  discord: [
    { ...ADDRESS, example: "https://discord.com/api/webhooks/123/abc", hint: "In the channel's settings, under Integrations." },
    { name: "forum", label: "It is a forum", hint: "Each incident gets a post.", isFlag: true },
  ],
  telegram: [
    { name: "token", label: "Token of the bot", example: "123:abc", hint: "@BotFather makes one.", isSecret: true },
    { name: "chat_id", label: "Chat", example: "-1001234", hint: "Its number, or the @name of a public channel." },
    { name: "topic_id", label: "Topic", empty: "None", example: "42", hint: "Only if the group has topics." },
    server("https://api.telegram.org"),
  ],
  ntfy: [
    { name: "url", label: "Topic", example: "https://ntfy.sh/my-topic" },
    { name: "token", label: "Access token", empty: "None", example: "tk_abc123", hint: "Only if the topic is protected.", isSecret: true },
  ],
  pushover: [
    { name: "token", label: "API token", example: "a1b2c3", hint: "Of an application that you register at Pushover.", isSecret: true },
    { name: "user", label: "User key", example: "u1b2c3", hint: "Or the key of a group.", isSecret: true },
    server("https://api.pushover.net"),
  ],
  twilio: [
    { name: "account_sid", label: "Account SID at Twilio", example: "AC0123" },
    { name: "token", label: "Auth token", example: "0123abcd", isSecret: true },
    { name: "from", label: "From", example: "+15550100000", hint: "A number of your account." },
    { name: "to", label: "Numbers", example: "+4915112345678", hint: "With their country, separated by commas." },
    { name: "call", label: "Call instead of writing", isFlag: true },
    { name: "api_key", label: "API key SID", empty: "None", example: "SK0123", hint: "Only if the token is the secret of an API key." },
    server("https://api.twilio.com"),
  ],
  pagerduty: [
    { name: "routing_key", label: "Integration key", example: "R0123", hint: "Of an integration of the type Events API v2.", isSecret: true },
    server("https://events.pagerduty.com", "Accounts in Europe: https://events.eu.pagerduty.com"),
  ],
  opsgenie: [
    { name: "api_key", label: "API key", example: "01234567-89ab", hint: "Of an API integration in Jira Service Management or Opsgenie.", isSecret: true },
    server("https://api.atlassian.com/jsm/ops/integration", "Opsgenie: https://api.opsgenie.com"),
  ],
  alertmanager: [
    { name: "url", label: "Server", example: "https://alertmanager.example.com" },
    { name: "token", label: "Token", empty: "None", hint: "Only if it requires one.", isSecret: true },
    { name: "username", label: "User", empty: "None", hint: "For basic authentication, instead of a token." },
    { name: "password", label: "Password", empty: "None", isSecret: true },
  ],
  webhook: [{ ...ADDRESS, hint: "It gets signed JSON." }],
  custom: [
    ADDRESS,
    { name: "method", label: "Method", empty: "POST" },
    { name: "headers", label: "Headers", empty: "None", example: "X-Api-Key: abc123", hint: "One a line. Their values are encrypted.", isLong: true, isSecret: true },
    { name: "body", label: "JSON", example: '{"text": "{{headline}}"}', hint: "With placeholders, which the manual lists.", isLong: true },
    { name: "resolved_body", label: "JSON when it is resolved", empty: "The same JSON", isLong: true },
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
    if (name === "to" && kind === "email") return mailAddresses(text);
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
