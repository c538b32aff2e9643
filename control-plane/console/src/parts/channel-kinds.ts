// Kinds of channels, and what each must know.
export const KINDS = [
  ["email", "E-mail"],
  ["slack", "Slack"],
  ["slack_webhook", "Slack webhook"],
  ["teams", "Microsoft Teams"],
  ["google_chat", "Google Chat"],
  ["mattermost", "Mattermost"],
  ["discord", "Discord"],
  ["telegram", "Telegram"],
  ["ntfy", "ntfy"],
  ["pushover", "Pushover"],
  ["twilio", "SMS, call"],
  ["pagerduty", "PagerDuty"],
  ["opsgenie", "Jira, Opsgenie"],
  ["alertmanager", "Alertmanager"],
  ["webhook", "Webhook"],
  ["custom", "Your own JSON"],
] as const;
export type Kind = (typeof KINDS)[number][0];

interface Entry {
  name: string;
  label: string;
  example: string;
  hint?: string;
  /** It has lines. */
  isLong?: boolean;
  /** It is on or off. */
  isFlag?: boolean;
  /** The whole value is a secret. */
  isSecret?: boolean;
}
const ADDRESS = { name: "url", label: "URL", example: "https://…", isSecret: true };
/** What each kind must know. */
export const ENTRIES: Record<Kind, Entry[]> = {
  email: [{ name: "to", label: "Addresses", example: "ann@example.com" }],
  slack: [
    { name: "token", label: "Token of the bot", example: "xoxb-…", hint: "Its app needs the scope chat:write.", isSecret: true },
    { name: "channel", label: "Channel", example: "#ops", hint: "Write /invite and the bot's name there." },
  ],
  slack_webhook: [{ ...ADDRESS, hint: "Of an incoming webhook in Slack." }],
  teams: [{ ...ADDRESS, hint: "Of a workflow that posts when a webhook request is received." }],
  google_chat: [{ ...ADDRESS, hint: "Of a webhook of the space, under Apps & integrations." }],
  mattermost: [{ ...ADDRESS, hint: "Of an incoming webhook, under Integrations." }],
  discord: [
    { ...ADDRESS, hint: "In the channel's settings, under Integrations." },
    { name: "forum", label: "It is a forum", example: "", hint: "Each incident gets a post.", isFlag: true },
  ],
  telegram: [
    { name: "token", label: "Token of the bot", example: "123:abc", hint: "@BotFather makes one.", isSecret: true },
    { name: "chat_id", label: "Chat", example: "-1001234", hint: "Its number, or the @name of a public channel." },
    { name: "topic_id", label: "Topic", example: "42", hint: "Only if the group has topics." },
  ],
  ntfy: [
    { name: "url", label: "Topic", example: "https://ntfy.sh/my-topic" },
    { name: "token", label: "Access token", example: "tk_…", hint: "Only if the topic is protected.", isSecret: true },
  ],
  pushover: [
    { name: "token", label: "API token", example: "a…", hint: "Of an application that you register at Pushover.", isSecret: true },
    { name: "user", label: "User key", example: "u…", hint: "Or the key of a group.", isSecret: true },
  ],
  twilio: [
    { name: "account_sid", label: "Account SID at Twilio", example: "AC…" },
    { name: "token", label: "Auth token", example: "", isSecret: true },
    { name: "from", label: "From", example: "+15550100000", hint: "A number of your account." },
    { name: "to", label: "Numbers", example: "+4915112345678", hint: "With their country, separated by commas." },
    { name: "call", label: "Call instead of writing", example: "", isFlag: true },
  ],
  pagerduty: [
    { name: "routing_key", label: "Integration key", example: "R0123…", hint: "Of an integration of the type Events API v2.", isSecret: true },
    { name: "url", label: "Server", example: "https://events.pagerduty.com", hint: "Accounts in Europe: https://events.eu.pagerduty.com" },
  ],
  opsgenie: [
    { name: "api_key", label: "API key", example: "01234567-…", hint: "Of an API integration in Jira Service Management or Opsgenie.", isSecret: true },
    { name: "url", label: "Server", example: "https://api.atlassian.com/jsm/ops/integration", hint: "Opsgenie: https://api.opsgenie.com" },
  ],
  alertmanager: [
    { name: "url", label: "Server", example: "https://alertmanager.example.com" },
    { name: "token", label: "Token", example: "", hint: "Only if it requires one.", isSecret: true },
    { name: "username", label: "User", example: "", hint: "For basic authentication, instead of a token." },
    { name: "password", label: "Password", example: "", isSecret: true },
  ],
  webhook: [{ ...ADDRESS, hint: "It gets signed JSON." }],
  custom: [
    ADDRESS,
    { name: "headers", label: "Headers", example: "X-Api-Key: …", hint: "One a line. Their values are encrypted.", isLong: true },
    { name: "body", label: "JSON", example: '{"text": "{{headline}}"}', hint: "With placeholders, which the manual lists.", isLong: true },
    { name: "resolved_body", label: "JSON when it is over", example: "", hint: "The same, if it is empty.", isLong: true },
  ],
};
export const NAMES: Record<string, string> = Object.fromEntries(KINDS);

/** The `config` that somebody typed. */
export function configOf(kind: Kind, typed: Record<string, string>): object {
  const given = ENTRIES[kind].map(({ name }) => [name, (typed[name] ?? "").trim()] as const).filter(([, text]) => text);
  const split = (name: string, text: string): unknown => {
    if (ENTRIES[kind].some((entry) => entry.name === name && entry.isFlag)) return true;
    if (name === "to" && kind === "email") return text.split(/[\s,;]+/).filter(Boolean);
    if (name !== "headers") return text;
    const pairs = text.split("\n").filter((line) => line.trim()).map((line) => line.split(/:(.*)/s));
    return Object.fromEntries(pairs.map(([header = "", value = ""]) => [header.trim(), value.trim()]));
  };
  return Object.fromEntries(given.map(([name, text]) => [name, split(name, text)]));
}
