//! Confirmation pages for the acknowledge and silence links in notifications.
//!
//! Email clients and security scanners open every link, so GET requests have no side effects. Each
//! page explains the action and has a button to confirm it. A link shows and affects only the
//! incidents that belong to the channel that received it.

use super::action::{SilenceOutcome, acknowledge, list_own_silences, silence};
use super::incident_view::{View, expired_page, incident_page};
use crate::client::ClientNetwork;
use crate::{Api, Problem};
use axum::extract::{Form, Path, State};
use axum::response::Response;
use axum::{Router, routing::get};
use hyperverge_control_core::ids::{ActorId, IncidentId};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::notification::limits::MAX_SUPPRESSION_MONITORS;
use hyperverge_control_core::notification::suppression::{ActiveSuppression, SuppressionKind};
use hyperverge_control_core::notification::{
    DeliveryContext, Message, NoticeKind, compose, localise_times,
};
use hyperverge_control_core::paging::{AlertKey, LinkCoverage, PagingSnapshot, link_coverage};
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::time_text::format_utc;
use hyperverge_control_services::alerts::load_alerts;
use hyperverge_control_services::notify::{ActionTicket, load_response_excerpt};
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::incidents::{Incident, list_open_for_monitors};
use hyperverge_control_store::suppressions::StoredSuppression;
use serde::Deserialize;
use std::collections::BTreeSet;

/// The silence durations offered to users without an account, in hours.
pub(super) const SILENCE_HOURS: [u32; 4] = [1, 4, 12, 24];
/// Maximum length of the name entered in the form.
pub(super) const MAX_NAME_CHARS: usize = 80;

/// The form submitted from a confirmation page.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ActionForm {
    pub(super) name: String,
    pub(super) hours: String,
    /// Present if the user clicked the button that ends the silence.
    pub(super) end: Option<String>,
}

