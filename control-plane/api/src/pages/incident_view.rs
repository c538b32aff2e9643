//! Renders the pages of [`super::incident_link`].
//!
//! The visitor may have no account, so every page shows the alert's details and the next steps.

use super::incident_link::{MAX_NAME_CHARS, ResolvedLink, SILENCE_HOURS};
use super::render_page;
use crate::Api;
use axum::response::Response;
use http::StatusCode;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::incident::{Incident, IncidentState};
use hyperverge_control_core::notification::Message;
use hyperverge_control_core::notification::limits::MAX_NOTICE_MEMBERS;
use hyperverge_control_services::notify::ActionTicket;
use maud::{Html, html};

/// The form or result that a page shows above the incident's details.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum View {
    AcknowledgeForm,
    Acknowledged,
    AlreadyAcknowledged,
    SilenceForm,
    Silenced,
    SilenceLimitReached,
    Resolved,
}

impl View {
    pub(super) fn for_silence(link: &ResolvedLink) -> Self {
        if link.is_muted { Self::Silenced } else { Self::SilenceForm }
    }

    fn title(self) -> String {
        match self {
            Self::AcknowledgeForm => "Acknowledge incident".to_owned(),
            Self::Acknowledged => "Acknowledged".to_owned(),
            Self::AlreadyAcknowledged => "Already acknowledged".to_owned(),
            Self::SilenceForm => "Silence alerts".to_owned(),
            Self::Silenced => "Alerts are silenced".to_owned(),
            Self::SilenceLimitReached => "Could not create the silence".to_owned(),
            Self::Resolved => "Incident resolved".to_owned(),
        }
    }

    fn explanation(self) -> Option<&'static str> {
        Some(match self {
            Self::AcknowledgeForm => {
                "Acknowledging tells your team that you are working on this incident, and stops \
                 reminders and escalation."
            }
            Self::Acknowledged | Self::AlreadyAcknowledged => {
                "Reminders and escalation have stopped. You will be alerted again if the incident \
                 gets worse."
            }
            Self::SilenceForm | Self::Silenced => {
                "No alerts are sent until the silence expires. Checks continue to run."
            }
            Self::SilenceLimitReached => {
                "Your organisation has reached its limit of silences. Acknowledge the incident \
                 instead, or sign in and remove an existing silence."
            }
            Self::Resolved => return None,
        })
    }
}

pub(super) fn incident_page(link: &ResolvedLink, token: &str, view: View) -> Response {
    if let Some(outage) = &link.later_outage {
        return later_outage_page(outage);
    }
    let title = view.title();
    let message = &link.message;
    let other_monitors = link.open_incidents.len().saturating_sub(1);
    let body = html! {
        h1 { (title) }
        p class=(if view == View::Resolved { "summary" } else { "summary failing" }) {
            (message.lead)
            @match other_monitors {
                0 => {}
                1 => { ". 1 more monitor is affected." }
                count => { ". " (count) " more monitors are affected." }
            }
        }
        @for note in &message.notes { p { (note) } }
        @if let Some(explanation) = view.explanation() { p { (explanation) } }
        (action_form(link, view))
        (details(message))
        (describe_coverage(link))
        (next_steps(link, token, view))
    };
    let status =
        if view == View::SilenceLimitReached { StatusCode::CONFLICT } else { StatusCode::OK };
    render_page(status, &format!("{title}: {}", link.incident.subject_name), &body)
}

fn action_form(link: &ResolvedLink, view: View) -> Html {
    let button_label = match view {
        View::AcknowledgeForm => "Acknowledge",
        View::Silenced if !link.silenced_monitors.is_empty() => "Change duration",
        View::SilenceForm | View::Silenced => "Silence",
        _ => return html! {},
    };
    let is_silence = view != View::AcknowledgeForm;
    let silenced = Vec::from_iter(link.silenced_monitors.iter().map(String::as_str));
    html! {
        @if is_silence && !silenced.is_empty() {
            form method="post" {
                p { "The silence applies to " (silenced.join(", ")) "." }
                button name="end" value="true" { "End silence" }
            }
        }
        form method="post" {
            @if is_silence {
                label {
                    "Duration, starting now"
                    select name="hours" {
                        @for hours in SILENCE_HOURS { option value=(hours) { (format_hours(hours)) } }
                    }
                }
            }
            label {
                "Your name (optional)"
                input name="name" maxlength=(MAX_NAME_CHARS) autocomplete="name";
            }
            button { (button_label) }
        }
    }
}

