// Fields for regions, retries and the alerting policy.
import { quorumOneOf0Values } from "../../api/types";
import {
  type FormSection,
  type FormValues,
  isObject,
  restrictToKinds,
  toChoices,
  valueAt,
  withValue,
} from "../field";
import { PROBE_KINDS } from "./kinds";

const QUORUM_LABELS = {
  any: "any region fails",
  majority: "most regions fail",
  all: "all regions fail",
  count: "a set number of regions fail",
};

/** The API accepts `2` as a short form of `{ "count": 2 }`. */
function getQuorum(spec: FormValues): unknown {
  const quorum = valueAt(spec, "policy.quorum");
  return typeof quorum === "number" ? { count: quorum } : quorum;
}

const hasFixedQuorum = (spec: FormValues): boolean => isObject(getQuorum(spec));

const usesFailureRate = (spec: FormValues): boolean =>
  valueAt(spec, "policy.failure_rate") !== false;

export const REGIONS_SECTION: FormSection = {
  title: "Regions and retries",
  fields: restrictToKinds(PROBE_KINDS, [
    { path: "regions", label: "Regions", control: "regions", defaultValue: ["*"] },
    {
      path: "policy.fail_after",
      label: "Consecutive failures",
      control: "number",
      defaultValue: 2,
      hint: "2 means one retry before a region is marked down.",
    },
    {
      path: "policy.quorum",
      label: "Mark as down when",
      control: "select",
      choices: toChoices([...quorumOneOf0Values.map(String), "count"], QUORUM_LABELS),
      defaultValue: "majority",
      get: (spec) => (hasFixedQuorum(spec) ? "count" : valueAt(spec, "policy.quorum")),
      set: (spec, quorum) =>
        withValue(spec, "policy.quorum", quorum === "count" ? { count: 2 } : quorum),
    },
    {
      path: "policy.quorum.count",
      label: "Failing regions",
      control: "number",
      example: 2,
      isRequired: true,
      isVisible: hasFixedQuorum,
      get: (spec) => valueAt(getQuorum(spec), "count"),
    },
  ]),
};

export const POLICY_SECTION: FormSection = {
  title: "Alert delay, recovery and flapping",
  isCollapsible: true,
  fields: [
    {
      path: "policy.notify_after",
      label: "Alert delay",
      placeholder: "No delay",
      example: "2m",
      hint: "No alert is sent for shorter outages.",
    },
    ...restrictToKinds(PROBE_KINDS, [
      {
        path: "policy.recover_after",
        label: "Consecutive successes to recover",
        control: "number",
        defaultValue: 2,
      },
      {
        path: "policy.stale_after",
        label: "Show “No data” after",
        placeholder: "3 intervals, at least 90s",
        example: "6h",
      },
    ]),
    {
      path: "policy.flap.changes",
      label: "Flapping threshold (status changes)",
      control: "number",
      defaultValue: 4,
      hint: "Set to 0 to disable flap detection.",
    },
    { path: "policy.flap.within", label: "Flap detection window", defaultValue: "30m" },
    { path: "policy.flap.settle", label: "Stable period to end flapping", defaultValue: "10m" },
    ...restrictToKinds(PROBE_KINDS, [
      {
        path: "policy.confirm",
        label: "Confirm failures with extra checks",
        control: "checkbox",
        defaultValue: true,
      },
      {
        path: "policy.failure_rate",
        label: "Detect intermittent failures by failure rate",
        control: "checkbox",
        defaultValue: true,
        get: usesFailureRate,
      },
      {
        path: "policy.failure_rate.degraded",
        label: "Degraded at failure rate",
        control: "percentage",
        defaultValue: "5%",
        isVisible: usesFailureRate,
      },
      {
        path: "policy.failure_rate.down",
        label: "Down at failure rate",
        control: "percentage",
        defaultValue: "50%",
        isVisible: usesFailureRate,
      },
    ]),
  ],
};
