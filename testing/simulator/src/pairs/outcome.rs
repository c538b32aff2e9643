//! What a finished run recorded and reported about one monitor. Times are in milliseconds since the
//! start of the run.

use crate::control::{EPOCH_MS, history};
use crate::world::World;
use crate::world::topology::MonitorIndex;
use hyperverge_control_core::correlation::{FAILURE_RATE, Verdict};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use std::ops::Range;

pub(super) struct MonitorOutcome {
    /// The periods that the stored history shows as down.
    pub(super) downtime: Vec<Range<i64>>,
    pub(super) alerts: Vec<ReportedOutage>,
    /// Whether any incident or alert is about intermittent failures, whose times are less precise.
    pub(super) has_failure_rate: bool,
}

/// An outage that was reported to a channel.
pub(super) struct ReportedOutage {
    pub(super) channel: usize,
    /// The incident's final start and end.
    pub(super) span: Range<i64>,
    /// The start and end in the recovery notification, unless that was about a group or called
    /// its duration an estimate.
    pub(super) notified_span: Option<Range<i64>>,
    /// The number of messages that opened the alert.
    pub(super) opening_count: usize,
    pub(super) opened_at: i64,
    pub(super) resolved_at: i64,
    pub(super) is_flapping: bool,
    pub(super) was_unconfirmed: bool,
    pub(super) is_open: bool,
}

impl MonitorOutcome {
    pub(super) fn new(world: &World, monitor: MonitorIndex) -> Self {
        let db = &world.control.db;
        let to_millis = |at: Timestamp| at.as_millis() - EPOCH_MS;
        let subject = (SubjectKind::Monitor, monitor);

        let mut changes = history::stored_verdicts(db, monitor);
        changes.dedup_by_key(|(_, verdict)| *verdict);
        changes.push((Timestamp::from_millis(EPOCH_MS + world.now), None));
        let downtime = changes.windows(2).filter(|pair| pair[0].1 == Some(Verdict::Down));

        let alerts = db.sent_alerts.iter().filter_map(|((id, channel), alert)| {
            let row = db.incidents.get(id).filter(|row| row.subject == subject)?;
            row.announcement.filter(|announcement| announcement.finding.is_outage())?;
            let messages = world
                .messages
                .iter()
                .map(|(_, message)| message)
                .filter(|message| (message.incident, message.channel) == (*id, *channel));
            let opening_count = messages
                .clone()
                .filter(|message| message.notice.kind == NoticeKind::Opened)
                .count();
            let recovery = messages.map(|message| &message.notice).find(|notice| {
                notice.kind == NoticeKind::Resolved
                    && notice.end.as_ref().is_some_and(|end| end.is_recovery())
                    && notice.group.is_none()
                    && !notice.is_duration_uncertain()
            });
            Some(ReportedOutage {
                channel: *channel,
                opening_count,
                span: to_millis(row.started_at)
                    ..row.recovered_at.or(row.resolved_at).map_or(world.now, to_millis),
                notified_span: recovery.and_then(|notice| {
                    Some(
                        to_millis(notice.started_at)
                            ..to_millis(notice.recovered_at.or(notice.resolved_at)?),
                    )
                }),
                opened_at: to_millis(row.opened_at),
                resolved_at: row.resolved_at.map_or(world.now, to_millis),
                is_flapping: row.is_flapping,
                was_unconfirmed: row.details.was_unconfirmed,
                is_open: !alert.is_ended,
            })
        });

        Self {
            downtime: downtime.map(|pair| to_millis(pair[0].0)..to_millis(pair[1].0)).collect(),
            alerts: alerts.collect(),
            has_failure_rate: db.incidents.iter().any(|(_, row)| {
                row.subject == subject && row.cause.as_deref() == Some(FAILURE_RATE)
            }),
        }
    }
}
