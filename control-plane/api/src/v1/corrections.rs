//! Endpoints for uptime corrections, which let editors exclude a period from uptime or record an
//! outage manually.

use crate::limits::{MAX_CORRECTION_REASON_CHARS, MAX_UPTIME_DAYS};
use crate::resource::table::{self, TableResource};
use crate::resource::{
    Context, Endpoints, Identity, Input, Kind, NoFilter, Resource, Stored, Writable,
};
use crate::v1::definitions::validate_monitor_names;
use crate::{Api, Problem, Timestamp as ApiTimestamp, limits};
use hyperverge_api_types::{Correction, NewCorrection};
use hyperverge_control_core::notification::suppression::validate_single_line;
use hyperverge_control_core::selection::Selection;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::ManualCorrection;
use hyperverge_control_store::manual_corrections::{self, CORRECTIONS, StoredCorrection};
use hyperverge_control_store::{Table, uptime_history};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;
use utoipa_axum::router::OpenApiRouter;

const DAY: TimeDelta = TimeDelta::from_days(1);
/// Maximum amount by which a client's clock may run ahead. End times up to this far in the future
/// are clamped to the current time.
const MAX_CLOCK_SKEW: TimeDelta = TimeDelta::from_mins(1);

pub(super) const KIND: Kind = Kind {
    read_only_fields: &["created_by", "monitor_count"],
    after_commit: |api| {
        api.shared.status_pages.invalidate();
        api.shared.wake_signals.objectives.notify_one();
    },
    ..Kind::new("/corrections", "correction", "reports")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<Correction>::new()
        .list(
            "list_corrections",
            "Lists uptime corrections, newest first. Use `GET /history` to get the corrections \
             for a single monitor.",
        )
        .create(
            "create_correction",
            "Creates an uptime correction. History, status pages and reports show the reason \
             for the correction, and retain the measured uptime.",
        )
        .get("get_correction", "Returns a correction.")
        .delete(
            "delete_correction",
            "Deletes a correction, restoring the measured uptime for its period.",
        )
        .into_router()
}

impl Resource for Correction {
    type Row = StoredCorrection;

    const KIND: &'static Kind = &KIND;

    fn identity(&self) -> Identity<'_> {
        Identity { id: self.span.id, name: &self.span.reason, revision: 1 }
    }

    fn has_live_state(&self) -> bool {
        false
    }

    async fn from_rows(
        ctx: &mut Context<'_>,
        mut rows: Vec<Self::Row>,
    ) -> Result<Vec<Self>, Problem> {
        let named_rows = rows.iter().filter(|row| !row.monitors.is_empty());
        let ids = named_rows.map(|row| row.correction.id).collect();
        let mut names =
            manual_corrections::load_monitor_names(ctx.tx, ctx.organisation, ids).await?;
        for row in &mut rows {
            // Keep the order in which the names were given, unless a monitor has been renamed.
            if let Some(current) = names.remove(&row.correction.id)
                && current != row.monitors.iter().cloned().collect()
            {
                row.monitors = Vec::from_iter(current);
            }
        }

        let to_response = |row: StoredCorrection| Self {
            span: (&row.correction).into(),
            monitors: row.monitors,
            labels: row.labels,
            selector: row.selector,
            monitor_count: row.monitor_count,
            created_by: row.created_by.as_uuid(),
            created_at: ApiTimestamp::from(row.created_at),
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    async fn delete(ctx: &mut Context<'_>, row: Self::Row) -> Result<bool, Problem> {
        manual_corrections::delete(ctx.tx, ctx.organisation, row.correction.id).await?;
        Ok(true)
    }
}

impl Writable for Correction {
    type Request = NewCorrection;
    type Prepared = ();

    async fn store(
        ctx: &mut Context<'_>,
        old_row: Option<Self::Row>,
        input: Input<'_, Self>,
    ) -> Result<Stored<Self::Row>, Problem> {
        let NewCorrection { kind, monitors, mut labels, mut selector, starts_at, ends_at, reason } =
            input.draft.value;
        selector.move_plain_to(&mut labels);
        let end = Timestamp::from(ends_at);
        let period = Timestamp::from(starts_at)..if end <= ctx.now + MAX_CLOCK_SKEW {
            end.min(ctx.now)
        } else {
            end
        };
        let known_monitors =
            uptime_history::load_known_monitors(ctx.tx, ctx.organisation, period.start).await?;
        let members = Selection { monitors: &monitors, labels: &labels, selector: &selector }
            .select(&known_monitors, &period);

        // A monitor created after the period had no labels during it, so it can only be selected by
        // name. A deleted monitor that had the same name during the period takes precedence.
        let (existing_members, mut newer_members): (Vec<_>, Vec<_>) =
            members.into_iter().partition(|member| member.monitor.existed_before(period.end));
        newer_members.retain(|member| {
            labels.is_empty()
                && selector.is_empty()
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
        manual_corrections::attach(ctx.tx, ctx.organisation, &correction, &ids).await?;
        let monitor_count = ids.len() as i64;
        let created_by = ctx.caller.actor;
        let created_at = ctx.now;
        let value = StoredCorrection {
            correction,
            monitors,
            labels,
            selector,
            monitor_count,
            created_by,
            created_at,
        };
        table::store::<Self>(ctx, old_row, Draft { value, problems: input.draft.problems }).await
    }
}

impl TableResource for Correction {
    type Filter = NoFilter;

    const TABLE: &'static Table<Self::Row> = &CORRECTIONS;
    const LIMIT: i64 = limits::MAX_CORRECTIONS;

    async fn validate(
        ctx: &mut Context<'_>,
        _: Option<&Self::Row>,
        row: &Self::Row,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let ManualCorrection { time, reason, .. } = &row.correction;
        let mut problems =
            Selection { monitors: &row.monitors, labels: &row.labels, selector: &row.selector }
                .validate_non_empty();
        problems.extend(validate_monitor_names(ctx.tx, ctx.organisation, &row.monitors).await?);

        if time.start < ctx.now - MAX_UPTIME_DAYS * DAY {
            problems.push(FieldProblem::new(
                "starts_at",
                format!("must be within the last {MAX_UPTIME_DAYS} days"),
            ));
        }
        if time.end > ctx.now {
            let message = "must be in the past; times without an offset are interpreted as UTC";
            problems.push(FieldProblem::new("ends_at", message));
        } else if time.is_empty() {
            problems.push(FieldProblem::new("ends_at", "must be after starts_at"));
        }

        if problems.is_empty() && row.monitor_count == 0 {
            let field = if row.labels.is_empty() && row.selector.is_empty() {
                "monitors"
            } else {
                "labels"
            };
            problems.push(FieldProblem::new(
                field,
                "must match at least one monitor that existed during this period",
            ));
        }
        problems.extend(validate_single_line("reason", reason, MAX_CORRECTION_REASON_CHARS));
        Ok(problems)
    }
}
