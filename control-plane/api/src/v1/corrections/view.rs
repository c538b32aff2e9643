//! Validation and API representation of uptime corrections.

use crate::limits::{self, CORRECTION_REASON_CHARS, UPTIME_DAYS};
use crate::precondition::etag;
use crate::resource::{Context, View};
use crate::v1::definitions::unknown_monitors;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use http::HeaderValue;
use hyperverge_api_types::{Correction, NewCorrection};
use hyperverge_control_core::notification::suppression::validate_single_line;
use hyperverge_control_core::selection::Selection;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::ManualCorrection;
use hyperverge_control_store::manual_corrections::{self, CORRECTIONS, StoredCorrection};
use hyperverge_control_store::{StoreError, Table, pasts};
use hyperverge_protocol::problem::FieldProblem;
use std::convert::Infallible;

const DAY_MS: TimeDelta = TimeDelta::from_days(1);
/// Maximum amount by which a client's clock may run ahead. End times up to this far in the future
/// are clamped to the current time.
const CLOCK_AHEAD_MS: TimeDelta = TimeDelta::from_mins(1);

impl View for Correction {
    type Row = StoredCorrection;
    type New = NewCorrection;
    type Change = Infallible;

    const TABLE: &'static Table<Self::Row> = &CORRECTIONS;
    const NAME: &'static str = "correction";
    const LIMIT: (i64, &'static str) = (limits::CORRECTIONS, "corrections");

    async fn create(at: &mut Context<'_>, new: NewCorrection) -> Result<Self::Row, Problem> {
        let NewCorrection { kind, monitors, labels, starts_at, ends_at, reason } = new;
        let end = Timestamp::from(ends_at);
        let time = Timestamp::from(starts_at)..if end <= at.now + CLOCK_AHEAD_MS {
            end.min(at.now)
        } else {
            end
        };
        let known = pasts::load_known_monitors(at.tx, at.caller.organisation, time.start).await?;
        let members = Selection { monitors: &monitors, labels: &labels }.select(&known, &time);

        // A monitor created after the period had no labels during it, so it can only be selected by
        // name. A deleted monitor that had the same name during the period takes precedence.
        let (existing, mut later): (Vec<_>, Vec<_>) =
            members.into_iter().partition(|it| it.monitor.existed_before(time.end));
        later.retain(|it| {
            labels.is_empty() && existing.iter().all(|old| old.monitor.name() != it.monitor.name())
        });

        let ids = Vec::from_iter(existing.iter().chain(&later).map(|it| it.monitor.id));
        let correction =
            ManualCorrection { id: hyperverge_control_base::clock::new_id(), kind, time, reason };
        manual_corrections::attach(at.tx, at.caller.organisation, &correction, &ids).await?;
        let (monitor_count, created_by, created_at) = (ids.len() as i64, at.caller.user, at.now);
        Ok(StoredCorrection { correction, monitors, labels, monitor_count, created_by, created_at })
    }

    fn change(
        _: &mut Self::Row,
        never: Infallible,
        _: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem> {
        match never {}
    }

    async fn check(at: &mut Context<'_>, row: &Self::Row) -> Result<Vec<FieldProblem>, StoreError> {
        let ManualCorrection { time, reason, .. } = &row.correction;
        let mut problems =
            Selection { monitors: &row.monitors, labels: &row.labels }.validate_non_empty();
        problems.extend(unknown_monitors(at.tx, at.caller.organisation, &row.monitors).await?);

        if time.start < at.now - UPTIME_DAYS * DAY_MS {
            problems.push(FieldProblem::new(
                "starts_at",
                format!("must be within the last {UPTIME_DAYS} days"),
            ));
        }
        if time.end > at.now {
            let rule = "must be in the past; a time without an offset is UTC";
            problems.push(FieldProblem::new("ends_at", rule));
        } else if time.is_empty() {
            problems.push(FieldProblem::new("ends_at", "must be after starts_at"));
        }

        if problems.is_empty() && row.monitor_count == 0 {
            let field = if row.labels.is_empty() { "monitors" } else { "labels" };
            problems.push(FieldProblem::new(field, "must match a monitor of that time"));
        }
        problems.extend(validate_single_line("reason", reason, CORRECTION_REASON_CHARS));
        Ok(problems)
    }

    fn committed(api: &Api) {
        api.shared.status_pages.invalidate();
        api.shared.wake.objectives.notify_one();
    }

    async fn show(_: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, StoreError> {
        let show = |row: StoredCorrection| Self {
            span: (&row.correction).into(),
            monitors: row.monitors,
            labels: row.labels,
            monitor_count: row.monitor_count,
            created_by: row.created_by.as_uuid(),
            created_at: ApiTimestamp::from(row.created_at),
        };
        Ok(rows.into_iter().map(show).collect())
    }

    fn etag(&self) -> HeaderValue {
        etag(1)
    }
}
