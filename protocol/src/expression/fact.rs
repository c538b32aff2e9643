//! *Facts* are the variables through which expressions access a check's result.
//!
//! To add a fact, add a variant, an entry in [`FACTS`], a match arm in [`Facts::get`], and a line
//! in docs/reference/assertions.md. Newer monitor kinds declare their facts in [`crate::probes`]
//! instead.

use super::error::Error;
use super::json;
use super::value::{List, Map, Text, Value};
use crate::dns::RecordData;
use crate::limits::{ASSERTION_STEPS, JSON_VALUES};
use crate::monitor::{Kind, RecordType};
use crate::outcome::{DnsFacts, IcmpFacts, Observation, TlsFacts};
use crate::probes::{self, FactInfo, FactType, FactValue};
use std::borrow::Cow;
use std::cell::{Cell, OnceCell};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fact {
    Status,
    Body,
    Json,
    Headers,
    HttpVersion,
    Size,
    Redirects,
    Resolve,
    Connect,
    Tls,
    Processing,
    Transfer,
    Total,
    DaysLeft,
    ChainDaysLeft,
    LifetimeDays,
    Fingerprint,
    Subject,
    Issuer,
    TlsVersion,
    Cipher,
    Rcode,
    Answers,
    Texts,
    TextParts,
    Ttl,
    Authoritative,
    Truncated,
    Sent,
    Received,
    Loss,
    Rtt,
    RttMin,
    RttMax,
    Jitter,
    TcpReceived,
    Now,
    Values,
    /// A fact declared by a monitor kind in [`crate::probes`].
    Listed(&'static FactInfo),
}

/// A fact's type, as far as it is known at compile time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sort {
    Bool,
    Other,
    /// The type depends on the target's response.
    Any,
}

const HTTP: &[Kind] = &[Kind::Http];
const SECURE: &[Kind] = &[
    Kind::Http,
    Kind::Tcp,
    Kind::Dns,
    Kind::Tls,
    Kind::Smtp,
    Kind::Imap,
    Kind::Postgres,
    Kind::Mysql,
    Kind::Redis,
    Kind::Websocket,
    Kind::Grpc,
];

/// Each built-in fact, with its name and the monitor kinds that provide it. Other facts are
/// declared in [`crate::probes`].
const FACTS: [(Fact, &str, &[Kind]); 38] = [
    (Fact::Status, "response.status", HTTP),
    (Fact::Body, "response.body", HTTP),
    (Fact::Json, "response.json()", HTTP),
    (Fact::Headers, "response.headers", HTTP),
    (Fact::HttpVersion, "response.version", HTTP),
    (Fact::Size, "response.size", HTTP),
    (Fact::Redirects, "response.redirects", HTTP),
    (Fact::Resolve, "phases.resolve", &Kind::ALL),
    (Fact::Connect, "phases.connect", &Kind::ALL),
    (Fact::Tls, "phases.tls", &Kind::ALL),
    (Fact::Processing, "phases.processing", &Kind::ALL),
    (Fact::Transfer, "phases.transfer", &Kind::ALL),
    (Fact::Total, "phases.total", &Kind::ALL),
    (Fact::DaysLeft, "certificate.days_left", SECURE),
    (Fact::ChainDaysLeft, "certificate.chain_days_left", SECURE),
    (Fact::LifetimeDays, "certificate.lifetime_days", SECURE),
    (Fact::Fingerprint, "certificate.fingerprint", SECURE),
    (Fact::Subject, "certificate.subject", SECURE),
    (Fact::Issuer, "certificate.issuer", SECURE),
    (Fact::TlsVersion, "tls.version", SECURE),
    (Fact::Cipher, "tls.cipher", SECURE),
    (Fact::Rcode, "dns.rcode", &[Kind::Dns]),
    (Fact::Answers, "dns.answers", &[Kind::Dns]),
    (Fact::Texts, "dns.texts", &[Kind::Dns]),
    (Fact::TextParts, "dns.text_parts", &[Kind::Dns]),
    (Fact::Ttl, "dns.ttl", &[Kind::Dns]),
    (Fact::Authoritative, "dns.authoritative", &[Kind::Dns]),
    (Fact::Truncated, "dns.truncated", &[Kind::Dns]),
    (Fact::Sent, "icmp.sent", &[Kind::Icmp]),
    (Fact::Received, "icmp.received", &[Kind::Icmp]),
    (Fact::Loss, "icmp.loss", &[Kind::Icmp]),
    (Fact::Rtt, "icmp.rtt", &[Kind::Icmp]),
    (Fact::RttMin, "icmp.rtt_min", &[Kind::Icmp]),
    (Fact::RttMax, "icmp.rtt_max", &[Kind::Icmp]),
    (Fact::Jitter, "icmp.jitter", &[Kind::Icmp]),
    (Fact::TcpReceived, "tcp.received", &[Kind::Tcp]),
    (Fact::Now, "now", &Kind::ALL),
    (Fact::Values, "values", &[Kind::Http, Kind::Flow]),
];

