//! Loads a monitor's actual incidents and the notifications sent for them.

use super::{IncidentDelivery, Span, incident_deliveries, tells_the_beginning};
use crate::incidents::{self, Event};
use crate::{StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::backtest::{Outage, NotificationRecord};
use hyperverge_control_core::correlation::{FAILURE_RATE, RegionState, Verdict};
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::Input;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeSet;

/// Maximum number of decision events to load per incident. The most recent are kept.
const EVENTS: i64 = 200;
/// Maximum number of pending or completed notification requests to load per incident.
const INTENTS: i64 = 500;

/// Returns up to `limit` of the monitor's incidents that overlap `span`, oldest first.
pub async fn outages(tx: &mut Tx, span: Span, most: i64) -> Result<Vec<Outage>, StoreError> {
    const SQL: &str = "SELECT id FROM incidents
        WHERE organisation_id = $1 AND subject_kind = 'monitor' AND subject_id = $2
            AND track <> 'certificate'
            AND opened_at <= $4 AND (resolved_at IS NULL OR resolved_at >= $3)
        ORDER BY opened_at LIMIT $5";

    let organisation_id = span.organisation_id;
    let subject = span.monitor_id.to_string();
    let values = params![organisation_id, subject, span.from, span.until, most];
    let rows = tx.fetch_all(SQL, values).await?;
    let mut found = Vec::with_capacity(rows.len());
    for row in &rows {
        found.extend(outage(tx, organisation_id, row.get("id")?, span).await?);
    }
    Ok(found)
}

/// A notification requested by a change to an incident, and its outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredIntent {
    pub event_number: i64,
    pub kind: String,
    /// Whether the notification is low priority, because fewer than a quorum of regions are down.
    /// The monitor's channels are still notified if it is degraded or has insufficient data.
    pub quiet: bool,
    /// When the notification is due. This is postponed while the notification is suppressed.
    pub due_at: Timestamp,
    /// Description of the most recent suppression.
    pub suppression_reason: Option<String>,
    pub created_at: Timestamp,
    /// When the request was completed, or `None` if it is still pending.
    pub settled_at: Option<Timestamp>,
    /// Description of the final outcome.
    pub outcome: Option<String>,
}

/// Returns an incident's pending and completed notification requests, in event order.
pub async fn intents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
) -> Result<Vec<StoredIntent>, StoreError> {
    const SQL: &str = "SELECT * FROM page_intents WHERE organisation_id = $1 AND incident_id = $2
        ORDER BY event_number LIMIT $3";
    let rows = tx.fetch_all(SQL, params![organisation_id, incident_id, INTENTS]).await?;
    rows.iter()
        .map(|row| {
            Ok(from_row!(row => StoredIntent {
                get: event_number, kind, quiet, due_at, created_at, settled_at, outcome;
                .. suppression_reason: row.get("hold_reason")?,
            }))
        })
        .collect()
}

/// Returns the ID of the monitor's incident that was open at time `at`, if any.
pub async fn incident_at(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    at: Timestamp,
) -> Result<Option<IncidentId>, StoreError> {
    const SQL: &str = "SELECT id FROM incidents
        WHERE organisation_id = $1 AND subject_kind = 'monitor' AND subject_id = $2
            AND track <> 'certificate'
            AND opened_at <= $3 AND (resolved_at IS NULL OR resolved_at > $3)
        ORDER BY opened_at DESC LIMIT 1";
    let values = params![organisation_id, monitor_id.to_string(), at];
    tx.fetch_optional(SQL, values).await?.map(|row| row.get("id")).transpose()
}

