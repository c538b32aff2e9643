//! Validation and API representation of uptime corrections.

use crate::limits::{self, MAX_CORRECTION_REASON_CHARS, MAX_UPTIME_DAYS};
use crate::precondition::etag;
use crate::resource::{Context, CrudResource};
use crate::v1::definitions::validate_monitor_names;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use http::HeaderValue;
use hyperverge_api_types::{Correction, NewCorrection};
use hyperverge_control_core::notification::suppression::validate_single_line;
use hyperverge_control_core::selection::Selection;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::ManualCorrection;
use hyperverge_control_store::manual_corrections::{self, CORRECTIONS, StoredCorrection};
use hyperverge_control_store::{StoreError, Table, uptime_history};
use hyperverge_protocol::problem::FieldProblem;
use std::convert::Infallible;

const DAY: TimeDelta = TimeDelta::from_days(1);
/// Maximum amount by which a client's clock may run ahead. End times up to this far in the future
/// are clamped to the current time.
const MAX_CLOCK_SKEW: TimeDelta = TimeDelta::from_mins(1);

impl CrudResource for Correction {
    type Row = StoredCorrection;
    type New = NewCorrection;
    type Update = Infallible;

    const TABLE: &'static Table<Self::Row> = &CORRECTIONS;
    const NAME: &'static str = "correction";
    const LIMIT: (i64, &'static str) = (limits::MAX_CORRECTIONS, "corrections");

    async fn build_row(
        ctx: &mut Context<'_>,
        request: NewCorrection,
    ) -> Result<Self::Row, Problem> {
        let NewCorrection { kind, monitors, labels, starts_at, ends_at, reason } = request;
        let end = Timestamp::from(ends_at);
        let period = Timestamp::from(starts_at)..if end <= ctx.now + MAX_CLOCK_SKEW {
            end.min(ctx.now)
        } else {
            end
        };
        let known_monitors =
            uptime_history::load_known_monitors(ctx.tx, ctx.caller.organisation, period.start)
                .await?;
        let members =
            Selection { monitors: &monitors, labels: &labels }.select(&known_monitors, &period);

        // A monitor created after the period had no labels during it, so it can only be selected by
        // name. A deleted monitor that had the same name during the period takes precedence.
        let (existing_members, mut newer_members): (Vec<_>, Vec<_>) =
            members.into_iter().partition(|member| member.monitor.existed_before(period.end));
        newer_members.retain(|member| {
            labels.is_empty()
                && existing_members
                    .iter()
                    .all(|existing_member| existing_member.monitor.name() != member.monitor.name())
        });

        let ids = Vec::from_iter(
            existing_members.iter().chain(&newer_members).map(|member| member.monitor.id),
        );
        let correction = ManualCorrection {
            id: hyperverge_control_base::clock::new_id(),
            kind,
            time: period,
            reason,
        };
        manual_corrections::attach(ctx.tx, ctx.caller.organisation, &correction, &ids).await?;
        let monitor_count = ids.len() as i64;
        let created_by = ctx.caller.user;
        let created_at = ctx.now;
        Ok(StoredCorrection { correction, monitors, labels, monitor_count, created_by, created_at })
    }

    fn apply_update(
        _: &mut Self::Row,
        never: Infallible,
        _: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem> {
        match never {}
    }

    async fn validate(
        ctx: &mut Context<'_>,
        row: &Self::Row,
    ) -> Result<Vec<FieldProblem>, StoreError> {
        let ManualCorrection { time, reason, .. } = &row.correction;
        let mut problems =
            Selection { monitors: &row.monitors, labels: &row.labels }.validate_non_empty();
        problems
            .extend(validate_monitor_names(ctx.tx, ctx.caller.organisation, &row.monitors).await?);

        if time.start < ctx.now - MAX_UPTIME_DAYS * DAY {
            problems.push(FieldProblem::new(
                "starts_at",
                format!("must be within the last {MAX_UPTIME_DAYS} days"),
            ));
        }
        if time.end > ctx.now {
            let message = "must be in the past; a time without an offset is UTC";
            problems.push(FieldProblem::new("ends_at", message));
        } else if time.is_empty() {
            problems.push(FieldProblem::new("ends_at", "must be after starts_at"));
        }

        if problems.is_empty() && row.monitor_count == 0 {
            let field = if row.labels.is_empty() { "monitors" } else { "labels" };
            problems.push(FieldProblem::new(field, "must match a monitor of that time"));
        }
        problems.extend(validate_single_line("reason", reason, MAX_CORRECTION_REASON_CHARS));
        Ok(problems)
    }

    fn after_commit(api: &Api) {
        api.shared.status_pages.invalidate();
        api.shared.wake_signals.objectives.notify_one();
    }

    async fn from_rows(_: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, StoreError> {
        let to_response = |row: StoredCorrection| Self {
            span: (&row.correction).into(),
            monitors: row.monitors,
            labels: row.labels,
            monitor_count: row.monitor_count,
            created_by: row.created_by.as_uuid(),
            created_at: ApiTimestamp::from(row.created_at),
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    fn etag(&self) -> HeaderValue {
        etag(1)
    }
}
