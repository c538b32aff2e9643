//! Pages for subscribing to a status page, confirming a subscription and unsubscribing.
//!
//! Email clients and security scanners open every link, so only POST requests have side effects.
//! Email clients also send the unsubscribe POST directly when their user asks them to (RFC 8058).

use super::super::page;
use super::gate::{self, Visitor};
use super::nowhere;
use crate::limits::{STATUS_CONFIRM, STATUS_SUBSCRIBERS};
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
use hyperverge_control_services::notify::{UnsubscribeTicket, PendingSubscription, send_confirmation_request};
use hyperverge_control_store::status_pages::{self, StoredPage};
use hyperverge_control_store::status_subscribers::{self, Subscriber};
use hyperverge_logging::warn;
use maud::{Markup, html};
use serde::Deserialize;

/// The submitted subscription form.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Typed {
    address: String,
}

pub(super) fn router() -> Router<Api> {
    Router::new()
        .route("/status/{name}/subscribe", get(form).post(subscribe))
        .route("/status/{name}/confirm/{token}", get(question).post(confirm))
        .route("/status/{name}/unsubscribe/{token}", get(leaving).post(leave))
}

/// Finds a published page by its current or former name, provided that the visitor's network may
/// access it.
async fn find(
    api: &Api,
    visitor: &Visitor,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage)>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let found = status_pages::find_published(&mut tx, name).await?;
    Ok(found.filter(|(_, stored)| stored.page.allows_visitor(visitor.address)))
}

/// Like `find_page`, but also enforces the page's password. The inner error is the response to
/// send.
async fn admitted(
    api: &Api,
    visitor: &Visitor,
    name: &str,
) -> Result<Result<StoredPage, Response>, Problem> {
    let Some((_, stored)) = find(api, visitor, name).await? else { return Ok(Err(nowhere())) };
    let admission = visitor.admit(api, stored.id, &stored.page).await;
    Ok(admission.map(|()| stored).map_err(|refusal| gate::form(refusal, &format!("../{name}"))))
}

fn link_life_ms() -> TimeDelta {
    TimeDelta::from_std(STATUS_CONFIRM)
}

fn said(title: &str, text: &str) -> Response {
    page(StatusCode::OK, title, &html! { h1 { (title) } p { (text) } })
}

fn expired() -> Response {
    let title = "This link no longer works";
    page(StatusCode::GONE, title, &html! { h1 { (title) } })
}

fn asking(stored: &StoredPage, typed: &str, problem: Option<&str>) -> Markup {
    let title = &stored.page.title;
    html! {
        h1 { "Get updates from " (title) }
        @if let Some(problem) = problem { p role="alert" { b { (problem) } } }
        form method="post" {
            label {
                "Your e-mail address"
                input name="address" value=(typed) autocomplete="email" required;
                small { "Or the URL of a webhook, which gets the same as JSON." }
            }
            button { "Subscribe" }
        }
        p { small { "You hear of incidents and planned work, and can stop it with one click." } }
    }
}

