//! Checks that repairs leave the incidents consistent with each other and with the history.

use super::CheckContext;
use crate::control::{EPOCH_MS, history};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;

pub(super) fn check(ctx: &CheckContext<'_>) -> Vec<String> {
    let db = &ctx.control.db;
    let mut violations = Vec::new();
    for (id, row) in db.incidents.iter() {
        let (SubjectKind::Monitor, monitor) = row.subject else { continue };
        let Some(ended_at) = row.recovered_at.or(row.resolved_at) else { continue };
        let name = ctx.topology.monitors[monitor].name();

        if ended_at < row.started_at {
            violations.push(format!("#{id} of {name} ends before it starts"));
        }
        let was_closed = row.details.end.is_some_and(|end| end.reason.is_some());
        if was_closed && Some(ended_at) > row.resolved_at {
            violations.push(format!("#{id} of {name} was extended after it was closed"));
        }

        if row.paged && row.details.delay.is_some() {
            let changes = history::compute_verdicts(
                db,
                ctx.topology,
                monitor,
                Timestamp::from_millis(EPOCH_MS + ctx.now),
            );
            let first = changes.iter().rposition(|(at, _)| *at <= row.started_at).unwrap_or(0);
            let has_failed = changes[first..].iter().any(|(at, verdict)| {
                *at <= ended_at && matches!(verdict, Some(Verdict::Down | Verdict::Degraded))
            });
            if !has_failed {
                violations
                    .push(format!("#{id} of {name} was reported late, but isn't in the history"));
            }
        }
    }
    violations
}
