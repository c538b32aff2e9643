// From where a monitor is checked, and when it counts as down.
import { quorumOneOf0Values } from "../../api/types";
import { type Scope, type Section, choicesOf, isScope, only, valueAt, withValue } from "../field";
import { CHECKED } from "./kinds";

const QUORUMS = {
  any: "any region fails",
  majority: "most regions fail",
  all: "all regions fail",
  count: "a set number of regions fail",
};

const isCounted = (spec: Scope): boolean => isScope(valueAt(spec, "policy.quorum"));
const hasRate = (spec: Scope): boolean => valueAt(spec, "policy.failure_rate") !== false;

export const REGIONS: Section = {
  title: "Regions and retries",
  options: only(CHECKED, [
    { at: "regions", label: "Regions", as: "regions", usual: ["*"] },
    {
      at: "policy.fail_after",
      label: "Consecutive failures",
      as: "number",
      usual: 2,
      hint: "2 means one retry before a region is marked down.",
    },
    {
      at: "policy.quorum",
      label: "Mark as down when",
      as: "choice",
      choices: choicesOf([...quorumOneOf0Values.map(String), "count"], QUORUMS),
      usual: "majority",
      get: (spec) => (isCounted(spec) ? "count" : valueAt(spec, "policy.quorum")),
      set: (spec, quorum) =>
        withValue(spec, "policy.quorum", quorum === "count" ? { count: 2 } : quorum),
    },
    {
      at: "policy.quorum.count",
      label: "Failing regions",
      as: "number",
      example: 2,
      isRequired: true,
      when: isCounted,
    },
  ]),
};

export const POLICY: Section = {
  title: "Alert delay, recovery and flapping",
  isFolded: true,
  options: [
    {
      at: "policy.notify_after",
      label: "Alert delay",
      empty: "No delay",
      example: "2m",
      hint: "No alert is sent for shorter outages.",
    },
    ...only(CHECKED, [
      {
        at: "policy.recover_after",
        label: "Consecutive successes to recover",
        as: "number",
        usual: 2,
      },
      {
        at: "policy.stale_after",
        label: "Show “No data” after",
        empty: "3 intervals, at least 90s",
        example: "6h",
      },
    ]),
    {
      at: "policy.flap.changes",
      label: "Flapping threshold (status changes)",
      as: "number",
      usual: 4,
      hint: "Set to 0 to disable flap detection.",
    },
    { at: "policy.flap.within", label: "Flap detection window", usual: "30m" },
    { at: "policy.flap.settle", label: "Stable period to end flapping", usual: "10m" },
    ...only(CHECKED, [
      { at: "policy.confirm", label: "Confirm failures with extra checks", as: "yes", usual: true },
      {
        at: "policy.failure_rate",
        label: "Detect intermittent failures by failure rate",
        as: "yes",
        usual: true,
        get: hasRate,
      },
      {
        at: "policy.failure_rate.degraded",
        label: "Degraded at failure rate",
        as: "share",
        usual: "5%",
        when: hasRate,
      },
      {
        at: "policy.failure_rate.down",
        label: "Down at failure rate",
        as: "share",
        usual: "50%",
        when: hasRate,
      },
    ]),
  ],
};