/// Returns every fact along with its name.
fn all() -> impl Iterator<Item = (Fact, &'static str)> {
    let listed = probes::facts().map(|fact| (Fact::Listed(fact), fact.name));
    FACTS.iter().map(|(fact, name, _)| (*fact, *name)).chain(listed)
}

/// Returns the names of all variables available to expressions.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    all().map(|(_, name)| name)
}

impl Fact {
    pub(super) fn by_name(name: &str) -> Option<Self> {
        all().find(|(_, other)| *other == name).map(|(fact, _)| fact)
    }

    pub(super) fn name(self) -> &'static str {
        all().find(|(fact, _)| *fact == self).map_or("", |(_, name)| name)
    }

    /// Returns `true` if checks of `kind` provide this fact.
    pub(super) fn is_of(self, kind: Kind) -> bool {
        match self {
            Self::Listed(fact) => fact.is_of(kind),
            _ => FACTS.iter().any(|(fact, _, kinds)| *fact == self && kinds.contains(&kind)),
        }
    }

    pub(super) fn sort(self) -> Sort {
        match self {
            Self::Authoritative | Self::Truncated => Sort::Bool,
            Self::Json => Sort::Any,
            _ => Sort::Other,
        }
    }

    /// Returns the fact's type name as given by [`Value::type_name`], or `None` if it is not a
    /// fixed scalar type.
    pub(super) fn value_sort(self) -> Option<&'static str> {
        match self {
            Self::Json
            | Self::Headers
            | Self::Answers
            | Self::Texts
            | Self::TextParts
            | Self::Values => None,
            Self::Now => Some("a time"),
            Self::Authoritative | Self::Truncated => Some("true or false"),
            Self::Body
            | Self::HttpVersion
            | Self::Fingerprint
            | Self::Subject
            | Self::Issuer
            | Self::TlsVersion
            | Self::Cipher
            | Self::Rcode
            | Self::TcpReceived => Some("a text"),
            Self::Listed(fact) if fact.value == FactType::Text => Some("a text"),
            _ => Some("a number"),
        }
    }

    /// Returns `true` if the value may appear in messages. Bodies never do, because they can
    /// contain anything.
    pub(super) fn is_shown(self) -> bool {
        !matches!(self, Self::Body | Self::TcpReceived)
    }
}

/// Values captured by a flow's steps, keyed by name.
pub type Values = serde_json::Map<String, serde_json::Value>;

/// The evaluation context for one check result.
///
/// All of a monitor's assertions share this context and its step budget ([`ASSERTION_STEPS`]).
#[derive(Debug)]
pub struct Facts<'a> {
    pub(super) seen: &'a Observation,
    headers: &'a [(String, String)],
    body: &'a [u8],
    cut: bool,
    now_ms: i64,
    values: Option<&'a Values>,
    /// Multiplier for the step budget and the JSON value limit.
    factor: u64,
    steps: Cell<u64>,
    /// Headers with repeated values joined. Cached because an expression may read a header 100,000
    /// times.
    joined: OnceCell<Vec<(&'a str, Cow<'a, str>)>>,
    text: OnceCell<Cow<'a, str>>,
    json: OnceCell<Result<serde_json::Value, Error>>,
    texts: OnceCell<Texts>,
}

impl<'a> Facts<'a> {
    /// Creates the context for a check result.
    ///
    /// Header names must be lower case. `body` is the data read by an HTTP or TCP check, and
    /// `is_truncated` indicates that more was available. `now_ms` is in milliseconds since the Unix
    /// epoch.
    pub fn new(
        seen: &'a Observation,
        headers: &'a [(String, String)],
        body: &'a [u8],
        cut: bool,
        now_ms: i64,
    ) -> Self {
        Self {
            seen,
            headers,
            body,
            cut,
            now_ms,
            values: None,
            factor: 1,
            steps: Cell::new(ASSERTION_STEPS),
            joined: OnceCell::new(),
            text: OnceCell::new(),
            json: OnceCell::new(),
            texts: OnceCell::new(),
        }
    }

    /// Sets the values captured by earlier flow steps.
    #[must_use]
    pub fn with_values(self, values: Option<&'a Values>) -> Self {
        Self { values, ..self }
    }

    /// Multiplies the step budget and the JSON value limit by `factor`.
    #[must_use]
    pub fn with_factor(self, factor: u64) -> Self {
        Self { factor, steps: Cell::new(factor * ASSERTION_STEPS), ..self }
    }

