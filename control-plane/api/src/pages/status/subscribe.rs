//! Pages for subscribing to a status page, confirming a subscription and unsubscribing.
//!
//! Email clients and security scanners open every link, so only POST requests have side effects.
//! Email clients also send the unsubscribe POST directly when their user asks them to (RFC 8058).

use super::super::render_page;
use super::gate::{self, Visitor};
use super::{not_found_page, rate_limit_message};
use crate::limits::{MAX_STATUS_SUBSCRIBERS, SUBSCRIPTION_LINK_TTL};
use crate::{Api, Problem};
use axum::extract::{Form, Path, State};
use axum::response::Response;
use axum::{Router, routing::get};
use http::StatusCode;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::status_page::SubscriberKind;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::auth::throttle::AttemptOrigin;
use hyperverge_control_services::notify::{
    PendingSubscription, SubscribeError, UnsubscribeTicket, send_confirmation_request,
};
use hyperverge_control_store::status_pages::{self, StoredPage};
use hyperverge_control_store::status_subscribers::{self, Subscriber};
use maud::{Html, html};
use serde::Deserialize;
use tracing::warn;

/// The submitted subscription form.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct SubscribeForm {
    address: String,
}

pub(super) fn router() -> Router<Api> {
    Router::new()
        .route("/status/{name}/subscribe", get(show_subscribe_form).post(subscribe))
        .route("/status/{name}/confirm/{token}", get(show_confirmation).post(confirm))
        .route("/status/{name}/unsubscribe/{token}", get(show_unsubscribe_form).post(unsubscribe))
}

/// Finds a published page by its current or former name, provided that the visitor's network may
/// access it.
async fn find_page(
    api: &Api,
    visitor: &Visitor,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage)>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let published_page = status_pages::find_published(&mut tx, name).await?;
    Ok(published_page.filter(|(_, stored_page)| stored_page.page.allows_visitor(visitor.address)))
}

/// Like `find_page`, but also enforces the page's password. The inner error is the response to
/// send.
async fn find_authorised_page(
    api: &Api,
    visitor: &Visitor,
    name: &str,
) -> Result<Result<(OrganisationId, StoredPage), Response>, Problem> {
    let Some((organisation, stored_page)) = find_page(api, visitor, name).await? else {
        return Ok(Err(not_found_page()));
    };
    let authorisation = visitor.authorise(api, stored_page.id, &stored_page.page).await;
    Ok(authorisation
        .map(|()| (organisation, stored_page))
        .map_err(|rejection| gate::password_form(rejection, &format!("../{name}"))))
}

fn link_ttl() -> TimeDelta {
    TimeDelta::from_std(SUBSCRIPTION_LINK_TTL)
}

/// Renders a message with a link to the status page, whose relative URL is `page_path`.
fn message_page(status: StatusCode, title: &str, text: &str, page_path: &str) -> Response {
    render_page(status, title, &html! { h1 { (title) } p { (text) } (render_back_link(page_path)) })
}

fn render_back_link(page_path: &str) -> Html {
    html! { a href=(page_path) { "Back to the status page" } }
}

/// Returns the page's URL relative to its confirmation and unsubscribe links.
fn page_path_from_link(name: &str) -> String {
    format!("../../{name}")
}

fn expired_page(name: &str) -> Response {
    let text = "Use the link in your most recent email, or subscribe again from the status page.";
    message_page(
        StatusCode::GONE,
        "This link is invalid or has expired",
        text,
        &page_path_from_link(name),
    )
}

fn render_subscribe_form(stored_page: &StoredPage, address: &str, problem: Option<&str>) -> Html {
    let title = &stored_page.page.title;
    html! {
        h1 { "Subscribe to updates from " (title) }
        @if let Some(problem) = problem { p role="alert" { b { (problem) } } }
        form method="post" {
            label {
                "Email address or webhook URL"
                input name="address" value=(address) autocomplete="email" required;
                small { "Webhooks receive each update as JSON." }
            }
            button { "Subscribe" }
        }
        p { small { "Get notified about incidents and scheduled maintenance. Unsubscribe at any time." } }
        (render_back_link(&format!("../{}", stored_page.page.name)))
    }
}

