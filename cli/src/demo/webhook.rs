//! A webhook receiver for the demo. Signatures aren't verified, because the demo is the only
//! sender.

use super::inbox::{DemoChannel, Inbox, ReceivedNotification};
use anyhow::{Context, Result};
use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use serde::Deserialize;
use std::net::Ipv4Addr;
use tokio::net::TcpListener;

/// The webhook fields that the demo displays.
#[derive(Deserialize)]
struct Webhook {
    #[serde(rename = "type")]
    kind: String,
    data: WebhookData,
}

#[derive(Deserialize)]
struct WebhookData {
    /// The notification's headline, which is absent from test messages.
    #[serde(default)]
    headline: String,
    #[serde(default)]
    summary: String,
}

/// Starts the receiver on an ephemeral port of 127.0.0.1, and returns its URL. It serves `/on-call`,
/// `/pager` and `/chat` until the process exits.
pub(super) async fn start(inbox: Inbox) -> Result<String> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
        .await
        .context("could not start the webhook receiver")?;
    let url = format!("http://{}", listener.local_addr()?);
    let router = Router::new()
        .route("/on-call", post(receive).with_state((inbox.clone(), DemoChannel::Webhook)))
        .route("/pager", post(receive).with_state((inbox.clone(), DemoChannel::Pager)))
        .route("/chat", post(receive).with_state((inbox, DemoChannel::Chat)));
    tokio::spawn(async move {
        axum::serve(listener, router).await.ok();
    });
    Ok(url)
}

async fn receive(State((inbox, channel)): State<(Inbox, DemoChannel)>, body: Bytes) -> StatusCode {
    let Ok(Webhook { kind, data: WebhookData { headline, summary } }) =
        serde_json::from_slice(&body)
    else {
        return StatusCode::BAD_REQUEST;
    };
    let kind = kind.strip_prefix("incident.").unwrap_or(&kind).to_owned();
    // The headline of a fallback alert doesn't say why monitors are failing.
    let headline =
        if channel == DemoChannel::Pager { format!("{headline}. {summary}") } else { headline };
    inbox.record(ReceivedNotification { channel, kind, headline });
    StatusCode::NO_CONTENT
}
