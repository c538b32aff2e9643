// Defines the form fields for the steps of flow and TCP monitors. The editor wraps each step in the
// object `{ step }`, so every field path starts with `step`.
import { methodValues } from "../../api/types";
import {
  type FieldDefinition,
  type FormValues,
  toChoices,
  isObject,
  valueAt,
  withValue,
} from "../field";
import { authFields } from "./auth";
import { EXAMPLE_SCHEMA } from "./expect";

const MAX_FLOW_STEPS = 20;
const MAX_TCP_STEPS = 16;

export const allowsBody = (method: unknown = "GET"): boolean =>
  method !== "GET" && method !== "HEAD";

/**
 * Whether the text is a full URL rather than a path. A lone variable such as `{{next}}` counts as a
 * URL.
 */
const isUrl = (pathOrUrl: unknown): boolean =>
  /^(https?:|\{\{[^{}]+\}\}$)/i.test(String(pathOrUrl));

const REQUEST_FIELDS: FieldDefinition[] = [
  { path: "step.name", label: "Step name", example: "sign in", isRequired: true },
  {
    path: "step.method",
    label: "Method",
    control: "select",
    choices: toChoices(methodValues),
    defaultValue: "GET",
  },
  {
    path: "step.status",
    label: "Accepted status codes",
    control: "list",
    defaultValue: ["200-299"],
  },
  {
    path: "step.path",
    otherPaths: ["step.url"],
    label: "Path or URL",
    example: "/orders",
    isWide: true,
    hint: "To follow a link extracted in an earlier step, enter only its variable, such as {{next}}.",
    get: (values) => valueAt(values, "step.url") ?? valueAt(values, "step.path"),
    set: (values, pathOrUrl = "") =>
      withValue(
        withValue(values, "step.path", isUrl(pathOrUrl) ? "" : pathOrUrl),
        "step.url",
        isUrl(pathOrUrl) ? pathOrUrl : undefined,
      ),
    // Add a missing leading slash, unless the text could be a hostname.
    normalise: (text) => (/^[\w-]+([/?]|$)/.test(text) ? `/${text}` : text),
  },
  {
    path: "step.body",
    label: "Body",
    control: "code",
    example: '{"reference": "{{uuid}}"}',
    isVisible: (values) => allowsBody(valueAt(values, "step.method")),
  },
  {
    path: "step.assert",
    label: "Assertion",
    control: "rows",
    example: ['response.json().status == "ok"'],
  },
  {
    path: "step.take",
    label: "Extract variable",
    control: "pairs",
    example: { id: "response.json().id" },
    hint: "Use a variable as {{id}} in the path, headers, body or token of later steps.",
  },
];

const ADVANCED_FIELDS: FieldDefinition[] = [
  {
    path: "step.headers",
    label: "Header",
    control: "headers",
    example: { Accept: "application/json" },
  },
  ...authFields("step.auth", "Inherit from monitor"),
  {
    path: "step.until",
    label: "Repeat until",
    control: "expression",
    example: 'response.json().state == "done"',
  },
  {
    path: "step.every",
    label: "Retry interval",
    defaultValue: "1s",
    isVisible: (values) => valueAt(values, "step.until") !== undefined,
  },
  {
    path: "step.cleanup",
    label: "Cleanup step (runs even if an earlier step fails)",
    control: "checkbox",
  },
];

const SCHEMA_FIELDS: FieldDefinition[] = [
  {
    path: "step.warn.schema",
    label: "JSON Schema (degraded on mismatch)",
    control: "json",
    example: EXAMPLE_SCHEMA,
  },
];

function uniqueStepName(steps: unknown[], number = steps.length + 1): string {
  return steps.some((step) => valueAt(step, "name") === `step ${number}`)
    ? uniqueStepName(steps, number + 1)
    : `step ${number}`;
}

export const FLOW_STEPS_FIELD: FieldDefinition = {
  path: "flow.steps",
  label: "Step",
  control: "steps",
  kinds: ["flow"],
  steps: {
    sections: [
      { title: "", fields: REQUEST_FIELDS },
      {
        title: "Headers, authentication and retries",
        isCollapsible: true,
        fields: ADVANCED_FIELDS,
      },
      { title: "Response schema", isCollapsible: true, fields: SCHEMA_FIELDS },
    ],
    maxSteps: MAX_FLOW_STEPS,
    createStep: (steps) => ({ name: uniqueStepName(steps), path: "" }),
  },
};

const TCP_ACTION_LABELS = {
  send: "send text",
  expect: "wait for text",
  expect_regex: "wait for a pattern",
  send_hex: "send bytes",
  expect_hex: "wait for bytes",
  starttls: "start TLS",
};

const getTcpAction = ({ step }: FormValues): unknown =>
  isObject(step) ? Object.keys(step)[0] : step;

const TCP_PAYLOAD_FIELDS: FieldDefinition[] = [
  {
    path: "step.send",
    label: "Text",
    control: "escaped",
    example: "PING\r\n",
    hint: "Use \\r\\n for a line ending.",
  },
  { path: "step.expect", label: "Text", control: "escaped", example: "+PONG" },
  { path: "step.expect_regex", label: "Regular expression", control: "text", example: "^220 " },
  { path: "step.send_hex", label: "Bytes (hex)", example: "0d0a" },
  { path: "step.expect_hex", label: "Bytes (hex)", example: "0d0a" },
];

const TCP_ACTION_FIELD: FieldDefinition = {
  path: "step",
  label: "Action",
  control: "select",
  choices: Object.entries(TCP_ACTION_LABELS),
  get: getTcpAction,
  set: ({ step }, action) => ({
    step:
      action === "starttls"
        ? action
        : { [String(action)]: isObject(step) ? Object.values(step)[0] : "" },
  }),
};

export const TCP_STEPS_FIELD: FieldDefinition = {
  path: "tcp.steps",
  label: "Step",
  control: "steps",
  kinds: ["tcp"],
  hint: "With no steps, the check passes as soon as it connects.",
  steps: {
    sections: [
      {
        title: "",
        fields: [
          TCP_ACTION_FIELD,
          ...TCP_PAYLOAD_FIELDS.map((field) => ({
            ...field,
            isRequired: true,
            isVisible: (values: FormValues) => field.path === `step.${getTcpAction(values)}`,
          })),
        ],
      },
    ],
    maxSteps: MAX_TCP_STEPS,
    createStep: (steps) =>
      valueAt(steps.at(-1), "send") === undefined ? { send: "" } : { expect: "" },
  },
};
