//! Pages for subscribing to a status page, confirming a subscription and unsubscribing.
//!
//! Email clients and security scanners open every link, so only POST requests have side effects.
//! Email clients also send the unsubscribe POST directly when their user asks them to (RFC 8058).

use super::super::render_page;
use super::gate::{self, Visitor};
use super::not_found_page;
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
    PendingSubscription, UnsubscribeTicket, send_confirmation_request,
};
use hyperverge_control_store::status_pages::{self, StoredPage};
use hyperverge_control_store::status_subscribers::{self, Subscriber};
use hyperverge_logging::warn;
use maud::{Markup, html};
use serde::Deserialize;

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
) -> Result<Result<StoredPage, Response>, Problem> {
    let Some((_, stored_page)) = find_page(api, visitor, name).await? else {
        return Ok(Err(not_found_page()));
    };
    let authorisation = visitor.authorise(api, stored_page.id, &stored_page.page).await;
    Ok(authorisation
        .map(|()| stored_page)
        .map_err(|rejection| gate::password_form(rejection, &format!("../{name}"))))
}

fn link_ttl() -> TimeDelta {
    TimeDelta::from_std(SUBSCRIPTION_LINK_TTL)
}

fn message_page(title: &str, text: &str) -> Response {
    render_page(StatusCode::OK, title, &html! { h1 { (title) } p { (text) } })
}

fn expired_page() -> Response {
    let title = "This link no longer works";
    render_page(StatusCode::GONE, title, &html! { h1 { (title) } })
}

fn render_subscribe_form(stored_page: &StoredPage, address: &str, problem: Option<&str>) -> Markup {
    let title = &stored_page.page.title;
    html! {
        h1 { "Get updates from " (title) }
        @if let Some(problem) = problem { p role="alert" { b { (problem) } } }
        form method="post" {
            label {
                "Your e-mail address"
                input name="address" value=(address) autocomplete="email" required;
                small { "Or the URL of a webhook, which gets the same as JSON." }
            }
            button { "Subscribe" }
        }
        p { small { "You hear of incidents and planned work, and can stop it with one click." } }
    }
}

