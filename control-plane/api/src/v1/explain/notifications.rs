//! Reconstructs a monitor's incident and notification state at a point in time.

use super::group::group;
use super::incident::channels_of;
use crate::{Api, Problem};
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::{Evaluation, Verdict};
use hyperverge_control_core::explain::{NotificationState, stored_planner_input};
use hyperverge_control_core::paging::Plan;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::time_text::format_utc;
use hyperverge_control_store::Tx;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::deliveries::Delivery;
use hyperverge_control_store::history::{
    self, IncidentDelivery, MonitorSpan, StoredIntent, announces_opening,
};
use hyperverge_control_store::incidents::{self, Event, Incident};

/// Maximum number of timeline events to load, starting from the most recent.
const EVENTS: i64 = 200;

/// The state of a monitor's open incident at a point in time.
#[derive(Default)]
pub(super) struct Then {
    pub(super) incident: Option<Incident>,
    /// The timestamp and result of the latest decision based on region states.
    pub(super) decided: Option<(Timestamp, Evaluation)>,
    pub(super) intents: Vec<StoredIntent>,
    pub(super) group: Option<types::ExplainedGroup>,
    pub(super) deliveries: Vec<IncidentDelivery>,
    pub(super) channels: Vec<Channel>,
    told: Was,
}

/// An owned version of [`NotificationState`].
#[derive(Debug, Default)]
enum Was {
    #[default]
    NoIncident,
    Paged(String),
    Waits(String),
    Quietly(String),
    Nobody(String),
}

impl Then {
    pub(super) fn told(&self) -> NotificationState<'_> {
        match &self.told {
            Was::NoIncident => NotificationState::NoIncident,
            Was::Paged(at) => NotificationState::Notified { at },
            Was::Waits(why) => NotificationState::Delayed { reason: why },
            Was::Quietly(at) => NotificationState::LowPriority { at },
            Was::Nobody(why) => NotificationState::NotNotified { reason: why },
        }
    }
}

/// Loads the state of the incident that was open at the end of `span`.
pub(super) async fn then(tx: &mut Tx, span: MonitorSpan) -> Result<Then, Problem> {
    let MonitorSpan { organisation_id, monitor_id, until: at, .. } = span;
    let found = history::incident_at(tx, organisation_id, monitor_id, at).await?;
    let Some(id) = found else { return Ok(Then::default()) };

    let incident = incidents::get(tx, organisation_id, id).await?;
    let events = incidents::latest_events(tx, organisation_id, id, at, EVENTS).await?;
    let mut intents = history::load_intents(tx, organisation_id, id).await?;
    intents.retain(|intent| intent.created_at <= at);

    let over = incident.as_ref().and_then(|incident| incident.resolved_at);
    let mut told = history::incident_deliveries(tx, organisation_id, id, over, at).await?;
    told.retain(|telling| telling.created_at <= at);
    let known = channels_of(tx, organisation_id, &told).await?;
    let group = match &incident {
        Some(incident) => group(tx, organisation_id, incident, at).await?,
        None => None,
    };

    let was = was_told(&events, &intents, (&told, &known, group.as_ref()), at);
    let decided = events
        .iter()
        .rev()
        .find_map(|event| stored_planner_input(&event.evidence).map(|input| (event.at, input.evaluation)));
    Ok(Then { incident, decided, intents, group, deliveries: told, channels: known, told: was })
}

fn was_told(
    events: &[Event],
    intents: &[StoredIntent],
    (told, channels, group): (&[IncidentDelivery], &[Channel], Option<&types::ExplainedGroup>),
    at: Timestamp,
) -> Was {
    let queued = || told.iter().filter(|one| announces_opening(&one.delivery.notice));
    let began = || queued().filter(|one| one.delivery.was_accepted_by(at));
    let when = |one: &IncidentDelivery| {
        let lead = one.group_lead_id.and_then(|_| group.map(|group| group.lead.name.as_str()));
        let with = lead.map(|lead| format!(" with {lead}, which leads its group"));
        format!("{}{}", format_utc(one.created_at), with.unwrap_or_default())
    };

    if let Some(first) = began().find(|one| !one.is_low_priority) {
        return Was::Paged(when(first));
    }

    // Use the last event's verdict, because events record the verdict that applied when they
    // occurred.
    let verdict = events.last().map_or(Verdict::Unknown, |event| event.verdict);
    if let Some(waits) = waiting(intents, verdict, at) {
        return Was::Waits(why_it_waits(waits, events, at));
    }

    let unaccepted = queued().rfind(|one| !one.is_low_priority || verdict != Verdict::Down);
    if let Some(one) = unaccepted.filter(|one| !one.is_low_priority || began().next().is_none()) {
        return not_accepted(&one.delivery, channels, at);
    }

    match began().next() {
        // A low-priority notification doesn't report an outage, so it only counts if the monitor
        // was not down.
        Some(first) if verdict != Verdict::Down => Was::Quietly(when(first)),
        _ => Was::Nobody(why_nobody(events, intents, at)),
    }
}

