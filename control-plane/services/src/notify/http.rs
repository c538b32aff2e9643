//! Sends messages over HTTP, signing them if the channel has a signing secret.
//!
//! Redirects are treated as failures, because the user didn't configure their target. Response
//! bodies are size-limited, and are only included in errors if they came from a public address, so
//! that a channel can't be used to read from the operator's internal network.

use super::config::DecryptedChannel;
use super::connect::{Connection, Connector};
use super::pool::{ConnectionPool, HttpConnection};
use super::sender::SendProgress;
use crate::limits::{
    CHANNEL_TEST_TIMEOUT, MAX_DELIVERY_ERROR_CHARS, MAX_FETCH_RESPONSE_BYTES,
    MAX_RECEIVER_RESPONSE_BYTES,
};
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
    AttemptResult, ChannelConfig, HttpRequest, HttpResponse, OutgoingMessage, redact_response,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::egress::parse_url;
use std::time::Duration;
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;
use url::Url;

/// Timeout for reading a response body.
const BODY_READ_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to poll for a delivery receipt after a provider has queued a message. If no receipt
/// arrives, the message is considered accepted.
const RECEIPT_TIMEOUT: Duration = Duration::from_secs(10);
const RECEIPT_POLL_INTERVAL: Duration = Duration::from_secs(1);
const USER_AGENT: &str = concat!("hyperverge/", env!("CARGO_PKG_VERSION"));

/// Sends a delivery's request, and stores the provider's message reference in `progress` for use in
/// later requests.
pub(super) async fn deliver(
    connector: &Connector,
    channel: &DecryptedChannel,
    outgoing: &OutgoingMessage,
    request: HttpRequest,
    progress: &SendProgress,
) -> AttemptResult {
    let response = match round_trip(connector, channel, outgoing.id, request, progress).await {
        Ok(response) => response,
        Err(result) => return result,
    };
    let body = response.body.clone();
    let result = channel.config.classify_response(response);
    if result != AttemptResult::Accepted {
        return result;
    }

    progress.set_reference(channel.config.extract_reference(outgoing, &body));
    let Some(request) = channel.config.receipt_request(&body) else { return result };
    let receipt = Box::pin(poll_receipt(connector, channel, outgoing.id, request));
    tokio::time::timeout(RECEIPT_TIMEOUT, receipt).await.unwrap_or(result)
}

/// Polls the provider until it reports the message's final delivery status.
async fn poll_receipt(
    connector: &Connector,
    channel: &DecryptedChannel,
    id: DeliveryId,
    request: HttpRequest,
) -> AttemptResult {
    loop {
        let response =
            round_trip(connector, channel, id, request.clone(), &SendProgress::default()).await;
        if let Some(result) =
            response.ok().and_then(|response| channel.config.classify_receipt(&response))
        {
            return result;
        }
        tokio::time::sleep(RECEIPT_POLL_INTERVAL).await;
    }
}

/// Sends a one-off request, without polling for a delivery receipt or storing the provider's
/// message ID.
pub(super) async fn send(
    connector: &Connector,
    channel: &DecryptedChannel,
    id: DeliveryId,
    request: HttpRequest,
    progress: &SendProgress,
) -> AttemptResult {
    match round_trip(connector, channel, id, request, progress).await {
        Ok(response) => channel.config.classify_response(response),
        Err(result) => result,
    }
}

async fn round_trip(
    connector: &Connector,
    channel: &DecryptedChannel,
    id: DeliveryId,
    request: HttpRequest,
    progress: &SendProgress,
) -> Result<HttpResponse, AttemptResult> {
    let url = parse_url(&request.url)
        .map_err(|error| retryable_failure(format!("the channel's URL {error}")))?;
    let request = build_request(&url, channel, id, request)
        .map_err(|error| retryable_failure(format!("cannot build the request: {error}")))?;

    let origin = url.origin().ascii_serialization();
    let pool = connector.pool();
    let mut may_have_arrived = false;
    if let Some(mut connection) = pool.take(&origin) {
        progress.mark_sent();
        match connection.send(&url, request.clone()).await {
            Ok(response) => {
                return Ok(read_and_release(response, channel, connection, pool, origin).await);
            }
            // The receiver may have just closed the pooled connection, so resend the message with
            // the same ID on a new connection.
            Err(error) => may_have_arrived = !error.is_canceled(),
        }
    }

    let mut connection = connect(connector, &url, Some(progress)).await.map_err(|reason| {
        if may_have_arrived {
            AttemptResult::Unknown { error: reason }
        } else {
            retryable_failure(reason)
        }
    })?;
    progress.mark_sent();
    let response = connection.send(&url, request).await;
    let response = response
        .map_err(|error| AttemptResult::Unknown { error: format!("no response: {error}") })?;
    Ok(read_and_release(response, channel, connection, pool, origin).await)
}

