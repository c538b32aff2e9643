// A check's trace ID, shown as a link if the monitor has a trace URL template.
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