/// Returns the notification state for a delivery that had not been accepted by time `at`.
fn not_accepted(delivery: &Delivery, channels: &[Channel], at: Timestamp) -> Was {
    let channel = channels.iter().find(|channel| channel.id == delivery.channel_id);
    let name = channel.map_or("a deleted channel", |channel| &channel.name);
    let error = delivery.last_error.as_ref().map(|error| format!(" ({error})")).unwrap_or_default();
    match delivery.settled_at.is_some_and(|when| when <= at) {
        true => Was::Nobody(format!("{name} could not be reached{error}")),
        false => Was::Waits(format!("{name} had not accepted it yet{error}")),
    }
}

/// Returns the notification that was pending at time `at`, preferring outage notifications.
///
/// Low-priority notifications are ignored while the verdict is up, because they are then only sent
/// through routes.
pub(super) fn waiting(
    intents: &[StoredIntent],
    verdict: Verdict,
    at: Timestamp,
) -> Option<&StoredIntent> {
    let waits = intents.iter().filter(|intent| intent.settled_at.is_none_or(|when| when > at));
    let counts = waits.filter(|intent| !intent.quiet || verdict != Verdict::Up);
    counts.min_by_key(|intent| intent.quiet)
}

/// Explains why a notification was still pending at time `at`.
fn why_it_waits(intent: &StoredIntent, events: &[Event], at: Timestamp) -> String {
    let held = events.iter().rev().find_map(|event| held_by(event, intent.event_number));
    match (held, &intent.suppression_reason) {
        (Some(why), _) => why,
        (None, None) if intent.due_at > at => {
            format!("other incidents with the same cause may begin until {}", format_utc(intent.due_at))
        }
        // Ignore the intent's suppression reason, because it was recorded after `at`.
        (None, Some(_)) if intent.due_at > at => "other incidents may have the same cause".into(),
        (None, _) => "it was due, but not sent yet".into(),
    }
}

/// If `event` suppressed the notification for `event_number`, returns the reason.
fn held_by(event: &Event, number: i64) -> Option<String> {
    if event.kind != "held" {
        return None;
    }
    let plan: Plan = serde_json::from_value(event.evidence.get("plan")?.clone()).ok()?;
    plan.suppressions.into_iter().find(|hold| hold.events.contains(&number)).map(|hold| hold.explanation)
}

fn why_nobody(events: &[Event], intents: &[StoredIntent], at: Timestamp) -> String {
    let by_then = |intent: &&StoredIntent| intent.settled_at.is_some_and(|when| when <= at);
    let newest = intents.iter().rev().filter(|intent| intent.kind != "resolved").find(by_then);
    let outcome = newest.and_then(|intent| intent.outcome.clone());
    let reasons = events.iter().rev().find_map(|event| {
        let reasons: Vec<String> =
            serde_json::from_value(event.evidence.get("reasons")?.clone()).ok()?;
        reasons.last().cloned()
    });
    outcome.or(reasons).unwrap_or_else(|| "it needed no notification".to_owned())
}

/// Returns a replacement summary if `at` is outside the retention period.
///
/// Notifications and revisions that old may have been deleted, so the normal summary could wrongly
/// claim that nobody was notified.
pub(super) fn beyond_retention(api: &Api, at: Timestamp, now: Timestamp) -> Option<String> {
    let days = api.shared.settings().retention.history_days();
    (now - at > TimeDelta::from_days(i64::from(days))).then(|| {
        format!(
            "Notifications and former settings are deleted after {days} days. \
            The timeline of an incident still names the channels."
        )
    })
}
