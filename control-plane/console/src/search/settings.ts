// Search entries that link to individual form fields. The keywords include the names that other
// monitoring tools use for the same settings.
import { type Kind, type Role, kindValues } from "../api/types";
import { SECTIONS } from "../monitor-form/fields";
import { visibleFields } from "../monitor-form/field";
import { KIND } from "../words";
import type { SearchEntry } from "./rank";

export const MONITOR_SETTINGS: readonly (readonly [
  name: string,
  field: string,
  keywords: string,
])[] = [
  [
    "Retries",
    "policy.fail_after",
    "retry, max retries, attempts, consecutive failures, failure threshold, false positives, sensitivity",
  ],
  ["Quorum", "policy.quorum", "majority, multi-region, failing regions, minimum locations"],
  ["Check interval", "interval", "interval, frequency, how often, polling, heartbeat interval"],
  ["Timeout", "timeout", "request timeout, time out, deadline"],
  ["Labels", "labels", "label, tag, tags, monitor group"],
  ["Display name", "title", "title, friendly name, rename monitor"],
  [
    "Keyword check",
    "expect.body",
    "keyword, keywords, contains, text, string, content match, response body",
  ],
  ["Forbidden keyword", "expect.body_without", "does not contain, invert keyword"],
  ["Regex match", "expect.body_regex", "regex, regexp, regular expression, pattern"],
  [
    "Accepted status codes",
    "expect.status",
    "status code, HTTP status, response code, expected status",
  ],
  [
    "Assertions",
    "assert",
    "assert, assertion, JSON, JSON query, JSONPath, JSON path, condition, conditions, CEL, validation",
  ],
  ["Warning assertions", "warn.assert", "warn assert, soft assertion"],
  ["JSON Schema validation", "expect.schema", "schema, JSON Schema, contract"],
  ["Expected response headers", "expect.headers", "response header, security headers"],
  [
    "Response time threshold",
    "warn.latency",
    "response time, slow, degraded, threshold, latency threshold, performance",
  ],
  ["Time to first byte", "warn.first_byte", "TTFB"],
  [
    "SSL certificate expiry",
    "warn.certificate_share",
    "SSL, TLS, cert, certificate, certificates, expiry, expiration, cert expiry, SSL expiry",
  ],
  [
    "TLS certificate verification",
    "tls.verify",
    "ignore SSL errors, ignore TLS errors, insecure, skip verify, self-signed",
  ],
  ["Client certificate (mTLS)", "tls.certificate", "mTLS, mutual TLS, client cert, private key"],
  [
    "Custom CA certificates",
    "tls.ca",
    "CA, CA bundle, private CA, certificate authority, root certificate",
  ],
  ["Certificate pinning", "tls.pins", "pin, fingerprint"],
  ["Minimum TLS version", "tls.min_version", "TLS 1.2, TLS 1.3"],
  ["Server name (SNI)", "tls.server_name", "SNI"],
  [
    "Request method and body",
    "http.method",
    "method, HTTP method, body, request body, payload, POST request, PUT, HEAD",
  ],
  [
    "Request headers",
    "http.headers",
    "header, headers, custom headers, user agent, cookie, content type",
  ],
  [
    "Request authentication",
    "http.auth",
    "auth, authentication, authorization, basic auth, bearer, bearer token, OAuth, OAuth2, digest, AWS SigV4",
  ],
  ["GraphQL query", "http.graphql.query", "GraphQL"],
  ["Redirects", "http.redirects", "redirect, follow redirects, max redirects"],
  ["HTTP version", "http.version", "HTTP/2, HTTP2"],
  ["Proxy", "http.proxy", "HTTP proxy, proxies"],
  ["IP version", "network.family", "IPv4, IPv6, dual stack"],
  ["Invert the result", "invert", "invert, upside down mode, negate"],
  ["Custom measurements", "measure", "measurement, custom metrics"],
  ["Trace propagation", "trace", "tracing, traceparent, Jaeger"],
  [
    "Alert delay",
    "policy.notify_after",
    "delay, notify after, confirmation period, pending, debounce",
  ],
  ["Recovery threshold", "policy.recover_after", "success threshold, recovery period"],
  ["Flap detection", "policy.flap.changes", "flap, flapping, noise, noisy"],
  ["Intermittent failures", "policy.failure_rate", "failure rate, error rate, flaky"],
  ["Dependencies", "depends_on", "dependency, depends on, parent, upstream, inhibit"],
  ["Runbook URL", "runbook", "runbook, playbook, wiki"],
  ["Pause a monitor", "enabled", "pause, resume, disable, enable"],
  ["Packet loss", "expect.loss", "loss, jitter"],
  ["DNS resolver", "dns.server", "resolver, nameserver, DNS server"],
  ["Grace period", "heartbeat.grace", "grace, grace time, late"],
];

const CHECK_TYPE_KEYWORDS: Partial<Record<Kind, string>> = {
  heartbeat: "cron, cron job, crontab, push, dead man's switch, scheduled job, ping URL",
  tcp: "port, TCP port, socket",
  icmp: "ping",
  dns: "DNS record, CNAME, MX, TXT",
  tls: "SSL monitor, SSL check",
  flow: "multi-step, multistep, transaction, synthetic, scenario, chained requests",
  domain: "domain expiry, domain expiration, WHOIS, RDAP",
  smtp: "mail server",
  mysql: "MariaDB",
};

