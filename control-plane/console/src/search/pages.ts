// Search entries and keywords for the console's pages.
import type { Role } from "../api/types";
import { NAMES } from "../parts/channel-kinds";
import { PAGE_SHORTCUTS } from "../page-shortcuts";
import type { SearchEntry } from "./rank";

const KEYWORDS_BY_PATH: Record<(typeof PAGE_SHORTCUTS)[number][2], string> = {
  "/": "monitor, check, checks, home, dashboard, overview, uptime, bulk edit",
  "/incidents":
    "incident, outage, outages, downtime, acknowledge, ack, post-mortem, postmortem, history",
  "/regions": "region, compare, compare regions, location, locations, latency",
  "/objectives": "SLO, SLA, objective, objectives, error budget, burn rate",
  "/reports": "report, availability, CSV, PDF, export",
  "/notifications": `notification, alert, alerts, alerting, channel, channels, route, routes, on-call, rotation, shift, override, integration, integrations, dead letters, failed notifications, message template, email, mail, Teams, SMS, Twilio, Opsgenie, ${Object.values(NAMES).join(", ")}`,
  "/maintenance":
    "silence, silences, mute, snooze, suppress, window, maintenance window, planned work, scheduled maintenance, scheduled downtime",
  "/status-pages": "status, status page, statuspage, public page, component, badge, RSS",
  "/secrets": "secret, credential, credentials, variable, variables, vault",
  "/settings": "account, profile, preferences, sign out, log out, logout",
  "/manual": "help, docs, documentation, guide",
};

/** Pages that aren't in the navigation bar. Each entry includes the role that the page requires. */
const SECONDARY_PAGES: readonly (readonly [
  name: string,
  to: string,
  role: Role,
  keywords: string,
])[] = [
  [
    "New monitor",
    "/monitors/new",
    "editor",
    "add monitor, create monitor, new check, HTTP, HTTPS, website, curl",
  ],
  [
    "Import monitors",
    "/import",
    "editor",
    "import, migrate, upload, OpenAPI, Swagger, Postman, Uptime Kuma, Gatus, Blackbox",
  ],
  ["Setup guide", "/start", "editor", "setup, getting started, onboarding"],
  [
    "Agents",
    "/regions?view=agents",
    "viewer",
    "agent, probe, probes, add region, private location, enrol, enroll, enrolment token, install",
  ],
  [
    "Report schedules",
    "/reports?part=schedules",
    "viewer",
    "schedule, monthly report, weekly report",
  ],
  ["Corrections", "/reports?part=corrections", "viewer", "correction, false alarm, exclude"],
  [
    "Expiring certificates and domains",
    "/reports?part=expiring",
    "viewer",
    "expiring, expires soon, expired, expirations, renewal, renewals",
  ],
  [
    "Monitors that alerted most",
    "/reports?part=alerts",
    "viewer",
    "noisy, noisiest, noise, top, most alerts, flaky, alert fatigue",
  ],
  [
    "Users",
    "/settings?part=people",
    "admin",
    "invite, invitation, user, users, member, members, team, people, role, roles, permissions, RBAC",
  ],
  ["API tokens", "/settings?part=tokens", "admin", "token, tokens, API key, access token"],
  [
    "Organisation",
    "/settings?part=organisation",
    "admin",
    "organization, workspace, company name, sources",
  ],
  [
    "SMTP settings",
    "/settings?part=email",
    "admin",
    "SMTP, SMTP server, email settings, email setup, mail server, sender, from address",
  ],
  ["Readiness", "/settings?part=readiness", "admin", "production, checklist, go live"],
  ["Audit log", "/settings?part=audit", "admin", "audit, activity, who changed"],
  ["Database", "/settings?part=disk", "admin", "disk, storage, retention"],
];

const createPageEntry = (name: string, path: string, keywords: string): SearchEntry => ({
  kind: "Page",
  name,
  to: path,
  keywords: keywords.split(", "),
});

export const MAIN_PAGES = PAGE_SHORTCUTS.map(([, name, path]) =>
  createPageEntry(name, path, KEYWORDS_BY_PATH[path]),
);

export const pageEntries = (hasRole: (role: Role) => boolean): SearchEntry[] => [
  ...MAIN_PAGES,
  ...SECONDARY_PAGES.filter(([, , role]) => hasRole(role)).map(([name, path, , keywords]) =>
    createPageEntry(name, path, keywords),
  ),
];
