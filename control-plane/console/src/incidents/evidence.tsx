// The evidence of an incident: a failed check with its answer, beside a successful one.
import type { JSX } from "preact";
import { useLoad } from "../api/load";
import type { CheckResult } from "../api/types";
import { CheckFacts } from "../monitors/check-details";
import { Glyph, outcomeState } from "../parts/glyph";
import { Card } from "../parts/page";
import { PhaseBar, PhaseLegend, total } from "../parts/phases";

export function Evidence({ id, isOver }: { id: string; isOver: boolean }): JSX.Element | null {
  const { failed, healthy } =
    useLoad("/incidents/{id}/evidence", { path: { id } }, isOver ? 0 : 10).data ?? {};
  if (!failed) return null;
  const scale = Math.max(total(failed.phases), healthy ? total(healthy.phases) : 0);
  return (
    <Card title="Response" class="evidence" aside={<PhaseLegend />}>
      <div class="two">
        <Side
          title={`${failed.outcome === "fail" ? "Failed" : "Degraded"} in ${failed.region}`}
          check={failed}
          scale={scale}
        />
        {healthy ? (
          <Side
            title={`${healthy.due_at < failed.due_at ? "Earlier successful check" : "Successful check"} in ${healthy.region}`}
            check={healthy}
            scale={scale}
          />
        ) : (
          <p class="hint">No successful check is available for comparison.</p>
        )}
      </div>
    </Card>
  );
}

const Side = ({
  title,
  check,
  scale,
}: {
  title: string;
  check: CheckResult;
  scale: number;
}): JSX.Element => (
  <div class="told sunken">
    <h3>
      <Glyph state={outcomeState(check.outcome)} /> {title}
    </h3>
    <PhaseBar phases={check.phases} scale={scale} />
    <CheckFacts check={check} />
  </div>
);