/// Reads the response, and returns the connection to the pool if the body was fully read.
async fn read_and_release(
    response: http::Response<Incoming>,
    channel: &DecryptedChannel,
    connection: HttpConnection,
    pool: &ConnectionPool,
    origin: String,
) -> HttpResponse {
    let (parsed_response, is_complete) =
        read_response(response, &channel.config, connection.may_show_response).await;
    if is_complete {
        pool.put(origin, connection);
    }
    parsed_response
}

/// Sends a `GET` request to `url` and returns the response status.
pub(super) async fn get(connector: &Connector, url: &str) -> Result<StatusCode, String> {
    let url = parse_url(url).map_err(|error| format!("the URL {error}"))?;
    let request = http::Request::get(path_and_query(&url))
        .header(http::header::HOST, host_header(&url))
        .header(http::header::USER_AGENT, USER_AGENT)
        .body(Full::default());
    let request = request.map_err(|error| format!("cannot build the request: {error}"))?;
    let mut connection = connect(connector, &url, None).await?;
    let response = connection.send(&url, request).await;
    response.map(|response| response.status()).map_err(|error| format!("no response: {error}"))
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
    fetch_with(&connector.for_operator(), request).await
}

/// Like [`fetch`], but uses the given connector.
pub async fn fetch_with(
    connector: &Connector,
    request: http::Request<Vec<u8>>,
) -> Result<http::Response<Vec<u8>>, FetchError> {
    let url = parse_url(&request.uri().to_string())
        .map_err(|error| FetchError(format!("the URL {error}")))?;
    let (mut parts, body) = request.into_parts();
    parts.uri =
        path_and_query(&url).parse().map_err(|_| FetchError("the URL has no path".to_owned()))?;
    let host =
        host_header(&url).parse().map_err(|_| FetchError("the URL has no host".to_owned()))?;
    parts.headers.insert(http::header::HOST, host);
    // Firewalls reject requests that have no `User-Agent`.
    parts
        .headers
        .entry(http::header::USER_AGENT)
        .or_insert(http::HeaderValue::from_static(USER_AGENT));

    let send_request = async {
        let mut connection = connect(connector, &url, None).await.map_err(FetchError)?;
        let request = http::Request::from_parts(parts, Full::new(Bytes::from(body)));
        let request_error = |error: hyper::Error| FetchError(format!("no response: {error}"));
        let (parts, body) =
            connection.send(&url, request).await.map_err(request_error)?.into_parts();
        let body = Limited::new(body, MAX_FETCH_RESPONSE_BYTES).collect().await;
        let body = body.map_err(|error| FetchError(format!("incomplete response: {error}")))?;
        Ok(http::Response::from_parts(parts, body.to_bytes().to_vec()))
    };
    let timeout_error = |_| FetchError("timed out waiting for a response".to_owned());
    tokio::time::timeout(CHANNEL_TEST_TIMEOUT, send_request).await.map_err(timeout_error)?
}

async fn connect(
    connector: &Connector,
    url: &Url,
    progress: Option<&SendProgress>,
) -> Result<HttpConnection, String> {
    // Box the future, because the TLS handshake state is large and most messages reuse a
    // connection.
    let Connection { stream, may_show_response, proxy_authorization } =
        Box::pin(connector.connect(url)).await.map_err(|error| {
            if let Some(progress) = progress {
                progress.record_connect_error(&error);
            }
            error.to_string()
        })?;
    let handshake = http1::Builder::new()
        .max_buf_size(MAX_RECEIVER_RESPONSE_BYTES)
        .handshake(TokioIo::new(stream))
        .await;
    let (sender, connection) =
        handshake.map_err(|error| format!("HTTP handshake failed: {error}"))?;

    let driver = AbortOnDropHandle::new(tokio::spawn(async move {
        if let Err(error) = connection.await {
            debug!(%error, "a receiver's connection ended with an error");
        }
    }));
    Ok(HttpConnection {
        sender,
        _driver: driver,
        may_show_response,
        proxy_authorization: proxy_authorization.map(Secret::new),
    })
}

fn retryable_failure(reason: String) -> AttemptResult {
    AttemptResult::Failed { error: reason, retry_after: None }
}