async fn show_subscribe_form(
    State(api): State<Api>,
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, Problem> {
    let render = |stored_page| {
        render_page(StatusCode::OK, "Get updates", &render_subscribe_form(&stored_page, "", None))
    };
    Ok(find_authorised_page(&api, &visitor, &name).await?.map_or_else(|response| response, render))
}

async fn subscribe(
    State(api): State<Api>,
    visitor: Visitor,
    Path(name): Path<String>,
    Form(form): Form<SubscribeForm>,
) -> Result<Response, Problem> {
    let stored_page = match find_authorised_page(&api, &visitor, &name).await? {
        Ok(stored_page) => stored_page,
        Err(response) => return Ok(response),
    };

    let error_page = |status, message: &str| {
        render_page(
            status,
            "Get updates",
            &render_subscribe_form(&stored_page, &form.address, Some(message)),
        )
    };
    let Some((kind, address)) = SubscriberKind::parse_address(&form.address) else {
        let message = "This is neither an e-mail address nor a URL.";
        return Ok(error_page(StatusCode::UNPROCESSABLE_ENTITY, message));
    };

    // Throttle by address, so that the form cannot be used to flood someone else's inbox.
    let origin = AttemptOrigin {
        account: address.clone(),
        network: visitor.network,
        is_known_network: false,
    };
    if let Err(wait) = api.email_throttle.try_attempt(&origin, clock::monotonic()) {
        let message = format!("Too many requests. Try again in {} s.", wait.as_secs() + 1);
        return Ok(error_page(StatusCode::TOO_MANY_REQUESTS, &message));
    }

    let expires_at = clock::wall() + link_ttl();
    let subscription = PendingSubscription { page: stored_page.id, address, expires_at };
    if let Err(error) =
        send_confirmation_request(&api.shared, &stored_page.page, kind, &subscription).await
    {
        warn!(page = name, why = error.to_string(), "a visitor's address was not reached");
        let message = "We could not reach this address. Try again later.";
        return Ok(error_page(StatusCode::BAD_GATEWAY, message));
    }

    Ok(match kind {
        SubscriberKind::Email => {
            message_page("Check your mail", "Open the link in it, and you are subscribed.")
        }
        SubscriberKind::Webhook => message_page(
            "Look at what your webhook got",
            "Open its confirm_url, and the webhook is subscribed.",
        ),
    })
}

/// Resolves a confirmation link, if it is for this page and still valid. Changing the page's
/// password invalidates earlier links.
async fn resolve_confirmation_link(
    api: &Api,
    visitor: &Visitor,
    (name, token): &(String, String),
) -> Result<Option<(OrganisationId, StoredPage, PendingSubscription)>, Problem> {
    let Some(subscription) = PendingSubscription::decrypt(&api.shared.keys, token) else {
        return Ok(None);
    };
    let published_page = find_page(api, visitor, name).await?;
    let matching_page = published_page.filter(|(_, stored_page)| {
        let password_set_at = stored_page.page.password.as_ref().map(|password| password.set_at);
        stored_page.id == subscription.page
            && clock::wall() < subscription.expires_at
            && password_set_at <= Some(subscription.expires_at - link_ttl())
    });
    Ok(matching_page.map(|(organisation, page)| (organisation, page, subscription)))
}

async fn show_confirmation(
    State(api): State<Api>,
    visitor: Visitor,
    Path(link): Path<(String, String)>,
) -> Result<Response, Problem> {
    let Some((_, stored_page, subscription)) =
        resolve_confirmation_link(&api, &visitor, &link).await?
    else {
        return Ok(expired_page());
    };
    let body = html! {
        h1 { "Get updates from " (stored_page.page.title) }
        p { "To " b { (subscription.address) } }
        form method="post" { button { "Confirm" } }
    };
    Ok(render_page(StatusCode::OK, "Get updates", &body))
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
        return Ok(expired_page());
    };

    let mut tx = api.shared.store.begin().await?;
    if status_subscribers::count(&mut tx, organisation_id, stored_page.id).await?
        >= MAX_STATUS_SUBSCRIBERS
    {
        let title = "This page has too many subscribers";
        return Ok(render_page(StatusCode::CONFLICT, title, &html! { h1 { (title) } }));
    }

    let created_at = tx.now().await?;
    let id = clock::new_id();
    let page_id = stored_page.id;
    let subscriber = Subscriber { organisation_id, id, page_id, kind, address, created_at };
    status_subscribers::add(&mut tx, &api.shared.keys, &subscriber).await?;
    tx.commit().await?;
    Ok(message_page(
        "You are subscribed",
        &format!("You hear of what {} writes.", stored_page.page.title),
    ))
}

async fn show_unsubscribe_form(
    State(api): State<Api>,
    Path((_, token)): Path<(String, String)>,
) -> Response {
    if UnsubscribeTicket::decrypt(&api.shared.keys, &token).is_none() {
        return expired_page();
    }
    let title = "Stop these messages?";
    let body = html! { h1 { (title) } form method="post" { button { "Unsubscribe" } } };
    render_page(StatusCode::OK, title, &body)
}

async fn unsubscribe(
    State(api): State<Api>,
    Path((_, token)): Path<(String, String)>,
) -> Result<Response, Problem> {
    let Some(ticket) = UnsubscribeTicket::decrypt(&api.shared.keys, &token) else {
        return Ok(expired_page());
    };
    let mut tx = api.shared.store.begin().await?;
    // Unsubscribing is idempotent.
    status_subscribers::remove(&mut tx, ticket.organisation, ticket.subscriber).await?;
    tx.commit().await?;
    Ok(message_page("You are unsubscribed", "No more messages follow."))
}