    /// Returns the limit multiplier set by [`Self::with_factor`]. Defaults to 1.
    pub fn factor(&self) -> u64 {
        self.factor
    }

    /// Resets the step budget for subsequent expressions.
    pub fn renew_budget(&self) {
        self.steps.set(self.factor * ASSERTION_STEPS);
    }

    /// Returns the body parsed as JSON, or an error message. The result is cached.
    pub fn body_as_json(&self) -> Result<&serde_json::Value, String> {
        self.json().map_err(|error| error.to_string())
    }

    /// Returns the length of the body in bytes.
    pub fn body_bytes(&self) -> usize {
        self.body.len()
    }

    /// Deducts `steps` from the budget, or returns an error if the budget is exhausted.
    pub(super) fn charge(&self, steps: usize) -> Result<(), Error> {
        let left = self.steps.get().checked_sub(steps as u64);
        self.steps.set(left.unwrap_or(0));
        left.map(|_| ()).ok_or(Error::TooCostly(self.factor * ASSERTION_STEPS))
    }

    /// Returns the value of `fact`, or `None` if the check did not produce it (for example, the
    /// duration of a phase that never ran).
    pub(super) fn get(&self, fact: Fact) -> Result<Option<Value<'_>>, Error> {
        let seen = self.seen;
        let details = seen.details.as_deref();
        let icmp = details.and_then(|details| details.icmp.as_ref());
        let dns = details.and_then(|details| details.dns.as_ref());
        let tls = details.and_then(|details| details.tls.as_ref());

        Ok(match fact {
            Fact::Status => seen.status.map(|status| Value::Int(i64::from(status))),
            Fact::Body | Fact::TcpReceived => Some(lent(self.text())),
            Fact::Json => Some(Value::of_json(self.json()?)),
            Fact::Headers => {
                Some(Value::Map(Map::Headers(self.joined.get_or_init(|| joined(self.headers)))))
            }
            Fact::HttpVersion => {
                details.and_then(|d| d.http.as_ref()).map(|http| lent(&http.version))
            }
            Fact::Size => Some(whole(seen.body_bytes)),
            Fact::Redirects => Some(Value::Int(i64::from(seen.redirects))),
            Fact::Resolve => seen.phases.resolve.map(millis),
            Fact::Connect => seen.phases.connect.map(millis),
            Fact::Tls => seen.phases.tls.map(millis),
            Fact::Processing => seen.phases.processing.map(millis),
            Fact::Transfer => seen.phases.transfer.map(millis),
            Fact::Total => Some(millis(seen.phases.total())),
            Fact::DaysLeft => seen.certificate_expires_s.map(|expires| self.days_until(expires)),
            Fact::ChainDaysLeft => tls.map(|tls| self.days_until(tls.chain_expires_s)),
            Fact::LifetimeDays => tls
                .filter(|tls| tls.lifetime_s > 0)
                .map(|tls| Value::Int(tls.lifetime_s.div_euclid(24 * 3600))),
            Fact::Fingerprint => tls.map(|tls| lent(&tls.fingerprint)),
            Fact::Subject => tls.map(|tls| lent(&tls.subject)),
            Fact::Issuer => tls.map(|tls| lent(&tls.issuer)),
            Fact::TlsVersion => tls.map(|tls: &TlsFacts| lent(&tls.version)),
            Fact::Cipher => tls.map(|tls| lent(&tls.cipher)),
            Fact::Rcode => dns.map(|dns| lent(&dns.rcode)),
            Fact::Answers => dns.map(|dns| Value::List(List::Texts(&dns.answers))),
            Fact::Texts => dns.map(|dns| Value::List(List::Texts(&self.texts(dns).joined))),
            Fact::TextParts => {
                let Some(dns) = dns else { return Ok(None) };
                let parts = &self.texts(dns).parts;
                self.charge(parts.len())?;
                let lists = parts.iter().map(|parts| Value::List(List::Texts(parts)));
                Some(Value::list(lists.collect()))
            }
            Fact::Ttl => dns.and_then(|dns| dns.ttl_s).map(|ttl| Value::Int(i64::from(ttl))),
            Fact::Authoritative => dns.map(|dns| Value::Bool(dns.authoritative)),
            Fact::Truncated => dns.map(|dns| Value::Bool(dns.truncated)),
            Fact::Sent => icmp.map(|icmp| Value::Int(i64::from(icmp.sent))),
            Fact::Received => icmp.map(|icmp| Value::Int(i64::from(icmp.received))),
            Fact::Loss => icmp.map(|icmp| Value::Int(i64::from(IcmpFacts::loss_percent(icmp)))),
            Fact::Rtt => icmp.and_then(|icmp| icmp.mean_us).map(micros),
            Fact::RttMin => icmp.and_then(|icmp| icmp.min_us).map(micros),
            Fact::RttMax => icmp.and_then(|icmp| icmp.max_us).map(micros),
            Fact::Jitter => icmp.and_then(|icmp| icmp.jitter_us).map(micros),
            Fact::Now => Some(Value::Time(self.now_ms)),
            Fact::Values => self.values.map(|values| Value::Map(Map::Json(values))),
            Fact::Listed(fact) => {
                details.and_then(|details| details.facts.get(fact)).map(|value| listed(fact, value))
            }
        })
    }

    fn text(&self) -> &str {
        self.text.get_or_init(|| String::from_utf8_lossy(self.body))
    }

    fn json(&self) -> Result<&serde_json::Value, Error> {
        let most = self.factor as usize * JSON_VALUES;
        let read = || if self.cut { Err(Error::Cut) } else { json::read(self.body, most) };
        self.json.get_or_init(read).as_ref().map_err(Clone::clone)
    }

    fn texts(&self, dns: &DnsFacts) -> &Texts {
        self.texts.get_or_init(|| Texts::of(&dns.answers))
    }

    fn days_until(&self, expires_s: i64) -> Value<'static> {
        Value::Int(expires_s.saturating_sub(self.now_ms.div_euclid(1_000)).div_euclid(24 * 3600))
    }
}

