//! Finds the notifications that covered an incident through its group.
//!
//! A group's deliveries are stored under its lead incident. An incident that joins shares the
//! group's opening notification, even if that was sent earlier, and its recovery notification. A
//! suppressed member is listed in the group, but users are not notified about it.

use crate::deliveries::{self, Delivery};
use crate::params;
use crate::{Row, StoreError, Tx};
use hyperverge_control_core::ids::{GroupId, IncidentId, OrganisationId};
use hyperverge_control_core::notification::{Notice, NoticeKind};
use hyperverge_control_core::paging::Plan;
use hyperverge_control_core::time::Timestamp;
use serde::Deserialize;
use std::collections::BTreeSet;

/// Maximum number of grouping and notification events to load per incident. The most recent are
/// kept.
const EVENTS: i64 = 100;
/// Maximum number of low-priority events to load per incident.
const QUIET: i64 = 500;

/// A record of an incident joining a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Joined {
    pub group: GroupId,
    /// The lead incident, under which the group's notifications are stored.
    pub lead: IncidentId,
    pub at: Timestamp,
    /// Whether the incident is only listed in the group, with its own notification suppressed.
    pub suppressed: bool,
    /// Whether a separate notification decision was made for the incident after it joined.
    pub moved_on: bool,
}

/// The evidence stored with a `grouped` timeline event.
#[derive(Deserialize)]
struct Evidence {
    group: Group,
    plan: Plan,
}

#[derive(Deserialize)]
struct Group {
    id: GroupId,
    lead: IncidentId,
}

/// Returns the groups that the incident had joined by `until`, oldest first.
pub async fn joins(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
    until: Timestamp,
) -> Result<Vec<Joined>, StoreError> {
    const SQL: &str = "SELECT at, kind, CASE WHEN kind = 'grouped' THEN evidence END AS evidence
        FROM incident_events WHERE organisation_id = $1 AND incident_id = $2 AND at <= $3
            AND kind IN ('grouped', 'paged', 'held')
        ORDER BY number DESC LIMIT $4";

    let values = params![organisation_id, incident_id, until, EVENTS];
    let (mut found, mut own) = (Vec::new(), None);
    for row in &tx.fetch_all(SQL, values).await? {
        match Joined::by(row, own)? {
            Some(joined) => found.push(joined),
            None => own = own.max(Some(row.get("at")?)),
        }
    }
    found.reverse();
    Ok(found)
}

impl Joined {
    /// Parses a timeline event, returning `None` unless it records the incident joining a group.
    ///
    /// `last_decision_at` is the time of the latest decision about the incident's own notification.
    fn by(row: &Row, own: Option<Timestamp>) -> Result<Option<Self>, StoreError> {
        let Some(text) = row.get::<Option<String>>("evidence")? else { return Ok(None) };
        // Parsing fails if the evidence is for the lead incident or was written by a different
        // release.
        let Ok(Evidence { group, plan }) = serde_json::from_str(&text) else { return Ok(None) };
        let Some(join) = plan.joins.first() else { return Ok(None) };
        let at = row.get("at")?;
        let moved_on = own.is_some_and(|own| own > at);
        Ok(Some(Self {
            group: group.id,
            lead: group.lead,
            at,
            suppressed: join.suppressed,
            moved_on,
        }))
    }

    /// Returns the most recent membership whose group notification included the incident.
    pub fn notified(joins: &[Self]) -> Option<&Self> {
        joins.iter().rfind(|joined| !joined.suppressed)
    }

    /// Returns when a group `delivery` notified users about this member, or `None` if it did not
    /// cover the member.
    ///
    /// `resolved_at` is when the member incident resolved.
    pub fn heard(&self, delivery: &Delivery, resolved_at: Option<Timestamp>) -> Option<Timestamp> {
        if tells_the_beginning(&delivery.notice) {
            // Notifications created before the incident joined the group did not mention it.
            return Some(delivery.created_at).filter(|at| *at >= self.at);
        }
        resolved_at.filter(|at| *at <= delivery.created_at).map(|_| delivery.created_at)
    }
}

/// Returns `true` if the notice informs the recipient that the incident opened.
pub fn tells_the_beginning(notice: &Notice) -> bool {
    notice.kind != NoticeKind::Resolved || notice.opening_included
}

/// A delivery that notified users about an incident.
#[derive(Debug, Clone)]
pub struct IncidentDelivery {
    pub delivery: Delivery,

    pub at: Timestamp,
    /// The group's lead incident, if this was a group notification.
    pub through: Option<IncidentId>,
    /// Whether the notification was low priority, because fewer than a quorum of regions were down.
    pub quiet: bool,
}

/// Returns all deliveries that covered an incident, whether sent directly or for a group that it
/// had joined by `until`.
pub async fn incident_deliveries(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
    resolved_at: Option<Timestamp>,
    until: Timestamp,
) -> Result<Vec<IncidentDelivery>, StoreError> {
    let quiet = quiet_events(tx, organisation_id, incident_id).await?;
    let own = deliveries::of_incident(tx, organisation_id, incident_id).await?;
    let own = own.into_iter().map(|delivery| IncidentDelivery {
        at: delivery.created_at,
        quiet: is_quiet(&delivery, &quiet),
        delivery,
        through: None,
    });
    let mut found: Vec<IncidentDelivery> = own.collect();

    let joins = joins(tx, organisation_id, incident_id, until).await?;
    let Some(joined) = Joined::notified(&joins) else { return Ok(found) };
    let quiet = quiet_events(tx, organisation_id, joined.lead).await?;
    for delivery in deliveries::of_incident(tx, organisation_id, joined.lead).await? {
        if let Some(at) = joined.heard(&delivery, resolved_at) {
            let quiet = is_quiet(&delivery, &quiet);
            found.push(IncidentDelivery { delivery, at, through: Some(joined.lead), quiet });
        }
    }

    found.sort_by_key(|sent| (sent.at, sent.delivery.id));
    Ok(found)
}

/// Returns `true` if the delivery is low priority.
///
/// Older releases stored the priority only in the notification request, so `low_priority_events` is
/// checked as well.
fn is_quiet(delivery: &Delivery, quiet_events: &BTreeSet<i64>) -> bool {
    delivery.notice.is_low_priority || quiet_events.contains(&delivery.notice.event_number)
}

/// Returns the numbers of the incident's events that requested a low-priority notification.
async fn quiet_events(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
) -> Result<BTreeSet<i64>, StoreError> {
    const SQL: &str = "SELECT event_number FROM page_intents
        WHERE organisation_id = $1 AND incident_id = $2 AND quiet ORDER BY event_number LIMIT $3";
    let rows = tx.fetch_all(SQL, params![organisation_id, incident_id, QUIET]).await?;
    rows.iter().map(|row| row.get("event_number")).collect()
}

/// Returns the name of an incident's subject.
pub async fn subject_name(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
) -> Result<Option<String>, StoreError> {
    const SQL: &str = "SELECT subject_name FROM incidents WHERE organisation_id = $1 AND id = $2";
    let row = tx.fetch_optional(SQL, params![organisation_id, incident_id]).await?;
    row.map(|row| row.get("subject_name")).transpose()
}
