//! Confirmation pages for the acknowledge and silence links in notifications.
//!
//! Email clients and security scanners open every link, so GET requests have no side effects. Each
//! page explains the action and has a button to confirm it.

use super::action::{acknowledge, silence};
use super::page;
use crate::client::ClientNetwork;
use crate::{Api, Problem};
use axum::extract::{Form, Path, State};
use axum::response::Response;
use axum::{Router, routing::get};
use http::StatusCode;
use hyperverge_control_core::ids::{IncidentId, UserId};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_services::notify::ActionTicket;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::incidents::{self, Incident};
use maud::{Markup, html};
use serde::Deserialize;

/// The silence durations offered to users without an account, in hours.
const HOURS: [u32; 4] = [1, 4, 12, 24];
/// Maximum length of the name entered in the form.
pub(super) const NAME_CHARS: usize = 80;

/// The form submitted from a confirmation page.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Chosen {
    pub(super) name: String,
    pub(super) hours: String,
}

/// The caller, channel and incident resolved from a link's token.
pub(super) struct Linked {
    pub(super) caller: Caller,
    pub(super) channel: Channel,
    /// The ID of the incident in the link.
    pub(super) named: IncidentId,
    /// The linked incident, or a member of its group that still needs acknowledging.
    pub(super) incident: Incident,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Act {
    Acknowledge,
    Silence,
}

pub(super) fn router() -> Router<Api> {
    let path = |act: &str| format!("/{act}/{{token}}");
    Router::new()
        .route(
            &path("acknowledge"),
            get(async |api, network, token| show(Act::Acknowledge, api, network, token).await)
                .post(async |api, network, token, form| {
                    act(Act::Acknowledge, api, network, token, form).await
                }),
        )
        .route(
            &path("silence"),
            get(async |api, network, token| show(Act::Silence, api, network, token).await).post(
                async |api, network, token, form| {
                    act(Act::Silence, api, network, token, form).await
                },
            ),
        )
}

async fn show(
    act: Act,
    State(api): State<Api>,
    network: ClientNetwork,
    Path(token): Path<String>,
) -> Result<Response, Problem> {
    let Some(linked) = find(&api, network, act, &token).await? else { return Ok(expired()) };
    let summary = &linked.incident.summary;
    if linked.incident.state == IncidentState::Resolved {
        return Ok(done("It is over", &html! { p { (summary) } }));
    }

    let body = match act {
        Act::Acknowledge if linked.incident.state == IncidentState::Acknowledged => {
            return Ok(done("Already acknowledged", &html! { p { (summary) } }));
        }
        Act::Acknowledge => html! {
            h1 { (summary) }
            p { "Acknowledging shows others that you work on it, and stops reminders and escalation. People are still notified if it gets worse or ends." }
            form method="post" {
                label {
                    "Your name"
                    input name="name" maxlength=(NAME_CHARS) autocomplete="name";
                }
                button { "Acknowledge" }
            }
        },
        Act::Silence if linked.incident.subject_kind != SubjectKind::Monitor => {
            return Ok(expired());
        }
        Act::Silence => html! {
            h1 { (summary) }
            p { "Nobody is notified of " b { (linked.incident.subject_name) } " for this time. Checks go on." }
            form method="post" {
                label {
                    "For"
                    select name="hours" {
                        @for hours in HOURS { option value=(hours) { (in_hours(hours)) } }
                    }
                }
                label {
                    "Your name"
                    input name="name" maxlength=(NAME_CHARS) autocomplete="name";
                }
                button { "Silence" }
            }
        },
    };
    Ok(page(StatusCode::OK, summary, &body))
}

async fn act(
    act: Act,
    State(api): State<Api>,
    network: ClientNetwork,
    Path(token): Path<String>,
    Form(chosen): Form<Chosen>,
) -> Result<Response, Problem> {
    let Some(linked) = find(&api, network, act, &token).await? else { return Ok(expired()) };
    if linked.incident.state == IncidentState::Resolved {
        return Ok(done("It is over", &html! { p { (linked.incident.summary) } }));
    }

    let body = html! { p { (linked.incident.summary) } };
    match act {
        Act::Acknowledge => {
            acknowledge(&api, linked, &chosen).await?;
            Ok(done("Acknowledged", &body))
        }
        Act::Silence => {
            let hours = HOURS.into_iter().find(|hours| hours.to_string() == chosen.hours);
            let hours = hours.unwrap_or(HOURS[0]);
            silence(&api, linked, &chosen, hours).await?;
            Ok(done(&format!("Silenced for {}", in_hours(hours)), &body))
        }
    }
}

fn in_hours(hours: u32) -> String {
    if hours == 1 { "1 hour".to_owned() } else { format!("{hours} hours") }
}

/// Resolves a link's token. Returns `None` if it is invalid or has expired.
async fn find(
    api: &Api,
    ClientNetwork(network): ClientNetwork,
    act: Act,
    token: &str,
) -> Result<Option<Linked>, Problem> {
    let Some(ticket) = ActionTicket::decrypt(&api.shared.keys, token) else { return Ok(None) };
    let organisation = ticket.organisation;
    let mut tx = api.shared.store.read().await?;
    if tx.now().await? >= ticket.expires_at {
        return Ok(None);
    }

    let named = ticket.incident;
    let mut incident = incidents::get(&mut tx, organisation, named).await?;
    if act == Act::Acknowledge
        && incident.as_ref().is_some_and(|it| it.state != IncidentState::Open)
    {
        incident = incidents::find_open_member(&mut tx, organisation, named).await?.or(incident);
    }

    let channel = channels::get(&mut tx, organisation, ticket.channel).await?;
    let role = Role::Editor;
    let caller = Caller {
        organisation,
        user: UserId::from_uuid(ticket.channel.as_uuid()),
        role,
        token_family: None,
        network,
    };
    Ok(incident.zip(channel).map(|(incident, channel)| Linked { caller, channel, named, incident }))
}

fn done(title: &str, body: &Markup) -> Response {
    page(StatusCode::OK, title, &html! { h1 { (title) } (body) })
}

fn expired() -> Response {
    let title = "This link no longer works";
    let body = html! {
        h1 { (title) }
        p { "It worked for three days after its notification. " a href={ (crate::base_path()) "/" } { "Sign in" } " to see how things stand." }
    };
    page(StatusCode::GONE, title, &body)
}
