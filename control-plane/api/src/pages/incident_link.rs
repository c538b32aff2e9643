//! Confirmation pages for the acknowledge and silence links in notifications.
//!
//! Email clients and security scanners open every link, so GET requests have no side effects. Each
//! page explains the action and has a button to confirm it. A link shows and affects only the
//! incidents that belong to the channel that received it.

use super::action::{SilenceOutcome, acknowledge, silence};
use super::render_page;
use crate::client::ClientNetwork;
use crate::{Api, Problem};
use axum::extract::{Form, Path, State};
use axum::response::Response;
use axum::{Router, routing::get};
use http::StatusCode;
use hyperverge_control_core::ids::{IncidentId, UserId};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::notification::limits::{MAX_NOTICE_MEMBERS, MAX_SUPPRESSION_MONITORS};
use hyperverge_control_core::paging::{AlertKey, LinkCoverage, link_coverage};
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_services::alerts::load_alerts;
use hyperverge_control_services::notify::ActionTicket;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::incidents::Incident;
use maud::{Markup, html};
use serde::Deserialize;

/// The silence durations offered to users without an account, in hours.
const SILENCE_HOURS: [u32; 4] = [1, 4, 12, 24];
/// Maximum length of the name entered in the form.
pub(super) const MAX_NAME_CHARS: usize = 80;

/// The form submitted from a confirmation page.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ActionForm {
    pub(super) name: String,
    pub(super) hours: String,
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
    other_count: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LinkAction {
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
        return Ok(expired_page());
    };
    let summary = &link.incident.summary;
    if link.incident.state == IncidentState::Resolved {
        return Ok(result_page("It is over", &html! { p { (summary) } }));
    }

    let body = match action {
        LinkAction::Acknowledge if link.incident.state == IncidentState::Acknowledged => {
            return Ok(result_page("Already acknowledged", &html! { p { (summary) } }));
        }
        LinkAction::Acknowledge => html! {
            h1 { (summary) }
            p { "Acknowledging shows others that you work on it, and stops reminders and escalation. People are still notified if it gets worse or ends." }
            (describe_coverage(&link))
            form method="post" {
                label {
                    "Your name"
                    input name="name" maxlength=(MAX_NAME_CHARS) autocomplete="name";
                }
                button { "Acknowledge" }
            }
        },
        LinkAction::Silence => html! {
            h1 { (summary) }
            p { "Nobody is notified of " b { (link.incident.subject_name) } " for this time. Checks go on." }
            (describe_coverage(&link))
            form method="post" {
                label {
                    "For"
                    select name="hours" {
                        @for hours in SILENCE_HOURS { option value=(hours) { (format_hours(hours)) } }
                    }
                }
                label {
                    "Your name"
                    input name="name" maxlength=(MAX_NAME_CHARS) autocomplete="name";
                }
                button { "Silence" }
            }
        },
    };
    Ok(render_page(StatusCode::OK, summary, &body))
}

async fn perform_action(
    action: LinkAction,
    State(api): State<Api>,
    network: ClientNetwork,
    Path(token): Path<String>,
    Form(form): Form<ActionForm>,
) -> Result<Response, Problem> {
    let Some(link) = resolve_link(&api, network, action, &token).await? else {
        return Ok(expired_page());
    };
    if link.incident.state == IncidentState::Resolved {
        return Ok(result_page("It is over", &html! { p { (link.incident.summary) } }));
    }

    let body = html! { p { (link.incident.summary) } (describe_coverage(&link)) };
    match action {
        LinkAction::Acknowledge => {
            acknowledge(&api, link, &form).await?;
            Ok(result_page("Acknowledged", &body))
        }
        LinkAction::Silence => {
            let hours = SILENCE_HOURS.into_iter().find(|hours| hours.to_string() == form.hours);
            let hours = hours.unwrap_or(SILENCE_HOURS[0]);
            Ok(match silence(&api, link, &form, hours).await? {
                SilenceOutcome::Created => {
                    result_page(&format!("Silenced for {}", format_hours(hours)), &body)
                }
                SilenceOutcome::LimitReached => too_many_silences_page(),
            })
        }
    }
}

/// Lists the monitors that the action covers if there are several, and counts the rest of their
/// group.
fn describe_coverage(link: &ResolvedLink) -> Markup {
    let count = link.open_incidents.len();
    let listed = link.open_incidents.iter().take(MAX_NOTICE_MEMBERS);
    let names: Vec<&str> = listed.map(|incident| incident.subject_name.as_str()).collect();
    html! {
        @if count > 1 {
            p {
                "This covers " (count) " monitors: " (names.join(", "))
                @if count > names.len() { " and " (count - names.len()) " more" }
                "."
            }
        }
        @match link.other_count {
            0 => {}
            1 => { p { "It doesn't cover 1 other monitor with the same cause." } }
            others => { p { "It doesn't cover " (others) " other monitors with the same cause." } }
        }
    }
}

fn format_hours(hours: u32) -> String {
    if hours == 1 { "1 hour".to_owned() } else { format!("{hours} hours") }
}

/// Resolves a link's token. Returns `None` if it is invalid, has expired or doesn't allow `action`.
async fn resolve_link(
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
    incidents.retain(|incident| incident.state != IncidentState::Resolved);
    if action == LinkAction::Silence {
        other_count += incidents.len().saturating_sub(MAX_SUPPRESSION_MONITORS);
        incidents.truncate(MAX_SUPPRESSION_MONITORS);
    }

    let role = Role::Editor;
    let caller = Caller {
        organisation,
        user: UserId::from_uuid(ticket.channel.as_uuid()),
        role,
        token_family: None,
        network,
    };
    Ok(Some(ResolvedLink {
        caller,
        channel,
        linked_incident_id: ticket.incident,
        incident,
        open_incidents: incidents,
        other_count,
    }))
}

fn result_page(title: &str, body: &Markup) -> Response {
    render_page(StatusCode::OK, title, &html! { h1 { (title) } (body) })
}

fn too_many_silences_page() -> Response {
    let title = "The silence was not created";
    let body = html! {
        h1 { (title) }
        p { "Your organisation has reached its limit of silences. " a href={ (crate::base_path()) "/" } { "Sign in" } " to end one, and try again." }
    };
    render_page(StatusCode::CONFLICT, title, &body)
}

fn expired_page() -> Response {
    let title = "This link no longer works";
    let body = html! {
        h1 { (title) }
        p { "It worked for three days after its notification. " a href={ (crate::base_path()) "/" } { "Sign in" } " to see how things stand." }
    };
    render_page(StatusCode::GONE, title, &body)
}