fn details(message: &Message) -> Html {
    html! {
        dl {
            @for fact in message.unlinked_facts() {
                dt { (fact.label) }
                dd { @if fact.is_quotation() { code { (fact.text) } } @else { (fact.text) } }
            }
            @for (title, items) in message.lists() {
                dt { (title) }
                dd { @for item in items { div { (item) } } }
            }
        }
    }
}

/// Lists the monitors that the action covers if there are several, and counts the rest of their
/// group.
fn describe_coverage(link: &ResolvedLink) -> Html {
    let count = link.open_incidents.len();
    let listed = link.open_incidents.iter().take(MAX_NOTICE_MEMBERS);
    let names: Vec<&str> = listed.map(|incident| incident.subject_name.as_str()).collect();
    html! {
        @if count > 1 {
            p {
                "This alert covers " (count) " monitors: " (names.join(", "))
                @if count > names.len() { " and " (count - names.len()) " more" }
                "."
            }
        }
        @match link.other_count {
            0 => {}
            1 => { p { "Actions on this page don't apply to 1 other monitor with the same cause." } }
            others => { p { "Actions on this page don't apply to " (others) " other monitors with the same cause." } }
        }
    }
}

fn next_steps(link: &ResolvedLink, token: &str, view: View) -> Html {
    let action_url = |action: &str| format!("{}/{action}/{token}", crate::base_path());
    let needs_acknowledgement =
        link.incident.state == IncidentState::Open && view != View::Acknowledged;
    let can_silence = link.incident.monitor_id().is_some()
        && matches!(view, View::AcknowledgeForm | View::Acknowledged | View::AlreadyAcknowledged);
    html! {
        nav aria-label="Next steps" {
            @if let Some(url) = link.message.runbook_url() {
                a href=(url) rel="noreferrer" { "Open runbook" }
            }
            @if !matches!(view, View::AcknowledgeForm | View::Resolved) {
                a href=(action_url("acknowledge")) {
                    @if needs_acknowledgement { "Acknowledge" } @else { "Refresh status" }
                }
            }
            @if can_silence { a href=(action_url("silence")) { "Silence alerts" } }
            a href=(console_url(link.incident.id)) { "Sign in for the full timeline" }
        }
    }
}

/// Renders the page for a link whose incident is resolved, but whose monitor has failed again.
fn later_outage_page(outage: &Incident) -> Response {
    let title = format!("{} has failed again", outage.subject_name);
    let body = html! {
        h1 { (title) }
        p class="summary failing" { "The incident in this alert was resolved, but a new one is open." }
        p { "To acknowledge or silence the new incident, use the link in its own alert, or sign in." }
        nav aria-label="Next steps" {
            a href=(console_url(outage.id)) { "View the open incident" }
        }
    };
    render_page(StatusCode::OK, &title, &body)
}

/// Renders the page for a link that grants no access, so it reveals nothing about the incident.
pub(super) fn expired_page(api: &Api, token: &str) -> Response {
    let ticket = ActionTicket::decrypt(&api.shared.keys, token);
    let title = if ticket.is_some() { "This link has expired" } else { "This link is not valid" };
    let body = html! {
        h1 { (title) }
        @if ticket.is_some() {
            p { "Alert links expire after three days, or when their notification channel is deleted." }
        } @else {
            p { "Check that you copied the whole link from the alert." }
        }
        p { "If you don't have an account, use the link in a more recent alert or reminder, or ask a teammate to acknowledge the incident." }
        nav aria-label="Next steps" {
            @if let Some(ticket) = ticket {
                a href=(console_url(ticket.incident)) { "Sign in to view the incident" }
            } @else {
                a href={ (crate::base_path()) "/" } { "Sign in" }
            }
        }
    };
    render_page(StatusCode::GONE, title, &body)
}

fn console_url(incident: IncidentId) -> String {
    format!("{}/#incident-{incident}", crate::base_path())
}

fn format_hours(hours: u32) -> String {
    if hours == 1 { "1 hour".to_owned() } else { format!("{hours} hours") }
}
