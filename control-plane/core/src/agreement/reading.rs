//! Extracts the values to compare from a check result.

use crate::time::{TimeDelta, Timestamp};
use crate::time_text::utc;
use hyperverge_protocol::monitor::Aspect;
use hyperverge_protocol::outcome::Details;

/// Number of hex digits to display for a hash.
const DIGITS: usize = 12;

/// The value that a check observed for one aspect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reading {
    /// When the check started.
    pub at: Timestamp,
    /// The values to compare. DNS readings have one value per answer.
    pub values: Vec<String>,
    /// Human-readable description of the values.
    pub shown: String,
    /// How long a resolver may cache the answer.
    pub cached_ms: TimeDelta,
}

/// Extracts the value of `aspect`, if present, from a check that started at `at`.
pub fn reading(aspect: Aspect, at: Timestamp, details: &Details) -> Option<Reading> {
    let of = |value: &str, shown: String| {
        let values = vec![value.to_owned()];
        (!value.is_empty()).then_some(Reading { at, values, shown, cached_ms: TimeDelta::ZERO })
    };
    match aspect {
        Aspect::Answers => {
            let dns = details.dns.as_ref()?;
            let values = match dns.answers.is_empty() {
                true => vec![dns.rcode.clone()],
                false => dns.answers.clone(),
            };
            let ttl_s = dns.ttl_s.filter(|_| !dns.authoritative).unwrap_or(0);
            let shown = format!("answers {}", values.join(", "));
            Some(Reading { at, values, shown, cached_ms: TimeDelta::from_secs(ttl_s.into()) })
        }
        Aspect::Certificate => {
            let tls = details.tls.as_ref()?;
            let until = utc(Timestamp::from_millis(tls.leaf_expires_s.saturating_mul(1_000)));
            let (digits, issuer) = (short(&tls.fingerprint), &tls.issuer);
            of(&tls.fingerprint, format!("certificate {digits} by {issuer}, good until {until}"))
        }
        Aspect::Body => {
            let hash = &details.http.as_ref()?.body_sha256;
            of(hash, format!("body with the SHA-256 {}", short(hash)))
        }
        Aspect::HttpVersion => {
            let version = &details.http.as_ref()?.version;
            of(version, format!("HTTP/{version}"))
        }
    }
}

fn short(hash: &str) -> &str {
    hash.get(..DIGITS).unwrap_or(hash)
}
