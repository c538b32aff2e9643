// From where a monitor is checked, and when it counts as down.
import { quorumOneOf0Values } from "../../api/types";
import { type Scope, type Section, choicesOf, isScope, only, valueAt, withValue } from "../option";
import { CHECKED } from "./kinds";

const QUORUMS = { any: "one region fails", majority: "most regions fail", all: "all regions fail", count: "a number of regions fail" };

const isCounted = (spec: Scope): boolean => isScope(valueAt(spec, "policy.quorum"));
const hasRate = (spec: Scope): boolean => valueAt(spec, "policy.failure_rate") !== false;

export const REGIONS: Section = {
  title: "From where",
  options: only(CHECKED, [
    { at: "regions", label: "Regions", as: "regions", usual: ["*"] },
    { at: "policy.fail_after", label: "Failures in a row", as: "number", usual: 2 },
    {
      at: "policy.quorum", label: "It is down when", as: "choice", choices: choicesOf([...quorumOneOf0Values.map(String), "count"], QUORUMS), usual: "majority",
      get: (spec) => (isCounted(spec) ? "count" : valueAt(spec, "policy.quorum")),
      set: (spec, quorum) => withValue(spec, "policy.quorum", quorum === "count" ? { count: 2 } : quorum),
    },
    { at: "policy.quorum.count", label: "Failing regions", as: "number", example: 2, isRequired: true, when: isCounted },
  ]),
};

export const POLICY: Section = {
  title: "Delay, recovery and flapping",
  isFolded: true,
  options: [
    { at: "policy.notify_after", label: "Notify after", empty: "No delay", example: "2m", hint: "Shorter outages notify nobody." },
    ...only(CHECKED, [
      { at: "policy.recover_after", label: "Successes in a row to recover", as: "number", usual: 2 },
      { at: "policy.stale_after", label: "No data after", empty: "3 intervals, at least 90s", example: "6h" },
    ]),
    { at: "policy.flap.changes", label: "Flapping from, changes", as: "number", usual: 4, hint: "0 means never." },
    { at: "policy.flap.within", label: "Changes count within", usual: "30m" },
    { at: "policy.flap.settle", label: "Flapping ends when up for", usual: "10m" },
    ...only(CHECKED, [
      { at: "policy.confirm", label: "Confirm failures with extra checks", as: "yes", usual: true },
      { at: "policy.failure_rate", label: "Judge checks that fail now and then by their share", as: "yes", usual: true, get: hasRate },
      { at: "policy.failure_rate.degraded", label: "Degraded from", as: "share", usual: "5%", when: hasRate },
      { at: "policy.failure_rate.down", label: "Down from", as: "share", usual: "50%", when: hasRate },
    ]),
  ],
};