async fn outage(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: IncidentId,
    span: Span,
) -> Result<Option<Outage>, StoreError> {
    let Some(incident) = incidents::get(tx, organisation_id, id).await? else { return Ok(None) };
    let events = incidents::decisions(tx, organisation_id, id, span.until, EVENTS).await?;
    let resolved_at = incident.resolved_at.filter(|at| *at <= span.until);
    let deliveries = incident_deliveries(tx, organisation_id, id, resolved_at, span.until).await?;

    let mut outage = Outage {
        opened_at: incident.opened_at,
        resolved_at,
        first_failed_at: incident.started_at,
        verdict: incident.verdict,
        scope: incident.scope,
        cause: incident.cause,
        regions: Vec::new(),
        summary: incident.summary,
        notifications: pages(&events, &deliveries, span),
        acknowledged: incident.acknowledged_at.is_some(),
    };

    let mut failing = BTreeSet::new();
    for event in &events {
        if (badness(event.verdict), event.scope) > (badness(outage.verdict), outage.scope) {
            (outage.verdict, outage.scope) = (event.verdict, event.scope);
        }
        let Some(input) = input(event) else { continue };
        let first = input.evaluation.first_down_at();
        outage.first_failed_at = first.unwrap_or(Timestamp::MAX).min(outage.first_failed_at);
        failing.extend(failing_regions(&input));
    }
    outage.regions = failing.into_iter().collect();
    Ok(Some(outage))
}

/// Returns the distinct notifications sent for an incident, regardless of the number of recipients.
///
/// Group notifications are included. Reminders are excluded, as are low-priority notifications
/// unless they concern a failure rate.
fn pages(events: &[Event], deliveries: &[IncidentDelivery], span: Span) -> Vec<NotificationRecord> {
    let mut pages: Vec<(Key, NotificationRecord)> = Vec::new();
    let within = |sent: &&IncidentDelivery| (span.from..=span.until).contains(&sent.at);
    let counts = |sent: &&IncidentDelivery| {
        let notice = &sent.delivery.notice;
        notice.kind != NoticeKind::Reminder
            && (!sent.quiet || notice.cause.as_deref() == Some(FAILURE_RATE))
    };

    for sent in deliveries.iter().filter(within).filter(counts) {
        let notice = &sent.delivery.notice;
        // A notification is a separate timeline event, so find the last decision that preceded it.
        let is_before = |event: &Event| match sent.through {
            None => event.number <= notice.event_number,
            Some(_) => event.at <= sent.at,
        };
        let place = events.iter().rposition(is_before).unwrap_or(0);
        let Some(event) = events.get(place) else { continue };

        let key = match sent.through {
            _ if !tells_the_beginning(notice) => Key::Ended,
            None if notice.kind == NoticeKind::Widened => Key::Widened(event.number),
            // Notifications to additional channels, or about a group growing in scope, are
            // duplicates of the opening notification.
            _ => Key::Began { is_quiet: sent.quiet },
        };
        if pages.iter().any(|(other, _)| *other == key) {
            continue;
        }

        let vote = events[..=place].iter().rev().find_map(input);
        let page = NotificationRecord {
            at: sent.at,
            kind: notice.kind,
            opening_included: notice.opening_included,
            scope: event.scope,
            regions: vote.map(|input| failing_regions(&input).collect()).unwrap_or_default(),
        };
        pages.push((key, page));
    }
    pages.into_iter().map(|(_, page)| page).collect()
}

/// Deduplication key for a notification that is sent to several recipients.
#[derive(PartialEq, Eq)]
enum Key {
    /// Keyed by priority, because a failure rate incident can be announced first as a warning and
    /// again as an outage.
    Began {
        is_quiet: bool,
    },
    /// The incident's scope grew. Contains the event number of that decision.
    Widened(i64),
    Ended,
}

/// Extracts the incident planner's input from an event's evidence, if present.
fn input(event: &Event) -> Option<Input> {
    serde_json::from_value(event.evidence.get("input")?.clone()).ok()
}

fn failing_regions(input: &Input) -> impl Iterator<Item = String> + '_ {
    let evaluation = &input.evaluation;
    let failing = evaluation.regions_in(RegionState::Down).chain(evaluation.regions_in(RegionState::Degraded));
    failing.map(|region| region.region.clone())
}

fn badness(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Down => 2,
        Verdict::Degraded => 1,
        Verdict::Up | Verdict::Unknown => 0,
    }
}
