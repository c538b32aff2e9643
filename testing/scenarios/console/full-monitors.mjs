// Monitors that have all fields of the form's tables, with the examples that the form shows.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";

const { MODULES } = process.env;
const { runnerImport } = await import(createRequire(join(MODULES, "x.js")).resolve("vite"));
const load = async (file) =>
  (await runnerImport(join(MODULES, "src/monitor-form", file), { root: MODULES })).module;
export const { SECTIONS } = await load("fields/index.ts");
const { getOption, isOf, setOption } = await load("option.ts");
const { exampleOf, read, write } = await load("text.ts");

const pem = execFileSync(
  "openssl",
  "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout -".split(
    " ",
  ),
  { encoding: "utf8", stdio: "pipe" },
);
const [key, certificate] = pem.split(/(?=-----BEGIN)/);

/** For fields without an example, and choices that others depend on. */
const VALUES = {
  labels: { "a:b": "c, d" },
  notify: ["hook"],
  depends_on: ["parent"],
  regions: ["eu", "us"],
  "http.method": "POST",
  "http.version": "1.1",
  "network.family": "ipv4",
  "policy.failure_rate": true,
  "expect.body": " two\nlines ",
  "expect.answers": ["v=spf1 a, mx -all"],
  "ssh.host_keys": [`SHA256:${"A".repeat(43)}`],
  "tls.pins": ["a".repeat(64)],
  "tls.ca": certificate,
  "tls.certificate": certificate,
  "tls.key": key,
};
/** Fields that exclude each other. Each variant leaves out one of these lists. */
const LEFT_OUT = [
  [
    "http.proxy",
    "http.graphql.query",
    "http.graphql.variables",
    "http.graphql.operation_name",
    "udp.send_hex",
    "udp.expect_hex",
    "tcp.tls",
  ],
  [
    "network.addresses",
    "network.each_address",
    "http.body",
    "udp.send",
    "udp.expect",
    "tls.starttls",
  ],
];
/** Ways to sign in, and actions of a dialogue with a text. */
const WAYS = 5;

const optionsOf = (sections, kind) =>
  sections
    .flatMap(({ options }) => options)
    .filter((option) => isOf(option, kind) && option.at !== "kind");

function sample(option, kind, variant, unused) {
  const { at, as, choices, steps } = option;
  if (at in VALUES) return VALUES[at];
  if (steps)
    return Array.from(
      { length: WAYS },
      (_, way) => filled({ step: steps.fresh([]) }, steps.sections, kind, way, unused).step,
    );
  if (as === "yes") return !option.usual;
  if (as === "several") return choices.map(([word]) => word);
  if (choices)
    return choices.at(at === "step" ? variant : at.endsWith("auth") ? variant + 1 : -1)[0];
  if (["rows", "pairs", "headers"].includes(as)) return option.example;
  const value = read(write(option.usual, as) || exampleOf(option) || "some-text", as);
  return at === "name" || at === "step.name" ? `${value}-${kind}-${variant}` : value;
}

function filled(first, sections, kind, variant, unused) {
  return optionsOf(sections, kind).reduce((scope, option) => {
    if (LEFT_OUT[variant % 2].includes(option.at) || option.when?.(scope) === false) return scope;
    unused.delete(option);
    return setOption(scope, option, sample(option, kind, variant, unused));
  }, first);
}

/** As many monitors of the kind as it takes to set each of its fields once. */
export function fullMonitors(kind) {
  const unused = new Set(
    optionsOf(SECTIONS, kind).flatMap((option) => [
      option,
      ...optionsOf(option.steps?.sections ?? [], kind),
    ]),
  );
  const monitors = [];
  while (unused.size > 0) {
    assert.ok(monitors.length < WAYS, `${kind} never shows ${[...unused].map(({ at }) => at)}`);
    monitors.push(filled({ kind }, SECTIONS, kind, monitors.length, unused));
  }
  return monitors;
}

const OTHER_WORDS = { UTC: "Europe/Berlin", NOERROR: "NXDOMAIN" };

function another(value) {
  if (Array.isArray(value)) return value.map(another);
  return typeof value === "number"
    ? value - 1
    : (OTHER_WORDS[value] ?? value.replace(/\d+/, (number) => Number(number) + 1));
}

/** The same with other values in place of the defaults, whose loss nobody would see. */
export function withoutDefaults(scope, kind = scope.kind, sections = SECTIONS) {
  return optionsOf(sections, kind).reduce((next, option) => {
    const { as = "word", usual, steps } = option;
    const value = getOption(next, option);
    if (steps)
      return setOption(
        next,
        option,
        value.map((step) => withoutDefaults({ step }, kind, steps.sections).step),
      );
    return usual && value && ["word", "number", "share", "list"].includes(as)
      ? setOption(next, option, another(value))
      : next;
  }, scope);
}