async fn form(
    State(api): State<Api>,
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, Problem> {
    let form = |stored| page(StatusCode::OK, "Get updates", &asking(&stored, "", None));
    Ok(admitted(&api, &visitor, &name).await?.map_or_else(|refusal| refusal, form))
}

async fn subscribe(
    State(api): State<Api>,
    visitor: Visitor,
    Path(name): Path<String>,
    Form(typed): Form<Typed>,
) -> Result<Response, Problem> {
    let stored = match admitted(&api, &visitor, &name).await? {
        Ok(stored) => stored,
        Err(refusal) => return Ok(refusal),
    };

    let refused = |status, why: &str| {
        page(status, "Get updates", &asking(&stored, &typed.address, Some(why)))
    };
    let Some((kind, address)) = SubscriberKind::parse_address(&typed.address) else {
        let why = "This is neither an e-mail address nor a URL.";
        return Ok(refused(StatusCode::UNPROCESSABLE_ENTITY, why));
    };

    // Throttle by address, so that the form cannot be used to flood someone else's inbox.
    let origin = AttemptOrigin { account: address.clone(), network: visitor.network, is_known: false };
    if let Err(wait) = api.mails.try_attempt(&origin, clock::monotonic()) {
        let why = format!("Too many requests. Try again in {} s.", wait.as_secs() + 1);
        return Ok(refused(StatusCode::TOO_MANY_REQUESTS, &why));
    }

    let until = clock::wall() + link_life_ms();
    let asked = PendingSubscription { page: stored.id, address, expires_at: until };
    if let Err(why) = send_confirmation_request(&api.shared, &stored.page, kind, &asked).await {
        warn!(page = name, why = why.to_string(), "a visitor's address was not reached");
        let why = "We could not reach this address. Try again later.";
        return Ok(refused(StatusCode::BAD_GATEWAY, why));
    }

    Ok(match kind {
        SubscriberKind::Email => {
            said("Check your mail", "Open the link in it, and you are subscribed.")
        }
        SubscriberKind::Webhook => said(
            "Look at what your webhook got",
            "Open its confirm_url, and the webhook is subscribed.",
        ),
    })
}

/// Resolves a confirmation link, if it is for this page and still valid. Changing the page's
/// password invalidates earlier links.
async fn asked(
    api: &Api,
    visitor: &Visitor,
    (name, token): &(String, String),
) -> Result<Option<(OrganisationId, StoredPage, PendingSubscription)>, Problem> {
    let Some(asked) = PendingSubscription::decrypt(&api.shared.keys, token) else { return Ok(None) };
    let found = find(api, visitor, name).await?;
    let found = found.filter(|(_, stored)| {
        let set_at = stored.page.password.as_ref().map(|password| password.set_at);
        stored.id == asked.page
            && clock::wall() < asked.expires_at
            && set_at <= Some(asked.expires_at - link_life_ms())
    });
    Ok(found.map(|(organisation, page)| (organisation, page, asked)))
}

async fn question(
    State(api): State<Api>,
    visitor: Visitor,
    Path(link): Path<(String, String)>,
) -> Result<Response, Problem> {
    let Some((_, stored, asked)) = asked(&api, &visitor, &link).await? else {
        return Ok(expired());
    };
    let body = html! {
        h1 { "Get updates from " (stored.page.title) }
        p { "To " b { (asked.address) } }
        form method="post" { button { "Confirm" } }
    };
    Ok(page(StatusCode::OK, "Get updates", &body))
}

async fn confirm(
    State(api): State<Api>,
    visitor: Visitor,
    Path(link): Path<(String, String)>,
) -> Result<Response, Problem> {
    let found = asked(&api, &visitor, &link).await?;
    let read = found.and_then(|(organisation, stored, asked)| {
        SubscriberKind::parse_address(&asked.address).map(|read| (organisation, stored, read))
    });
    let Some((organisation_id, stored, (kind, address))) = read else { return Ok(expired()) };

    let mut tx = api.shared.store.begin().await?;
    if status_subscribers::count(&mut tx, organisation_id, stored.id).await? >= STATUS_SUBSCRIBERS {
        let title = "This page has too many subscribers";
        return Ok(page(StatusCode::CONFLICT, title, &html! { h1 { (title) } }));
    }

    let created_at = tx.now().await?;
    let (id, page_id) = (clock::new_id(), stored.id);
    let new = Subscriber { organisation_id, id, page_id, kind, address, created_at };
    status_subscribers::add(&mut tx, &api.shared.keys, &new).await?;
    tx.commit().await?;
    Ok(said("You are subscribed", &format!("You hear of what {} writes.", stored.page.title)))
}

async fn leaving(State(api): State<Api>, Path((_, token)): Path<(String, String)>) -> Response {
    if UnsubscribeTicket::decrypt(&api.shared.keys, &token).is_none() {
        return expired();
    }
    let title = "Stop these messages?";
    let body = html! { h1 { (title) } form method="post" { button { "Unsubscribe" } } };
    page(StatusCode::OK, title, &body)
}

async fn leave(
    State(api): State<Api>,
    Path((_, token)): Path<(String, String)>,
) -> Result<Response, Problem> {
    let Some(leaving) = UnsubscribeTicket::decrypt(&api.shared.keys, &token) else { return Ok(expired()) };
    let mut tx = api.shared.store.begin().await?;
    // Unsubscribing is idempotent.
    status_subscribers::remove(&mut tx, leaving.organisation, leaving.subscriber).await?;
    tx.commit().await?;
    Ok(said("You are unsubscribed", "No more messages follow."))
}
