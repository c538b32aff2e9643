//! Sends messages over HTTP, signing them if the channel has a signing secret.
//!
//! Redirects are treated as failures, because the user didn't configure their target. Response
//! bodies are size-limited, and are only included in errors if they came from a public address, so
//! that a channel can't be used to read from the operator's internal network.

use super::config::OpenChannel;
use super::connect::{Connection, Connector};
use super::idle::{Idle, Link};
use super::sender::Progress;
use crate::limits::{CHANNEL_TEST, DELIVERY_ERROR_CHARS, FETCHED_BYTES, RECEIVER_ANSWER_BYTES};
use crate::shared::Shared;
use bytes::Bytes;
use futures_util::FutureExt;
use http::StatusCode;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Secret;
use hyperverge_control_core::ids::DeliveryId;
use hyperverge_control_core::notification::{
    AttemptResult, ChannelConfig, HttpResponse, HttpRequest, OutgoingMessage, redact_response,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_logging::debug;
use hyperverge_protocol::egress::parse_url;
use std::time::Duration;
use tokio_util::task::AbortOnDropHandle;
use url::Url;

/// Timeout for reading a response body.
const ANSWER_WAIT: Duration = Duration::from_secs(2);
/// How long to poll for a delivery receipt after a provider has queued a message. If no receipt
/// arrives, the message is considered accepted.
const RECEIPT: Duration = Duration::from_secs(10);
const RECEIPT_POLL: Duration = Duration::from_secs(1);
const AGENT: &str = concat!("hyperverge/", env!("CARGO_PKG_VERSION"));

/// Sends a delivery's request, and stores the provider's message reference in `progress` for use in
/// later requests.
pub(super) async fn post(
    connector: &Connector,
    channel: &OpenChannel,
    outgoing: &OutgoingMessage,
    request: HttpRequest,
    progress: &Progress,
) -> AttemptResult {
    let answer = match exchange(connector, channel, outgoing.id, request, progress).await {
        Ok(answer) => answer,
        Err(result) => return result,
    };
    let said = answer.body.clone();
    let result = channel.config.classify_response(answer);
    if result != AttemptResult::Accepted {
        return result;
    }

    progress.keep(channel.config.extract_reference(outgoing, &said));
    let Some(request) = channel.config.receipt_request(&said) else { return result };
    let receipt = Box::pin(receipt(connector, channel, outgoing.id, request));
    tokio::time::timeout(RECEIPT, receipt).await.unwrap_or(result)
}

/// Polls the provider until it reports the message's final delivery status.
async fn receipt(
    connector: &Connector,
    channel: &OpenChannel,
    id: DeliveryId,
    request: HttpRequest,
) -> AttemptResult {
    loop {
        let answer = exchange(connector, channel, id, request.clone(), &Progress::default()).await;
        if let Some(result) = answer.ok().and_then(|answer| channel.config.classify_receipt(&answer)) {
            return result;
        }
        tokio::time::sleep(RECEIPT_POLL).await;
    }
}

/// Sends a request that isn't an outbox delivery, so it needs no receipt or message reference.
pub(super) async fn send(
    connector: &Connector,
    channel: &OpenChannel,
    id: DeliveryId,
    request: HttpRequest,
    progress: &Progress,
) -> AttemptResult {
    match exchange(connector, channel, id, request, progress).await {
        Ok(answer) => channel.config.classify_response(answer),
        Err(result) => result,
    }
}

async fn exchange(
    connector: &Connector,
    channel: &OpenChannel,
    id: DeliveryId,
    request: HttpRequest,
    progress: &Progress,
) -> Result<HttpResponse, AttemptResult> {
    let url =
        parse_url(&request.url).map_err(|rule| failed(format!("the channel's url {rule}")))?;
    let request = build(&url, channel, id, request)
        .map_err(|error| failed(format!("no request: {error}")))?;

    let (origin, idle) = (url.origin().ascii_serialization(), connector.idle());
    let mut may_have_arrived = false;
    if let Some(mut link) = idle.take(&origin) {
        progress.sent();
        match link.send(&url, request.clone()).await {
            Ok(response) => return Ok(finish(response, channel, link, (idle, origin)).await),
            // The receiver may have just closed the pooled connection, so resend the message with
            // the same ID on a new connection.
            Err(error) => may_have_arrived = !error.is_canceled(),
        }
    }

    let mut link =
        connect(connector, &url, Some(progress)).await.map_err(|why| match may_have_arrived {
            true => AttemptResult::Unknown { error: why },
            false => failed(why),
        })?;
    progress.sent();
    let response = link.send(&url, request).await;
    let response =
        response.map_err(|error| AttemptResult::Unknown { error: format!("no answer: {error}") })?;
    Ok(finish(response, channel, link, (idle, origin)).await)
}

/// Reads the response, and returns the connection to the pool if the body was fully read.
async fn finish(
    response: http::Response<Incoming>,
    channel: &OpenChannel,
    link: Link,
    (idle, origin): (&Idle, String),
) -> HttpResponse {
    let (answer, is_over) = read(response, &channel.config, link.may_quote).await;
    if is_over {
        idle.keep(origin, link);
    }
    answer
}

/// Sends a `GET` request to `url` and returns the response status.
pub(super) async fn get(connector: &Connector, url: &str) -> Result<StatusCode, String> {
    let url = parse_url(url).map_err(|rule| format!("the URL {rule}"))?;
    let request = http::Request::get(path(&url))
        .header(http::header::HOST, host(&url))
        .header(http::header::USER_AGENT, AGENT)
        .body(Full::default());
    let request = request.map_err(|error| format!("no request: {error}"))?;
    let mut link = connect(connector, &url, None).await?;
    let response = link.send(&url, request).await;
    response.map(|response| response.status()).map_err(|error| format!("no answer: {error}"))
}

/// An error from a request to an operator-configured server.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct FetchError(String);

/// Sends an arbitrary request to an operator-configured server.
pub async fn fetch(
    shared: &Shared,
    request: http::Request<Vec<u8>>,
) -> Result<http::Response<Vec<u8>>, FetchError> {
    let connector = Connector::new(Vec::new(), &shared.settings().egress, shared.roots());
    let connector = connector.map_err(|error| FetchError(error.to_string()))?;
    fetch_with(&connector.for_operators_server(), request).await
}

/// Like [`fetch`], but uses the given connector.
pub async fn fetch_with(
    connector: &Connector,
    request: http::Request<Vec<u8>>,
) -> Result<http::Response<Vec<u8>>, FetchError> {
    let url = parse_url(&request.uri().to_string())
        .map_err(|rule| FetchError(format!("its URL {rule}")))?;
    let (mut parts, body) = request.into_parts();
    parts.uri = path(&url).parse().map_err(|_| FetchError("its URL has no path".to_owned()))?;
    let host = host(&url).parse().map_err(|_| FetchError("its URL has no host".to_owned()))?;
    parts.headers.insert(http::header::HOST, host);
    // Firewalls reject requests that have no `User-Agent`.
    parts.headers.entry(http::header::USER_AGENT).or_insert(http::HeaderValue::from_static(AGENT));

    let asking = async {
        let mut link = connect(connector, &url, None).await.map_err(FetchError)?;
        let request = http::Request::from_parts(parts, Full::new(Bytes::from(body)));
        let unanswered = |error: hyper::Error| FetchError(format!("no answer: {error}"));
        let (parts, body) = link.send(&url, request).await.map_err(unanswered)?.into_parts();
        let body = Limited::new(body, FETCHED_BYTES).collect().await;
        let body = body.map_err(|error| FetchError(format!("no whole answer: {error}")))?;
        Ok(http::Response::from_parts(parts, body.to_bytes().to_vec()))
    };
    let late = |_| FetchError("no answer in time".to_owned());
    tokio::time::timeout(CHANNEL_TEST, asking).await.map_err(late)?
}

async fn connect(
    connector: &Connector,
    url: &Url,
    progress: Option<&Progress>,
) -> Result<Link, String> {
    // Box the future, because the TLS handshake state is large and most messages reuse a
    // connection.
    let Connection { stream, may_quote, proxy_login } =
        Box::pin(connector.to_url(url)).await.map_err(|error| {
            if let Some(progress) = progress {
                progress.record_connect_error(&error);
            }
            error.to_string()
        })?;
    let handshake = http1::Builder::new()
        .max_buf_size(RECEIVER_ANSWER_BYTES)
        .handshake(TokioIo::new(stream))
        .await;
    let (sender, connection) = handshake.map_err(|error| format!("no HTTP: {error}"))?;

    let driver = AbortOnDropHandle::new(tokio::spawn(async move {
        if let Err(error) = connection.await {
            debug!(%error, "a receiver's connection ended with an error");
        }
    }));
    Ok(Link { sender, _driver: driver, may_quote, proxy_login: proxy_login.map(Secret::new) })
}

fn failed(why: String) -> AttemptResult {
    AttemptResult::Failed { error: why, retry_after: None }
}

fn build(
    url: &Url,
    channel: &OpenChannel,
    id: DeliveryId,
    HttpRequest { method, content_type, body, headers, .. }: HttpRequest,
) -> Result<http::Request<Full<Bytes>>, http::Error> {
    let mut request = http::Request::builder()
        .method(method)
        .uri(path(url))
        .header(http::header::HOST, host(url))
        .header(http::header::CONTENT_TYPE, content_type)
        .header(http::header::USER_AGENT, AGENT);
    for (name, value) in headers {
        request = request.header(name, value);
    }

    if let Some(keys) = &channel.signing {
        let (id, timestamp) =
            (id.to_string(), clock::wall().div_euclid(TimeDelta::from_secs(1)));
        let signature = keys.header(&id, timestamp, body.as_bytes());
        request = request
            .header("webhook-id", id)
            .header("webhook-timestamp", timestamp)
            .header("webhook-signature", signature);
    }
    request.body(Full::new(Bytes::from(body)))
}

fn path(url: &Url) -> &str {
    &url[url::Position::BeforePath..url::Position::AfterQuery]
}

/// Returns the `Host` header value, which includes the port unless it is the default.
fn host(url: &Url) -> &str {
    &url[url::Position::BeforeHost..url::Position::AfterPort]
}

/// Reads a response. Also returns whether its body was read to the end.
async fn read(
    response: http::Response<Incoming>,
    config: &ChannelConfig,
    may_quote: bool,
) -> (HttpResponse, bool) {
    let status = response.status();
    let retry_after = retry_after(response.headers(), clock::wall());
    let mut why = format!("answered {status}");
    if status.is_redirection() {
        why.push_str("; redirects are not followed");
    }

    let (body, is_over) = match status.is_success() && !config.needs_response_body() {
        // The body isn't needed, so only read what arrived with the headers.
        true => {
            (String::new(), text(response.into_body()).now_or_never().is_some_and(|read| read.1))
        }
        false => text(response.into_body()).await,
    };

    let excerpt = super::attempt::one_line(&redact_response(config, &body), DELIVERY_ERROR_CHARS);
    if may_quote && !excerpt.is_empty() {
        why = format!("{why}: {excerpt}");
    }
    (HttpResponse { status: status.as_u16(), retry_after, body, description: why }, is_over)
}

/// Parses the `Retry-After` header, which is either a number of seconds or an HTTP date.
fn retry_after(headers: &http::HeaderMap, wall_ms: Timestamp) -> Option<Duration> {
    let text = headers.get(http::header::RETRY_AFTER)?.to_str().ok()?.trim();
    if let Ok(seconds) = text.parse::<u64>() {
        return Some(Duration::from_secs(seconds));
    }
    let at = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text).ok()?.as_millisecond();
    Some(Timestamp::from_millis(at).saturating_since(wall_ms).to_std())
}

