// All fields of a monitor, the common ones first.
import { type Kind, kindValues } from "../../api/types";
import { KIND } from "../../words";
import {
  type Option,
  type Scope,
  type Section,
  choicesOf,
  getOption,
  isOf,
  isUsed,
  only,
  setOption,
  withValue,
} from "../field";
import { suggestedName, wholeTarget, withScheme } from "../normalise";
import { authOptions } from "./auth";
import { NETWORK, TLS } from "./connection";
import { DEGRADED, EXPIRY, MEASURED, MORE_EXPECTED, UP } from "./expect";
import { CHECKED, EXAMPLES, OVER_HTTP } from "./kinds";
import { POLICY, REGIONS } from "./policy";
import { GRAPHQL, JOB, MORE_REQUEST, REQUEST } from "./request";
import { FLOW } from "./steps";

/** Registries refuse frequent questions, and few jobs run twice a minute. */
export const firstInterval = (kind: unknown): string =>
  kind === "domain" || kind === "heartbeat" ? "1h" : "30s";

/** Keeps the fields that the new kind has too. It would refuse the others. */
export function withKind(spec: Scope, kind: Kind): Scope {
  const options = SECTIONS.flatMap((section) => section.options).filter(
    (option) => option.at !== "kind" && isOf(option, kind),
  );
  const kept = options.reduce<Scope>(
    (next, option) => {
      const value = getOption(spec, option);
      const isOffered = [value]
        .flat()
        .every((one) => option.choices?.some(([choice]) => choice === one) ?? true);
      return isUsed(spec, option) && isOffered ? setOption(next, option, value) : next;
    },
    { kind },
  );
  if (spec.interval === firstInterval(spec.kind)) kept.interval = firstInterval(kind);
  return kind === "flow" ? withValue(kept, FLOW.at, [FLOW.steps?.fresh([])]) : kept;
}

const WHAT: Option[] = [
  {
    at: "kind",
    label: "Check type",
    as: "choice",
    choices: choicesOf(kindValues, KIND),
    usual: "http",
    set: (spec, kind) => (kind === spec.kind ? spec : withKind(spec, kind as Kind)),
  },
  ...kindValues.map(
    (kind): Option => ({
      at: "target",
      label: "Target",
      kinds: [kind],
      example: EXAMPLES[kind].target,
      isWide: true,
      isRequired: true,
      complete: (text) => wholeTarget(kind, text.trim()),
    }),
  ),
  { at: "title", label: "Title", example: "Shop (EU) – Home", isWide: true },
  {
    at: "name",
    label: "Name",
    example: "shop-eu-home",
    suggest: suggestedName,
    hint: "Used in the CLI and API.",
  },
  {
    at: "interval",
    label: "Interval",
    kinds: kindValues.filter((kind) => kind !== "domain"),
    usual: "1m",
  },
  { at: "interval", label: "Interval", kinds: ["domain"], usual: "1h" },
  { at: "timeout", label: "Timeout", kinds: CHECKED, usual: "10s" },
  {
    at: "labels",
    label: "Labels",
    as: "labels",
    hint: "For example, team:payments. Used for filtering and alert routing.",
  },
];

const NOTIFIED: Option[] = [
  {
    at: "notify",
    label: "Channels",
    as: "channels",
    empty: "Use routes or default channels",
    hint: "Matching routes may notify additional channels.",
  },
];

const TRACING: Option[] = [
  { at: "trace", label: "Send a traceparent header with each check", as: "yes" },
  {
    at: "trace_url",
    label: "Trace URL template",
    example: "https://jaeger.example.com/trace/{trace_id}",
    isWide: true,
    complete: withScheme,
  },
];

const OPERATION: Option[] = [
  {
    at: "depends_on",
    label: "Depends on",
    as: "monitors",
    hint: "Alerts for this monitor are suppressed while a dependency is down.",
  },
  {
    at: "runbook",
    label: "Runbook URL",
    hint: "Linked from alerts and incidents.",
    example: "https://wiki.example.com/checkout",
    isWide: true,
    complete: withScheme,
  },
  { at: "enabled", label: "Enabled (clear to pause the monitor)", as: "yes", usual: true },
];

export const SECTIONS: Section[] = [
  { title: "General", options: WHAT },
  { title: "Request", options: REQUEST },
  {
    title: "Authentication",
    isFolded: true,
    options: only(OVER_HTTP, authOptions("http.auth", "None")),
  },
  { title: "GraphQL", isFolded: true, options: GRAPHQL },
  { title: "Heartbeat schedule", options: JOB },
  { title: "Success criteria", options: UP },
  { title: "Degraded thresholds", options: DEGRADED },
  REGIONS,
  { title: "Notifications", options: NOTIFIED },
  { title: "Advanced request options", isFolded: true, options: MORE_REQUEST },
  { title: "Advanced assertions", isFolded: true, options: MORE_EXPECTED },
  { title: "Custom measurements", isFolded: true, options: MEASURED },
  { title: "TLS and mTLS", isFolded: true, options: TLS },
  { title: "Certificate expiry", isFolded: true, options: EXPIRY },
  { title: "Network", isFolded: true, options: NETWORK },
  { title: "Tracing", isFolded: true, options: only(OVER_HTTP, TRACING) },
  POLICY,
  { title: "Dependencies and runbook", isFolded: true, options: OPERATION },
];
