//! What people learned about an incident through another one, the lead of its group.
//!
//! The deliveries of a group are those of its lead. A member that joins shares the notification
//! about the group's beginning, even if it was sent before, and the one about the group's end. For
//! a member that is only listed, people got no notification.

use crate::deliveries::{self, Delivery};
use crate::params;
use crate::{Row, StoreError, Tx};
use hyperverge_control_core::ids::{GroupId, IncidentId, OrganisationId};
use hyperverge_control_core::notification::{Notice, NoticeKind};
use hyperverge_control_core::paging::Plan;
use hyperverge_control_core::time::Timestamp;
use serde::Deserialize;
use std::collections::BTreeSet;

/// How many events about groups and notifications are read from one timeline, the newest ones.
const EVENTS: i64 = 100;
/// How many low-priority events are read of one incident.
const QUIET: i64 = 500;

/// How an incident joined a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Joined {
    pub group: GroupId,
    /// The incident whose notifications are the group's.
    pub lead: IncidentId,
    pub at: Timestamp,
    /// It is only listed, and its own notification is suppressed.
    pub suppressed: bool,
    /// Something was decided about its own notification since then.
    pub moved_on: bool,
}

/// The evidence of an incident that joined a group.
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

/// The groups that the incident joined by `until`, in order.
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
    /// How an event says that the incident joined a group, if it does. `own` is when its own
    /// notification was last decided about.
    fn by(row: &Row, own: Option<Timestamp>) -> Result<Option<Self>, StoreError> {
        let Some(text) = row.get::<Option<String>>("evidence")? else { return Ok(None) };
        // The evidence belongs to the lead, or another version wrote it.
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

    /// The newest group whose notification included the incident.
    pub fn notified(joins: &[Self]) -> Option<&Self> {
        joins.iter().rfind(|joined| !joined.suppressed)
    }

    /// When a notification of the lead informed people about the incident, which was resolved at
    /// `resolved_at`; `None` if it did not.
    pub fn heard(&self, delivery: &Delivery, resolved_at: Option<Timestamp>) -> Option<Timestamp> {
        if tells_the_beginning(&delivery.notice) {
            // The group's earlier notifications did not name it.
            return Some(delivery.created_at).filter(|at| *at >= self.at);
        }
        resolved_at.filter(|at| *at <= delivery.created_at).map(|_| delivery.created_at)
    }
}

/// Whether a notification says that the incident began.
pub fn tells_the_beginning(notice: &Notice) -> bool {
    notice.kind != NoticeKind::Resolved || notice.opening_included
}

/// A delivery that informed people about an incident.
#[derive(Debug, Clone)]
pub struct IncidentDelivery {
    pub delivery: Delivery,
    /// When it was created.
    pub at: Timestamp,
    /// The lead of the group, if the notification was the group's.
    pub through: Option<IncidentId>,
    /// Low priority: the monitor was not down by its quorum.
    pub quiet: bool,
}

/// Every delivery that informed people about an incident: its own, and those of the lead whose
/// group it joined by `until`.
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

/// Older versions stored the priority only with the intent.
fn is_quiet(delivery: &Delivery, quiet_events: &BTreeSet<i64>) -> bool {
    delivery.notice.is_low_priority || quiet_events.contains(&delivery.notice.event_number)
}

/// The events of an incident that are notified with low priority.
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

/// The name of an incident's subject.
pub async fn subject_name(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
) -> Result<Option<String>, StoreError> {
    const SQL: &str = "SELECT subject_name FROM incidents WHERE organisation_id = $1 AND id = $2";
    let row = tx.fetch_optional(SQL, params![organisation_id, incident_id]).await?;
    row.map(|row| row.get("subject_name")).transpose()
}