fn build_request(
    url: &Url,
    channel: &DecryptedChannel,
    id: DeliveryId,
    HttpRequest { method, content_type, body, headers, .. }: HttpRequest,
) -> Result<http::Request<Full<Bytes>>, http::Error> {
    let mut request = http::Request::builder()
        .method(method)
        .uri(path_and_query(url))
        .header(http::header::HOST, host_header(url))
        .header(http::header::CONTENT_TYPE, content_type)
        .header(http::header::USER_AGENT, USER_AGENT);
    for (name, value) in headers {
        request = request.header(name, value);
    }

    if let Some(keys) = &channel.signing_keys {
        let id = id.to_string();
        let timestamp = clock::wall().div_euclid(TimeDelta::from_secs(1));
        for (name, value) in keys.0.headers(&id, timestamp, body.as_bytes()) {
            request = request.header(name, value);
        }
    }
    request.body(Full::new(Bytes::from(body)))
}

fn path_and_query(url: &Url) -> &str {
    &url[url::Position::BeforePath..url::Position::AfterQuery]
}

/// Returns the `Host` header value, which includes the port unless it is the default.
fn host_header(url: &Url) -> &str {
    &url[url::Position::BeforeHost..url::Position::AfterPort]
}

/// Reads a response. Also returns whether its body was read to the end.
async fn read_response(
    response: http::Response<Incoming>,
    config: &ChannelConfig,
    may_show_response: bool,
) -> (HttpResponse, bool) {
    let status = response.status();
    let retry_after = parse_retry_after(response.headers(), clock::wall());
    let mut description = format!("HTTP {status}");
    if status.is_redirection() {
        description.push_str("; redirects are not followed");
    } else if hyperverge_tunnel::proxy::is_auth_challenge(status, response.headers()) {
        description.push_str(" from the proxy; check the username and password in [egress] proxy");
    }

    let (body, is_complete) = if status.is_success() && !config.needs_response_body() {
        // The body isn't needed, so only read what arrived with the headers.
        (String::new(), read_body(response.into_body()).now_or_never().is_some_and(|read| read.1))
    } else {
        read_body(response.into_body()).await
    };

    let excerpt =
        super::attempt::to_single_line(&redact_response(config, &body), MAX_DELIVERY_ERROR_CHARS);
    if may_show_response && !excerpt.is_empty() {
        description = format!("{description}: {excerpt}");
    }
    (HttpResponse { status: status.as_u16(), retry_after, body, description }, is_complete)
}

/// Parses the `Retry-After` header, which is either a number of seconds or an HTTP date.
fn parse_retry_after(headers: &http::HeaderMap, now: Timestamp) -> Option<Duration> {
    let text = headers.get(http::header::RETRY_AFTER)?.to_str().ok()?.trim();
    if let Ok(seconds) = text.parse::<u64>() {
        return Some(Duration::from_secs(seconds));
    }
    let retry_at =
        jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(text).ok()?.as_millisecond();
    Some(Timestamp::from_millis(retry_at).saturating_since(now).to_std())
}

/// Returns the body as text and `true`, or an empty string and `false` if the body is too large or
/// too slow.
async fn read_body(body: Incoming) -> (String, bool) {
    let body_future = Limited::new(body, MAX_RECEIVER_RESPONSE_BYTES).collect();
    match tokio::time::timeout(BODY_READ_TIMEOUT, body_future).await {
        Ok(Ok(body)) => (String::from_utf8_lossy(&body.to_bytes()).into_owned(), true),
        Ok(Err(_)) | Err(_) => (String::new(), false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_retry_after_seconds_and_dates() {
        let parse = |text: &str| {
            let mut headers = http::HeaderMap::new();
            headers.insert(http::header::RETRY_AFTER, text.parse().unwrap());
            parse_retry_after(&headers, Timestamp::from_millis(1_445_412_480_000))
        };
        assert_eq!(parse("120"), Some(Duration::from_secs(120)));
        assert_eq!(parse("Wed, 21 Oct 2015 07:28:30 GMT"), Some(Duration::from_secs(30)));
        assert_eq!(parse("Wed, 21 Oct 2015 07:00:00 GMT"), Some(Duration::ZERO));
        for text in ["", "-5", "soon", "1.5"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[test]
    fn host_header_omits_default_port() {
        let host = |text: &str| host_header(&Url::parse(text).unwrap()).to_owned();
        assert_eq!(host("https://example.com/x"), "example.com");
        assert_eq!(host("https://example.com:443/x"), "example.com");
        assert_eq!(host("http://[::1]:8080/x"), "[::1]:8080");
    }
}
