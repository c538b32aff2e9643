// The steps of a flow, and of a dialogue over TCP. The scope of these fields is `{ step }`.
import { methodValues } from "../../api/types";
import { type Option, type Scope, choicesOf, isScope, valueAt, withValue } from "../field";
import { authOptions } from "./auth";
import { SCHEMA } from "./expect";

const MAX_FLOW_STEPS = 20;
const MAX_DIALOGUE_STEPS = 16;

export const takesBody = (method: unknown = "GET"): boolean =>
  method !== "GET" && method !== "HEAD";

/** One taken value alone, such as {{next}}, is a link. */
const isUrl = (address: unknown): boolean => /^(https?:|\{\{[^{}]+\}\}$)/i.test(String(address));

const REQUEST: Option[] = [
  { at: "step.name", label: "Step name", example: "sign in", isRequired: true },
  {
    at: "step.method",
    label: "Method",
    as: "choice",
    choices: choicesOf(methodValues),
    usual: "GET",
  },
  { at: "step.status", label: "Accepted status codes", as: "list", usual: ["200-299"] },
  {
    at: "step.path",
    also: ["step.url"],
    label: "Path or URL",
    example: "/orders",
    isWide: true,
    hint: "To follow a link extracted in an earlier step, enter only its variable, such as {{next}}.",
    get: (scope) => valueAt(scope, "step.url") ?? valueAt(scope, "step.path"),
    set: (scope, address = "") =>
      withValue(
        withValue(scope, "step.path", isUrl(address) ? "" : address),
        "step.url",
        isUrl(address) ? address : undefined,
      ),
    // With a dot in its first part, it may as well be a host.
    complete: (text) => (/^[\w-]+([/?]|$)/.test(text) ? `/${text}` : text),
  },
  {
    at: "step.body",
    label: "Body",
    as: "code",
    example: '{"reference": "{{uuid}}"}',
    when: (scope) => takesBody(valueAt(scope, "step.method")),
  },
  {
    at: "step.assert",
    label: "Assertion",
    as: "rows",
    example: ['response.json().status == "ok"'],
  },
  {
    at: "step.take",
    label: "Extract variable",
    as: "pairs",
    example: { id: "response.json().id" },
    hint: "Use a variable as {{id}} in the path, headers, body or token of later steps.",
  },
];

const MORE: Option[] = [
  { at: "step.headers", label: "Header", as: "headers", example: { Accept: "application/json" } },
  ...authOptions("step.auth", "Inherit from monitor"),
  {
    at: "step.until",
    label: "Repeat until",
    as: "expression",
    example: 'response.json().state == "done"',
  },
  {
    at: "step.every",
    label: "Retry interval",
    usual: "1s",
    when: (scope) => valueAt(scope, "step.until") !== undefined,
  },
  { at: "step.cleanup", label: "Cleanup step (runs even if an earlier step fails)", as: "yes" },
];

const SHAPE: Option[] = [
  {
    at: "step.warn.schema",
    label: "JSON Schema (degraded on mismatch)",
    as: "json",
    example: SCHEMA,
  },
];

function freshName(steps: unknown[], number = steps.length + 1): string {
  return steps.some((step) => valueAt(step, "name") === `step ${number}`)
    ? freshName(steps, number + 1)
    : `step ${number}`;
}

export const FLOW: Option = {
  at: "flow.steps",
  label: "Step",
  as: "steps",
  kinds: ["flow"],
  steps: {
    sections: [
      { title: "", options: REQUEST },
      { title: "Headers, authentication and retries", isFolded: true, options: MORE },
      { title: "Response schema", isFolded: true, options: SHAPE },
    ],
    most: MAX_FLOW_STEPS,
    fresh: (steps) => ({ name: freshName(steps), path: "" }),
  },
};

const ACTS = {
  send: "send text",
  expect: "wait for text",
  expect_regex: "wait for a pattern",
  send_hex: "send bytes",
  expect_hex: "wait for bytes",
  starttls: "start TLS",
};
const actOf = ({ step }: Scope): unknown => (isScope(step) ? Object.keys(step)[0] : step);

const TEXTS: Option[] = [
  {
    at: "step.send",
    label: "Text",
    as: "escaped",
    example: "PING\r\n",
    hint: "Use \\r\\n for a line ending.",
  },
  { at: "step.expect", label: "Text", as: "escaped", example: "+PONG" },
  { at: "step.expect_regex", label: "Regular expression", as: "text", example: "^220 " },
  { at: "step.send_hex", label: "Bytes (hex)", example: "0d0a" },
  { at: "step.expect_hex", label: "Bytes (hex)", example: "0d0a" },
];

const ACT: Option = {
  at: "step",
  label: "Action",
  as: "choice",
  choices: Object.entries(ACTS),
  get: actOf,
  set: ({ step }, act) => ({
    step: act === "starttls" ? act : { [String(act)]: isScope(step) ? Object.values(step)[0] : "" },
  }),
};

export const DIALOGUE: Option = {
  at: "tcp.steps",
  label: "Step",
  as: "steps",
  kinds: ["tcp"],
  hint: "With no steps, the check passes as soon as it connects.",
  steps: {
    sections: [
      {
        title: "",
        options: [
          ACT,
          ...TEXTS.map((text) => ({
            ...text,
            isRequired: true,
            when: (scope: Scope) => text.at === `step.${actOf(scope)}`,
          })),
        ],
      },
    ],
    most: MAX_DIALOGUE_STEPS,
    fresh: (steps) => (valueAt(steps.at(-1), "send") === undefined ? { send: "" } : { expect: "" }),
  },
};
