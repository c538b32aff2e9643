//! The HTTP request that opens a WebSocket.

use crate::clock;
use crate::probe::client::unexpected_response;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::{ProbeContext, auth, limits};
use ::http::{HeaderName, HeaderValue};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_agent_core::evaluator::Evaluator;
use hyperverge_protocol::failure::Observed;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Reason;
use memchr::memmem;
use rand::RngExt;
use std::sync::OnceLock;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use url::{Position, Url};

/// The fixed part of the upgrade request, without `Sec-WebSocket-Key` or the terminating blank
/// line.
#[derive(Debug)]
pub(super) struct UpgradeRequest(String);

impl UpgradeRequest {
    pub(super) fn new(context: &ProbeContext, spec: &MonitorSpec, url: &Url) -> Self {
        let url_slice = |range: std::ops::Range<Position>| &url[range];
        let authorization = spec.http.auth.as_ref().and_then(auth::static_header);
        let mut headers = vec![
            ("Host", url_slice(Position::BeforeHost..Position::AfterPort)),
            ("Upgrade", "websocket"),
            ("Connection", "Upgrade"),
            ("Sec-WebSocket-Version", "13"),
            ("User-Agent", context.0.user_agent.to_str().unwrap_or_default()),
        ];
        headers.extend(
            authorization
                .iter()
                .flat_map(HeaderValue::to_str)
                .map(|value| ("Authorization", value)),
        );
        // Headers configured on the monitor override the defaults.
        for (name, value) in &spec.websocket.headers {
            match headers.iter_mut().find(|(existing, _)| existing.eq_ignore_ascii_case(name)) {
                Some(header) => header.1 = value,
                None => headers.push((name, value)),
            }
        }

        let lines: String =
            headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        Self(format!(
            "GET {} HTTP/1.1\r\n{lines}",
            url_slice(Position::BeforePath..Position::AfterQuery)
        ))
    }

    /// Performs the upgrade, and returns the offset of the first frame in the received data. Sets
    /// `challenges` if the server responds with HTTP 401.
    pub(super) async fn send(
        &self,
        headers: &[(HeaderName, HeaderValue)],
        evaluator: &Evaluator,
        challenges: &OnceLock<String>,
        conn: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
    ) -> Result<usize, Failure> {
        let key = STANDARD.encode(clock::rng().random::<[u8; 16]>());
        let line = |(name, value): &(HeaderName, HeaderValue)| {
            format!("{name}: {}\r\n", value.to_str().unwrap_or_default())
        };
        let lines: String = headers.iter().map(line).collect();
        let request = format!("{}{lines}Sec-WebSocket-Key: {key}\r\n\r\n", self.0);
        conn.send(request.as_bytes(), deadline).await?;

        loop {
            if let Some(end) = memmem::find(conn.received(), b"\r\n\r\n") {
                return validate_response(conn, &key, evaluator, challenges).map(|()| end + 4);
            }
            if conn.received().len() > limits::MAX_LINE_BYTES * 2 {
                return Err(unexpected_response(conn, ""));
            }
            conn.recv(deadline).await?;
        }
    }
}

/// Checks that the server accepted the upgrade.
fn validate_response(
    conn: &Conversation<'_>,
    key: &str,
    evaluator: &Evaluator,
    challenges: &OnceLock<String>,
) -> Result<(), Failure> {
    let head = String::from_utf8_lossy(conn.response()).into_owned();
    let mut lines = head.split("\r\n");
    let status_line = lines.next().unwrap_or_default();
    let status = ["HTTP/1.1 ", "HTTP/1.0 "]
        .iter()
        .find_map(|version| status_line.strip_prefix(version))
        .and_then(|rest| rest.get(..3)?.parse::<u16>().ok());
    let headers = lines.filter_map(|line| line.split_once(':'));
    let values = |header_name: &'static str| {
        let matching_headers =
            headers.clone().filter(move |(name, _)| name.eq_ignore_ascii_case(header_name));
        matching_headers.map(|(_, value)| value.trim())
    };

    if status == Some(401) {
        challenges.get_or_init(|| values("www-authenticate").collect::<Vec<_>>().join(", "));
    }
    match status {
        Some(101) if status_line.starts_with("HTTP/1.1") => {}
        Some(101) | None => return Err(unexpected_response(conn, "")),
        Some(status) => {
            evaluator.check_challenge(status, |name| values(name).next().map(str::as_bytes))?;
            let message = format!(
                "{} returned {} instead of upgrading to WebSocket",
                conn.display_name(),
                Observed::HttpStatus(status)
            );
            return Err(Failure::target(Reason::Status, message));
        }
    }

    let expected_accept = derive_accept_key(key.as_bytes());
    let is_valid = values("sec-websocket-accept").any(|value| value == expected_accept);
    if is_valid {
        Ok(())
    } else {
        Err(unexpected_response(conn, "invalid Sec-WebSocket-Accept header"))
    }
}