const NON_MONITOR_SETTINGS: readonly (readonly [
  page: string,
  role: Role,
  settings: readonly (readonly [name: string, to: string, keywords: string])[],
])[] = [
  [
    "Status pages",
    "editor",
    [
      [
        "Custom domain",
        "/status-pages#field-host",
        "status page domain, CNAME, hostname, vanity URL, subdomain",
      ],
      [
        "Logo and branding",
        "/status-pages#field-logo",
        "logo, brand, branding, colour, color, white label, customise, customize",
      ],
      [
        "Password protection",
        "/status-pages#field-password",
        "private status page, status page password",
      ],
      [
        "IP allowlist",
        "/status-pages#field-networks",
        "allowlist, whitelist, IP restriction, CIDR",
      ],
      ["Embedding", "/status-pages#field-embed_in", "embed, iframe, widget"],
      [
        "Incident posts",
        "/status-pages#posts",
        "post, posts, announcement, status update, incident update",
      ],
      ["Subscribers", "/status-pages#subscribers", "subscriber, subscribe, subscriptions"],
    ],
  ],
  [
    "Notifications",
    "editor",
    [
      [
        "Reminders",
        "/notifications?add=channel#field-remind_every",
        "reminder, resend, repeat, repeat interval, renotify",
      ],
      [
        "Recovery notifications",
        "/notifications?add=channel#field-send_resolved",
        "recovery, send resolved, ticket",
      ],
      ["Fallback alerts", "/notifications?add=channel", "fallback, control plane down"],
      [
        "Response excerpt in alerts",
        "/notifications?add=channel#field-include_response",
        "include response, excerpt",
      ],
      [
        "Escalation policy",
        "/notifications?add=route#field-escalate",
        "escalate, escalation, escalations",
      ],
      [
        "Active hours",
        "/notifications?add=route#field-hours",
        "business hours, office hours, working hours, quiet hours, weekend",
      ],
    ],
  ],
  [
    "Notifications",
    "viewer",
    [
      ["Alert routing", "/notifications#routes", "routing, routing rules, alert rules, severity"],
      [
        "Notification history",
        "/notifications#deliveries",
        "deliveries, delivery log, sent alerts",
      ],
    ],
  ],
  [
    "Maintenance",
    "editor",
    [
      [
        "Recurring maintenance",
        "/maintenance#field-period",
        "recurring, recurrence, weekly maintenance",
      ],
    ],
  ],
  [
    "Organisation",
    "admin",
    [
      [
        "Require 2FA",
        "/settings?part=organisation#require-2fa",
        "enforce 2FA, require MFA, enforce MFA, mandatory 2FA",
      ],
    ],
  ],
  [
    "Account",
    "viewer",
    [
      ["Change password", "/settings#password", "password, reset password"],
      [
        "Two-factor authentication",
        "/settings#two-factor",
        "2FA, MFA, TOTP, OTP, authenticator, recovery codes, second factor",
      ],
      ["Active sessions", "/settings#sessions", "session, sessions, devices"],
      [
        "Theme and time zone",
        "/settings#display",
        "theme, dark mode, light mode, appearance, time zone, timezone, UTC, keyboard shortcuts",
      ],
    ],
  ],
];

/** A link to the form for editing or creating a monitor. */
export interface MonitorFormLink {
  kind: Kind;
  label: string;
  path: string;
}

const createSettingEntry = (
  name: string,
  note: string,
  path: string,
  keywords: string,
): SearchEntry => ({
  kind: "Setting",
  name,
  note,
  to: path,
  keywords: keywords.split(", "),
});

export const newMonitorFormLink = (kind: Kind): MonitorFormLink => ({
  kind,
  label: "New monitor",
  path: kind === "http" ? "/monitors/new" : `/monitors/new?kind=${kind}`,
});

/**
 * Returns a search entry for each monitor setting. An entry links to the current monitor's form if
 * that form has the setting. Otherwise, it links to the form for a new monitor.
 */
function monitorSettingEntries(currentForm: MonitorFormLink | undefined): SearchEntry[] {
  const forms = [...(currentForm ? [currentForm] : []), ...kindValues.map(newMonitorFormLink)];
  return MONITOR_SETTINGS.flatMap(([name, field, keywords]) => {
    const form = forms.find(({ kind }) =>
      visibleFields(SECTIONS, kind, { kind }).some(({ path }) => path === field),
    );
    return form
      ? createSettingEntry(name, form.label, `${form.path}#field-${field}`, keywords)
      : [];
  });
}

const checkTypeEntries = (): SearchEntry[] =>
  kindValues
    .filter((kind) => kind !== "http")
    .map((kind) =>
      createSettingEntry(
        `${KIND[kind]} monitor`,
        "New monitor",
        newMonitorFormLink(kind).path,
        `${kind}, ${kind} check, ${CHECK_TYPE_KEYWORDS[kind] ?? KIND[kind]}`,
      ),
    );

export function settingEntries(
  hasRole: (role: Role) => boolean,
  currentForm?: MonitorFormLink,
): SearchEntry[] {
  const otherEntries = NON_MONITOR_SETTINGS.flatMap(([page, role, settings]) =>
    hasRole(role)
      ? settings.map(([name, path, keywords]) => createSettingEntry(name, page, path, keywords))
      : [],
  );
  return hasRole("editor")
    ? [...monitorSettingEntries(currentForm), ...checkTypeEntries(), ...otherEntries]
    : otherEntries;
}