/// Returns the body as text and `true`, or an empty string and `false` if the body is too large or
/// too slow.
async fn text(body: Incoming) -> (String, bool) {
    let read = Limited::new(body, RECEIVER_ANSWER_BYTES).collect();
    match tokio::time::timeout(ANSWER_WAIT, read).await {
        Ok(Ok(body)) => (String::from_utf8_lossy(&body.to_bytes()).into_owned(), true),
        Ok(Err(_)) | Err(_) => (String::new(), false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let asked = |text: &str| {
            let mut headers = http::HeaderMap::new();
            headers.insert(http::header::RETRY_AFTER, text.parse().unwrap());
            retry_after(&headers, Timestamp::from_millis(1_445_412_480_000))
        };
        assert_eq!(asked("120"), Some(Duration::from_secs(120)));
        assert_eq!(asked("Wed, 21 Oct 2015 07:28:30 GMT"), Some(Duration::from_secs(30)));
        assert_eq!(asked("Wed, 21 Oct 2015 07:00:00 GMT"), Some(Duration::ZERO));
        for text in ["", "-5", "soon", "1.5"] {
            assert_eq!(asked(text), None, "{text}");
        }
    }

    #[test]
    fn the_host_header_names_a_port_only_where_it_must() {
        let host = |text: &str| host(&Url::parse(text).unwrap()).to_owned();
        assert_eq!(host("https://example.com/x"), "example.com");
        assert_eq!(host("https://example.com:443/x"), "example.com");
        assert_eq!(host("http://[::1]:8080/x"), "[::1]:8080");
    }
}
