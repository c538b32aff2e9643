//! What a failed check observed, and the wording that messages and alerts use for it.
//!
//! Variant and field names are sent and stored, so they must not change. The wording may.

use serde::{Deserialize, Serialize};
use std::time::Duration;
use std::{fmt, slice};

/// A value that violated one of a monitor's rules.
///
/// `Summary` is display text for failures that the control plane detects, such as a missed heartbeat.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Observed {
    HttpStatus(u16),
    Challenge { vendor: String, status: u16 },
    DohStatus { server: String, status: u16 },
    ResponseTime { ms: u64, slow_phase: Option<SlowPhase> },
    FirstByte { ms: u64 },
    EmptyBody,
    SchemaViolation { problem: String },
    GraphqlError(String),
    DnsRcode(String),
    DnsTtl { record: String, seconds: u32 },
    DnsAuthoritative(bool),
    NoCertificate,
    CertificateDaysLeft(i64),
    CertificateHoursLeft(i64),
    PacketLoss { lost: u32, sent: u32, percent: u32 },
    Jitter { us: u64 },
    ClockOffset { us: i64 },
    Stratum(u8),
    FailedAddresses { failed: usize, total: usize, examples: Vec<String> },
    Summary(String),
}

impl Observed {
    pub(super) fn strings_mut(&mut self) -> &mut [String] {
        match self {
            Self::DohStatus { server: text, .. }
            | Self::Challenge { vendor: text, .. }
            | Self::SchemaViolation { problem: text }
            | Self::GraphqlError(text)
            | Self::DnsRcode(text)
            | Self::Summary(text)
            | Self::DnsTtl { record: text, .. } => slice::from_mut(text),
            Self::FailedAddresses { examples, .. } => examples,
            Self::HttpStatus(_)
            | Self::ResponseTime { .. }
            | Self::FirstByte { .. }
            | Self::EmptyBody
            | Self::DnsAuthoritative(_)
            | Self::NoCertificate
            | Self::CertificateDaysLeft(_)
            | Self::CertificateHoursLeft(_)
            | Self::PacketLoss { .. }
            | Self::Jitter { .. }
            | Self::ClockOffset { .. }
            | Self::Stratum(_) => &mut [],
        }
    }
}

impl fmt::Display for Observed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = |us| Duration::from_micros(us).as_secs_f64() * 1_000.0;
        match self {
            Self::HttpStatus(521) => {
                write!(f, "HTTP 521 (Cloudflare: origin refused the connection)")
            }
            Self::HttpStatus(522) => {
                write!(f, "HTTP 522 (Cloudflare: origin connection timed out)")
            }
            Self::HttpStatus(523) => write!(f, "HTTP 523 (Cloudflare: origin is unreachable)"),
            Self::HttpStatus(524) => write!(f, "HTTP 524 (Cloudflare: origin response timed out)"),
            Self::HttpStatus(status) => write!(f, "HTTP {status}"),
            Self::Challenge { vendor, status } => {
                write!(f, "{vendor} sent a challenge page (HTTP {status})")
            }
            Self::DohStatus { server, status } => {
                write!(f, "{server} returned HTTP {status}")
            }
            Self::ResponseTime { ms, .. } => write!(f, "took {ms} ms"),
            Self::FirstByte { ms } => write!(f, "first body byte arrived after {ms} ms"),
            Self::Summary(summary) => f.write_str(summary),
            Self::EmptyBody => write!(f, "response body is empty"),
            Self::SchemaViolation { problem } => write!(f, "response {problem}"),
            Self::GraphqlError(error) => write!(f, "GraphQL error: {error}"),
            Self::DnsRcode(rcode) => write!(f, "DNS response code {rcode}"),
            Self::DnsTtl { record, seconds } => {
                write!(f, "{record} record has a TTL of {seconds}s")
            }
            Self::DnsAuthoritative(true) => write!(f, "authoritative DNS response"),
            Self::DnsAuthoritative(false) => write!(f, "non-authoritative DNS response"),
            Self::NoCertificate => write!(f, "no certificate received"),
            Self::CertificateDaysLeft(days) => write_expiry(f, *days, "day"),
            Self::CertificateHoursLeft(hours) => write_expiry(f, *hours, "hour"),
            Self::PacketLoss { lost, sent, percent } => {
                write!(f, "{percent}% packet loss ({lost} of {sent} packets)")
            }
            Self::Jitter { us } => write!(f, "jitter is {:.1} ms", millis(*us)),
            Self::ClockOffset { us } => {
                let direction = if *us < 0 { "behind" } else { "ahead of" };
                let ms = millis(us.unsigned_abs());
                write!(f, "the server's clock is {ms:.1} ms {direction} the agent's")
            }
            Self::Stratum(stratum) => write!(f, "NTP stratum is {stratum}"),
            Self::FailedAddresses { failed, total, examples } => {
                write!(f, "{failed} of {total} IP addresses failed ({}", examples.join(", "))?;
                match failed.saturating_sub(examples.len()) {
                    0 => write!(f, ")"),
                    unlisted_count => write!(f, " and {unlisted_count} more)"),
                }
            }
        }
    }
}

fn write_expiry(f: &mut fmt::Formatter<'_>, count: i64, unit: &str) -> fmt::Result {
    match count {
        ..0 => write!(f, "certificate has expired"),
        0 => write!(f, "certificate expires in less than 1 {unit}"),
        1 => write!(f, "certificate expires in 1 {unit}"),
        _ => write!(f, "certificate expires in {count} {unit}s"),
    }
}

/// The phase that took more than half of a slow check's time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SlowPhase {
    Resolve,
    Connect,
    Tls,
    Processing,
    Transfer,
}

impl fmt::Display for SlowPhase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Resolve => "in the DNS lookup",
            Self::Connect => "connecting",
            Self::Tls => "in the TLS handshake",
            Self::Processing => "waiting for the first byte",
            Self::Transfer => "downloading the response",
        })
    }
}

/// The part of a check that failed. Displays as a message prefix, including the separator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Context {
    /// A flow step, numbered from 1.
    Step { number: usize, name: String },
    /// The last attempt of a flow step that repeats until its `until` condition holds.
    Retries { tries: u64 },
    /// A streaming response that was read until the timeout.
    Stream { timeout: crate::duration::Span },
    /// The request for an access token.
    TokenRequest { server: String },
}

impl Context {
    pub(super) fn string_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::Step { name: text, .. } | Self::TokenRequest { server: text } => Some(text),
            Self::Retries { .. } | Self::Stream { .. } => None,
        }
    }
}

impl fmt::Display for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Step { number, name } => write!(f, "step {number}, {name}: "),
            Self::Retries { tries } => write!(f, "after {tries} attempts, "),
            Self::Stream { timeout } => write!(f, "after streaming for {timeout}, "),
            Self::TokenRequest { server } => {
                write!(f, "OAuth token request to {server} failed: ")
            }
        }
    }
}