/// The caller, channel and incidents resolved from a link's token.
pub(super) struct ResolvedLink {
    pub(super) caller: Caller,
    pub(super) channel: Channel,
    /// The ID of the incident in the link.
    pub(super) linked_incident_id: IncidentId,
    /// The incident that the page is about. If possible, this is one that is still unacknowledged.
    pub(super) incident: Incident,
    /// The open incidents that the action applies to.
    pub(super) open_incidents: Vec<Incident>,
    /// Number of open incidents in the same group that the action doesn't apply to.
    pub(super) other_count: usize,
    /// If the link's incidents are resolved, a later outage of their monitors that is still open.
    pub(super) later_outage: Option<Incident>,
    /// Whether a silence or maintenance window mutes all of `open_incidents`.
    pub(super) is_muted: bool,
    /// The monitors in the silences that this link can change, because its channel created them.
    pub(super) silenced_monitors: BTreeSet<String>,
    /// The current details of `incident`.
    pub(super) message: Message,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LinkAction {
    Acknowledge,
    Silence,
}

pub(super) fn router() -> Router<Api> {
    let path = |action: &str| format!("/{action}/{{token}}");
    Router::new()
        .route(
            &path("acknowledge"),
            get(async |api, network, token| {
                show_confirmation(LinkAction::Acknowledge, api, network, token).await
            })
            .post(async |api, network, token, form| {
                perform_action(LinkAction::Acknowledge, api, network, token, form).await
            }),
        )
        .route(
            &path("silence"),
            get(async |api, network, token| {
                show_confirmation(LinkAction::Silence, api, network, token).await
            })
            .post(async |api, network, token, form| {
                perform_action(LinkAction::Silence, api, network, token, form).await
            }),
        )
}

async fn show_confirmation(
    action: LinkAction,
    State(api): State<Api>,
    network: ClientNetwork,
    Path(token): Path<String>,
) -> Result<Response, Problem> {
    let Some(link) = resolve_link(&api, network, action, &token).await? else {
        return Ok(expired_page(&api, &token));
    };
    let view = match (link.incident.state, action) {
        (IncidentState::Resolved, _) => View::Resolved,
        (IncidentState::Acknowledged, LinkAction::Acknowledge) => View::AlreadyAcknowledged,
        (_, LinkAction::Acknowledge) => View::AcknowledgeForm,
        (_, LinkAction::Silence) => View::for_silence(&link),
    };
    Ok(incident_page(&link, &token, view))
}

async fn perform_action(
    action: LinkAction,
    State(api): State<Api>,
    network: ClientNetwork,
    Path(token): Path<String>,
    Form(form): Form<ActionForm>,
) -> Result<Response, Problem> {
    let Some(link) = resolve_link(&api, network, action, &token).await? else {
        return Ok(expired_page(&api, &token));
    };
    let view = match action {
        _ if link.incident.state == IncidentState::Resolved => View::Resolved,
        LinkAction::Acknowledge => {
            acknowledge(&api, &link, &form).await?;
            View::Acknowledged
        }
        LinkAction::Silence => {
            let hours = SILENCE_HOURS.into_iter().find(|hours| hours.to_string() == form.hours);
            let hours = hours.unwrap_or(SILENCE_HOURS[0]);
            let duration = TimeDelta::from_hours(if form.end.is_some() { 0 } else { hours.into() });
            if silence(&api, &link, &form, duration).await? == SilenceOutcome::Saved {
                // Show the stored state, because another silence may outlast this one.
                return show_confirmation(action, State(api), network, Path(token)).await;
            }
            View::SilenceLimitReached
        }
    };
    Ok(incident_page(&link, &token, view))
}

/// Resolves a link's token. Returns `None` if it is invalid, has expired or doesn't allow `action`.
pub(super) async fn resolve_link(
    api: &Api,
    ClientNetwork(network): ClientNetwork,
    action: LinkAction,
    token: &str,
) -> Result<Option<ResolvedLink>, Problem> {
    let Some(ticket) = ActionTicket::decrypt(&api.shared.keys, token) else { return Ok(None) };
    let organisation = ticket.organisation;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    if now >= ticket.expires_at {
        return Ok(None);
    }

    let Some(channel) = channels::get(&mut tx, organisation, ticket.channel).await? else {
        return Ok(None);
    };
    let (snapshot, _, recipients) =
        load_alerts(&mut tx, organisation, vec![ticket.incident], now..now).await?;
    let key = AlertKey { lead: ticket.incident, channel_id: ticket.channel };
    let LinkCoverage { mut incidents, mut other_count } =
        link_coverage(&snapshot, &recipients, key);

    incidents.sort_by_key(|incident| {
        (incident.state == IncidentState::Resolved, incident.state != IncidentState::Open)
    });
    if action == LinkAction::Silence {
        incidents.retain(|incident| incident.monitor_id().is_some());
    }
    let Some(incident) = incidents.first().cloned() else { return Ok(None) };
    let mut later_outage = None;
    if incident.state == IncidentState::Resolved {
        let ids = Vec::from_iter(incidents.iter().filter_map(Incident::monitor_id));
        let open = list_open_for_monitors(&mut tx, organisation, &ids).await?;
        later_outage = open.into_iter().find(|incident| incident.finding().is_outage());
    }
    incidents.retain(|incident| incident.state != IncidentState::Resolved);
    if action == LinkAction::Silence {
        other_count += incidents.len().saturating_sub(MAX_SUPPRESSION_MONITORS);
        incidents.truncate(MAX_SUPPRESSION_MONITORS);
    }

    let caller = Caller {
        organisation,
        actor: ActorId::from_uuid(ticket.channel.as_uuid()),
        role: Role::Editor,
        is_team_editor: false,
        token_family: None,
        network,
    };
    let own_silences = list_own_silences(&mut tx, &caller, &incidents).await?;
    drop(tx);

    let mute = incidents.iter().map(|open| snapshot.active_suppression(open, now)).min().flatten();
    let note = mute.as_ref().map(|mute| describe_mute(mute, &own_silences));
    let message = describe_incident(api, &channel, &snapshot.paging, &incident, note, now).await;
    let silenced_monitors =
        own_silences.into_iter().flat_map(|row| row.suppression.matchers.monitors).collect();
    Ok(Some(ResolvedLink {
        caller,
        channel,
        linked_incident_id: ticket.incident,
        incident,
        open_incidents: incidents,
        other_count,
        later_outage,
        is_muted: mute.is_some(),
        silenced_monitors,
        message,
    }))
}

/// Omits the suppression's reason, because the link's recipient may be outside the organisation.
fn describe_mute(mute: &ActiveSuppression, own_silences: &[StoredSuppression]) -> String {
    let origin = match mute.kind {
        _ if own_silences.iter().any(|row| row.suppression.id == mute.id) => "",
        SuppressionKind::Silence => " by a silence that you must sign in to change",
        SuppressionKind::Maintenance => " by a maintenance window",
    };
    format!("Alerts are muted until {}{origin}.", format_utc(mute.until))
}

/// Describes the incident's current state as an alert to the channel would.
async fn describe_incident(
    api: &Api,
    channel: &Channel,
    snapshot: &PagingSnapshot,
    incident: &Incident,
    note: Option<String>,
    now: Timestamp,
) -> Message {
    let kind =
        if incident.resolved_at.is_some() { NoticeKind::Resolved } else { NoticeKind::Opened };
    let notice = snapshot.build_notice(incident, kind, "");
    let context = DeliveryContext { created_at: now, now, replayed: false, incident_state: None };
    let mut message = compose(&notice, None, &context);

    // A custom template may leave out details on purpose, for example in alerts to customers.
    if channel.templates.text.is_some() {
        message.facts.clear();
        message.regions.clear();
    } else {
        message.facts.extend(load_response_excerpt(&api.shared, channel, &notice).await);
    }
    if let Some(at) = incident.acknowledged_at {
        let name = incident.acknowledged_as.as_ref().map(|name| format!(" by {name}"));
        message.notes.push(format!(
            "Acknowledged{} on {}.",
            name.unwrap_or_default(),
            format_utc(at)
        ));
    }
    message.notes.extend(note);
    if let Some(zone) = &channel.time_zone {
        localise_times(&mut message, zone);
    }
    message
}