/// Combines repeated headers into one comma-separated value (RFC 9110, section 5.3).
fn joined(headers: &[(String, String)]) -> Vec<(&str, Cow<'_, str>)> {
    let mut by_name: BTreeMap<&str, Cow<'_, str>> = BTreeMap::new();
    for (name, value) in headers {
        match by_name.entry(name) {
            Entry::Vacant(first) => {
                first.insert(Cow::Borrowed(value));
            }
            Entry::Occupied(mut list) => {
                let list = list.get_mut().to_mut();
                list.push_str(", ");
                list.push_str(value);
            }
        }
    }
    by_name.into_iter().collect()
}

fn listed<'a>(fact: &FactInfo, value: &'a FactValue) -> Value<'a> {
    match value {
        FactValue::Number(took) if fact.value == FactType::Micros => {
            Value::Double(*took as f64 / 1e3)
        }
        FactValue::Number(number) => Value::Int(*number),
        FactValue::Text(text) => lent(text),
    }
}

/// DNS answers, with TXT records decoded to plain text.
#[derive(Debug)]
struct Texts {
    /// Each answer with its strings concatenated, as TXT clients do (RFC 7208, section 3.3).
    joined: Vec<String>,
    /// The individual strings of each answer.
    parts: Vec<Vec<String>>,
}

impl Texts {
    fn of(answers: &[String]) -> Self {
        let parts: Vec<Vec<String>> = answers.iter().map(|answer| strings(answer)).collect();
        Self { joined: parts.iter().map(|parts| parts.concat()).collect(), parts }
    }
}

/// Splits a TXT answer into its strings. Other record types, which never start with a quote, are
/// returned as a single string.
fn strings(answer: &str) -> Vec<String> {
    let data = answer.starts_with('"').then(|| RecordData::parse(RecordType::Txt, answer));
    match data {
        Some(Ok(RecordData::Txt(strings))) => {
            strings.iter().map(|part| String::from_utf8_lossy(part).into_owned()).collect()
        }
        _ => vec![answer.to_owned()],
    }
}

fn lent(text: &str) -> Value<'_> {
    Value::Text(Text::Lent(text))
}

fn whole<'a>(number: u64) -> Value<'a> {
    i64::try_from(number).map_or(Value::Uint(number), Value::Int)
}

fn millis<'a>(took: Duration) -> Value<'a> {
    Value::Double(took.as_nanos() as f64 / 1e6)
}

fn micros<'a>(took: u64) -> Value<'a> {
    Value::Double(took as f64 / 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fact_has_one_name() {
        for (fact, name) in all() {
            assert_eq!(Fact::by_name(name), Some(fact));
            assert_eq!(fact.name(), name);
        }
    }

    #[test]
    fn a_repeated_header_is_joined_once_however_often_it_is_asked_for() {
        let seen = Observation::bare(crate::outcome::Outcome::Ok, None, "");
        let headers = [("vary", "a"), ("age", "1"), ("vary", "b")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let facts = Facts::new(&seen, &headers, b"", false, 0);
        let vary = || match facts.get(Fact::Headers) {
            Ok(Some(Value::Map(map))) => match map.get("Vary") {
                Some(Value::Text(Text::Lent(text))) => text,
                other => panic!("not lent: {other:?}"),
            },
            other => panic!("no headers: {other:?}"),
        };

        assert_eq!(vary(), "a, b");
        assert_eq!(vary().as_ptr(), vary().as_ptr());
    }
}
