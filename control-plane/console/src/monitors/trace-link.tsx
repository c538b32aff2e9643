// The id of a check's trace, which links to the target's tracing system if the monitor names one.
import type { JSX } from "preact";
import type { CheckResult } from "../api/types";

export function TraceLink({ check }: { check: CheckResult }): JSX.Element {
  return check.trace_url ? (
    <a href={check.trace_url} rel="noreferrer noopener" target="_blank">
      {check.trace_id}
    </a>
  ) : (
    <span>{check.trace_id}</span>
  );
}