async fn show_subscribe_form(
    State(api): State<Api>,
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, Problem> {
    let render = |stored_page| {
        render_page(
            StatusCode::OK,
            "Subscribe to updates",
            &render_subscribe_form(&stored_page, "", None),
        )
    };
    Ok(find_authorised_page(&api, &visitor, &name)
        .await?
        .map_or_else(|response| response, |(_, page)| render(page)))
}

async fn subscribe(
    State(api): State<Api>,
    visitor: Visitor,
    Path(name): Path<String>,
    Form(form): Form<SubscribeForm>,
) -> Result<Response, Problem> {
    let (organisation, stored_page) = match find_authorised_page(&api, &visitor, &name).await? {
        Ok(found) => found,
        Err(response) => return Ok(response),
    };

    let error_page = |status, message: &str| {
        render_page(
            status,
            "Subscribe to updates",
            &render_subscribe_form(&stored_page, &form.address, Some(message)),
        )
    };
    let Some((kind, address)) = SubscriberKind::parse_address(&form.address) else {
        let message = "Enter a valid email address or webhook URL.";
        return Ok(error_page(StatusCode::UNPROCESSABLE_ENTITY, message));
    };

    // Throttle by address, so that the form cannot be used to flood someone else's inbox.
    let origin = AttemptOrigin {
        account: address.clone(),
        network: visitor.network,
        is_known_network: false,
    };
    if let Err(wait) = api.email_throttle.try_attempt(&origin, clock::monotonic()) {
        let message = rate_limit_message(wait);
        return Ok(error_page(StatusCode::TOO_MANY_REQUESTS, &message));
    }

    let expires_at = clock::wall() + link_ttl();
    let subscription = PendingSubscription { page: stored_page.id, address, expires_at };
    if let Err(error) =
        send_confirmation_request(&api.shared, organisation, &stored_page.page, kind, &subscription)
            .await
    {
        warn!(page = name, why = error.to_string(), "failed to send a subscription confirmation");
        let message = if kind == SubscriberKind::Webhook
            || matches!(error, SubscribeError::Rejected(_))
        {
            "We couldn't send the confirmation. Check the address, or try again later."
        } else {
            "This status page can't send email at the moment. Try again later, or use its Atom feed."
        };
        return Ok(error_page(StatusCode::BAD_GATEWAY, message));
    }

    let (title, text) = match kind {
        SubscriberKind::Email => {
            ("Check your inbox", "We've emailed you a link to confirm your subscription.")
        }
        SubscriberKind::Webhook => (
            "Confirm your webhook",
            "We've sent a request to your webhook. Open the confirm_url in its body to subscribe.",
        ),
    };
    Ok(message_page(StatusCode::OK, title, text, &format!("../{name}")))
}

/// Resolves a confirmation link, if it is for this page and still valid. Unsubscribing or
/// changing the page's password invalidates earlier links.
async fn resolve_confirmation_link(
    api: &Api,
    visitor: &Visitor,
    (name, token): &(String, String),
) -> Result<Option<(OrganisationId, StoredPage, PendingSubscription)>, Problem> {
    let Some(subscription) = PendingSubscription::decrypt(&api.shared.keys, token) else {
        return Ok(None);
    };
    let Some((organisation, stored_page)) = find_page(api, visitor, name).await? else {
        return Ok(None);
    };
    let PendingSubscription { page, address, expires_at } = &subscription;
    let mut tx = api.shared.store.read().await?;
    let keys = &api.shared.keys;
    let removed_at =
        status_subscribers::find_removal(&mut tx, keys, organisation, *page, address).await?;
    let password_set_at = stored_page.page.password.as_ref().map(|password| password.set_at);
    let is_valid = stored_page.id == *page
        && clock::wall() < *expires_at
        && password_set_at.max(removed_at) <= Some(*expires_at - link_ttl());
    Ok(is_valid.then_some((organisation, stored_page, subscription)))
}

async fn show_confirmation(
    State(api): State<Api>,
    visitor: Visitor,
    Path(link): Path<(String, String)>,
) -> Result<Response, Problem> {
    let Some((_, stored_page, subscription)) =
        resolve_confirmation_link(&api, &visitor, &link).await?
    else {
        return Ok(expired_page(&link.0));
    };
    let body = html! {
        h1 { "Subscribe to updates from " (stored_page.page.title) }
        p { "Updates will be sent to " b { (subscription.address) } }
        form method="post" { button { "Confirm subscription" } }
    };
    Ok(render_page(StatusCode::OK, "Subscribe to updates", &body))
}

async fn confirm(
    State(api): State<Api>,
    visitor: Visitor,
    Path(link): Path<(String, String)>,
) -> Result<Response, Problem> {
    let resolved_link = resolve_confirmation_link(&api, &visitor, &link).await?;
    let confirmation = resolved_link.and_then(|(organisation, stored_page, subscription)| {
        SubscriberKind::parse_address(&subscription.address)
            .map(|recipient| (organisation, stored_page, recipient))
    });
    let Some((organisation_id, stored_page, (kind, address))) = confirmation else {
        return Ok(expired_page(&link.0));
    };

    let page_path = page_path_from_link(&stored_page.page.name);
    let mut tx = api.shared.store.begin().await?;
    let counts = status_subscribers::count(&mut tx, organisation_id, vec![stored_page.id]).await?;
    if counts.values().any(|counts| counts.total >= MAX_STATUS_SUBSCRIBERS) {
        let text = "This status page has reached its subscriber limit. Use its Atom feed instead.";
        return Ok(message_page(StatusCode::CONFLICT, "Unable to subscribe", text, &page_path));
    }

    let created_at = tx.now().await?;
    let id = clock::new_id();
    let page_id = stored_page.id;
    let subscriber = Subscriber { organisation_id, id, page_id, kind, address, created_at };
    status_subscribers::add(&mut tx, &api.shared.keys, &subscriber).await?;
    tx.commit().await?;
    let title = &stored_page.page.title;
    let text = format!("You will receive incident and maintenance updates from {title}.");
    Ok(message_page(StatusCode::OK, "You are subscribed", &text, &page_path))
}

async fn show_unsubscribe_form(
    State(api): State<Api>,
    Path((name, token)): Path<(String, String)>,
) -> Response {
    if UnsubscribeTicket::decrypt(&api.shared.keys, &token).is_none() {
        return expired_page(&name);
    }
    let title = "Unsubscribe from status updates?";
    let body = html! { h1 { (title) } form method="post" { button { "Unsubscribe" } } };
    render_page(StatusCode::OK, title, &body)
}

async fn unsubscribe(
    State(api): State<Api>,
    Path((name, token)): Path<(String, String)>,
) -> Result<Response, Problem> {
    let Some(ticket) = UnsubscribeTicket::decrypt(&api.shared.keys, &token) else {
        return Ok(expired_page(&name));
    };
    let mut tx = api.shared.store.begin().await?;
    let page = status_subscribers::remove(&mut tx, ticket.organisation, ticket.subscriber).await?;
    tx.commit().await?;
    let (title, text) = match page {
        Some(_) => {
            ("You are unsubscribed", "You will no longer receive updates from this status page.")
        }
        None => (
            "This subscription has already ended",
            "If you subscribed again later, use the link in a more recent update.",
        ),
    };
    Ok(message_page(StatusCode::OK, title, text, &page_path_from_link(&name)))
}
