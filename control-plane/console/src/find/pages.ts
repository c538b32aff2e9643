// The pages of the console, and the words that people type for them.
import type { Role } from "../api/types";
import { NAMES } from "../parts/channel-kinds";
import { PLACES } from "../places";
import type { Entry } from "./rank";

const KEYWORDS: Record<(typeof PLACES)[number][2], string> = {
  "/": "monitor, check, checks, home, dashboard, overview, uptime",
  "/incidents": "incident, outage, outages, downtime, acknowledge, post-mortem",
  "/regions": "region, compare, compare regions, location, locations, latency",
  "/objectives": "SLO, SLA, objective, objectives, error budget, burn rate",
  "/reports": "report, availability, CSV, PDF, export",
  "/notifications": `notification, alert, alerts, alerting, channel, channels, route, routes, escalation, on-call, integration, integrations, dead letters, email, mail, Teams, SMS, Twilio, Opsgenie, ${Object.values(NAMES).join(", ")}`,
  "/maintenance": "silence, silences, mute, snooze, suppress, window, maintenance window, planned work",
  "/status-pages": "status, status page, subscriber, subscribers, post, component, badge",
  "/secrets": "secret, credential, credentials, variable, variables, vault",
  "/settings": "account, profile, password, 2FA, MFA, second factor, theme, dark mode, time zone, sign out, log out, logout",
  "/manual": "help, docs, documentation, guide",
};

/** Pages that only Find and links lead to, with the role that they need. */
const OTHERS: readonly (readonly [name: string, to: string, role: Role, keywords: string])[] = [
  ["New monitor", "/monitors/new", "editor", "add monitor, create monitor, new check, heartbeat, cron"],
  ["Import monitors", "/import", "editor", "import, migrate, upload, OpenAPI, Postman"],
  ["Guided start", "/start", "editor", "setup, getting started, onboarding"],
  ["Agents", "/regions?view=agents", "viewer", "agent, probe, probes, add region, private location, enrol, enroll, enrolment token, install"],
  ["Report schedules", "/reports?part=schedules", "viewer", "schedule, monthly report, weekly report"],
  ["Corrections", "/reports?part=corrections", "viewer", "correction, false alarm, exclude"],
  ["People", "/settings?part=people", "admin", "invite, invitation, user, users, member, members, team, role, roles"],
  ["API tokens", "/settings?part=tokens", "admin", "token, tokens, API key, access token"],
  ["Organisation", "/settings?part=organisation", "admin", "organization, workspace, sources"],
  ["Audit log", "/settings?part=audit", "admin", "audit, activity, who changed"],
  ["Database", "/settings?part=disk", "admin", "disk, storage, retention"],
];

const page = (name: string, to: string, keywords: string): Entry => ({ kind: "Page", name, to, keywords: keywords.split(", ") });

export const MAIN_PAGES = PLACES.map(([, name, to]) => page(name, to, KEYWORDS[to]));

export const pageEntries = (may: (role: Role) => boolean): Entry[] =>
  [...MAIN_PAGES, ...OTHERS.filter(([, , role]) => may(role)).map(([name, to, , keywords]) => page(name, to, keywords))];
