//! *Facts* are the variables through which expressions access a check's result.
//!
//! To add a fact, add a variant, an entry in [`FACTS`], a match arm in [`Facts::get`], and a line
//! in docs/reference/assertions.md. Newer monitor kinds declare their facts in [`crate::probes`]
//! instead.

use super::error::Error;
use super::json;
use super::value::{List, Map, Text, Value};
use crate::dns::RecordData;
use crate::limits::{MAX_ASSERTION_STEPS, MAX_JSON_VALUES};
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
    IcmpSent,
    IcmpReceived,
    Loss,
    Rtt,
    RttMin,
    RttMax,
    Jitter,
    TcpReceived,
    Now,
    Values,
    /// A variable declared by a monitor kind in [`crate::probes`].
    ProbeDefined(&'static FactInfo),
}

/// A variable's type, as far as it is known when the expression is compiled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StaticType {
    Bool,
    NonBool,
    /// The type depends on the target's response.
    Dynamic,
}

const HTTP_KINDS: &[Kind] = &[Kind::Http];
const TLS_KINDS: &[Kind] = &[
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

/// Each built-in expression variable, with its name and the monitor kinds that provide it. Other
/// variables are declared in [`crate::probes`].
const FACTS: [(Fact, &str, &[Kind]); 38] = [
    (Fact::Status, "response.status", HTTP_KINDS),
    (Fact::Body, "response.body", HTTP_KINDS),
    (Fact::Json, "response.json()", HTTP_KINDS),
    (Fact::Headers, "response.headers", HTTP_KINDS),
    (Fact::HttpVersion, "response.version", HTTP_KINDS),
    (Fact::Size, "response.size", HTTP_KINDS),
    (Fact::Redirects, "response.redirects", HTTP_KINDS),
    (Fact::Resolve, "phases.resolve", &Kind::ALL),
    (Fact::Connect, "phases.connect", &Kind::ALL),
    (Fact::Tls, "phases.tls", &Kind::ALL),
    (Fact::Processing, "phases.processing", &Kind::ALL),
    (Fact::Transfer, "phases.transfer", &Kind::ALL),
    (Fact::Total, "phases.total", &Kind::ALL),
    (Fact::DaysLeft, "certificate.days_left", TLS_KINDS),
    (Fact::ChainDaysLeft, "certificate.chain_days_left", TLS_KINDS),
    (Fact::LifetimeDays, "certificate.lifetime_days", TLS_KINDS),
    (Fact::Fingerprint, "certificate.fingerprint", TLS_KINDS),
    (Fact::Subject, "certificate.subject", TLS_KINDS),
    (Fact::Issuer, "certificate.issuer", TLS_KINDS),
    (Fact::TlsVersion, "tls.version", TLS_KINDS),
    (Fact::Cipher, "tls.cipher", TLS_KINDS),
    (Fact::Rcode, "dns.rcode", &[Kind::Dns]),
    (Fact::Answers, "dns.answers", &[Kind::Dns]),
    (Fact::Texts, "dns.texts", &[Kind::Dns]),
    (Fact::TextParts, "dns.text_parts", &[Kind::Dns]),
    (Fact::Ttl, "dns.ttl", &[Kind::Dns]),
    (Fact::Authoritative, "dns.authoritative", &[Kind::Dns]),
    (Fact::Truncated, "dns.truncated", &[Kind::Dns]),
    (Fact::IcmpSent, "icmp.sent", &[Kind::Icmp]),
    (Fact::IcmpReceived, "icmp.received", &[Kind::Icmp]),
    (Fact::Loss, "icmp.loss", &[Kind::Icmp]),
    (Fact::Rtt, "icmp.rtt", &[Kind::Icmp]),
    (Fact::RttMin, "icmp.rtt_min", &[Kind::Icmp]),
    (Fact::RttMax, "icmp.rtt_max", &[Kind::Icmp]),
    (Fact::Jitter, "icmp.jitter", &[Kind::Icmp]),
    (Fact::TcpReceived, "tcp.received", &[Kind::Tcp]),
    (Fact::Now, "now", &Kind::ALL),
    (Fact::Values, "values", &[Kind::Http, Kind::Flow]),
];

/// Returns every expression variable along with its name.
fn all_facts() -> impl Iterator<Item = (Fact, &'static str)> {
    let probe_facts = probes::facts().map(|fact| (Fact::ProbeDefined(fact), fact.name));
    FACTS.iter().map(|(fact, name, _)| (*fact, *name)).chain(probe_facts)
}

/// Returns the names of all variables available to expressions.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    all_facts().map(|(_, name)| name)
}

impl Fact {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        all_facts().find(|(_, candidate)| *candidate == name).map(|(fact, _)| fact)
    }

    pub(super) fn name(self) -> &'static str {
        all_facts().find(|(fact, _)| *fact == self).map_or("", |(_, name)| name)
    }

    /// Returns `true` if checks of `kind` provide this variable.
    pub(super) fn is_available_for(self, kind: Kind) -> bool {
        match self {
            Self::ProbeDefined(fact) => fact.is_available_for(kind),
            _ => FACTS.iter().any(|(fact, _, kinds)| *fact == self && kinds.contains(&kind)),
        }
    }

    pub(super) fn static_type(self) -> StaticType {
        match self {
            Self::Authoritative | Self::Truncated => StaticType::Bool,
            Self::Json => StaticType::Dynamic,
            _ => StaticType::NonBool,
        }
    }

    /// Returns the variable's type name as given by [`Value::type_name`], or `None` if it is not a
    /// fixed scalar type.
    pub(super) fn scalar_type_name(self) -> Option<&'static str> {
        match self {
            Self::Json
            | Self::Headers
            | Self::Answers
            | Self::Texts
            | Self::TextParts
            | Self::Values => None,
            Self::Now => Some("a timestamp"),
            Self::Authoritative | Self::Truncated => Some("a boolean"),
            Self::Body
            | Self::HttpVersion
            | Self::Fingerprint
            | Self::Subject
            | Self::Issuer
            | Self::TlsVersion
            | Self::Cipher
            | Self::Rcode
            | Self::TcpReceived => Some("a string"),
            Self::ProbeDefined(fact) if fact.value == FactType::Text => Some("a string"),
            _ => Some("a number"),
        }
    }

    /// Returns `true` if any value of this variable may appear in messages. A body can contain
    /// anything, so it only appears if it is a single status word.
    pub(super) fn is_displayable(self) -> bool {
        !matches!(self, Self::Body | Self::TcpReceived)
    }
}

/// Values captured by a flow's steps, keyed by name.
pub type Values = serde_json::Map<String, serde_json::Value>;

/// The evaluation context for one check result.
///
/// All of a monitor's assertions share this context and its step budget ([`MAX_ASSERTION_STEPS`]).
#[derive(Debug)]
pub struct Facts<'a> {
    pub(super) observation: &'a Observation,
    headers: &'a [(String, String)],
    body: &'a [u8],
    is_truncated: bool,
    now_ms: i64,
    values: Option<&'a Values>,
    /// Multiplier for the step budget and the JSON value limit.
    limit_multiplier: u64,
    remaining_steps: Cell<u64>,
    /// Headers with repeated values joined. Cached because an expression may read a header 100,000
    /// times.
    joined_headers: OnceCell<Vec<(&'a str, Cow<'a, str>)>>,
    body_text: OnceCell<Cow<'a, str>>,
    json: OnceCell<Result<serde_json::Value, Error>>,
    dns_texts: OnceCell<DnsTexts>,
}

impl<'a> Facts<'a> {
    /// Creates the context for a check result.
    ///
    /// Header names must be lower case. `body` is the data read by an HTTP or TCP check, and
    /// `is_truncated` indicates that more was available. `now_ms` is in milliseconds since the Unix
    /// epoch.
    pub fn new(
        observation: &'a Observation,
        headers: &'a [(String, String)],
        body: &'a [u8],
        is_truncated: bool,
        now_ms: i64,
    ) -> Self {
        Self {
            observation,
            headers,
            body,
            is_truncated,
            now_ms,
            values: None,
            limit_multiplier: 1,
            remaining_steps: Cell::new(MAX_ASSERTION_STEPS),
            joined_headers: OnceCell::new(),
            body_text: OnceCell::new(),
            json: OnceCell::new(),
            dns_texts: OnceCell::new(),
        }
    }

    /// Sets the values captured by earlier flow steps.
    #[must_use]
    pub fn with_values(self, values: Option<&'a Values>) -> Self {
        Self { values, ..self }
    }

    /// Multiplies the evaluation step budget and the JSON value limit by `limit_multiplier`.
    #[must_use]
    pub fn with_factor(self, limit_multiplier: u64) -> Self {
        Self {
            limit_multiplier,
            remaining_steps: Cell::new(limit_multiplier * MAX_ASSERTION_STEPS),
            ..self
        }
    }

    /// Returns the limit multiplier set by [`Self::with_factor`]. Defaults to 1.
    pub fn factor(&self) -> u64 {
        self.limit_multiplier
    }

    /// Resets the step budget for subsequent expressions.
    pub fn renew_budget(&self) {
        self.remaining_steps.set(self.limit_multiplier * MAX_ASSERTION_STEPS);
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
    pub(super) fn consume_steps(&self, steps: usize) -> Result<(), Error> {
        let remaining = self.remaining_steps.get().checked_sub(steps as u64);
        self.remaining_steps.set(remaining.unwrap_or(0));
        remaining
            .map(|_| ())
            .ok_or(Error::BudgetExceeded(self.limit_multiplier * MAX_ASSERTION_STEPS))
    }

    /// Returns the value of `fact`, or `None` if the check did not produce it (for example, the
    /// duration of a phase that never ran).
    pub(super) fn get(&self, fact: Fact) -> Result<Option<Value<'_>>, Error> {
        let observation = self.observation;
        let details = observation.details.as_deref();
        let icmp = details.and_then(|details| details.icmp.as_ref());
        let dns = details.and_then(|details| details.dns.as_ref());
        let tls = details.and_then(|details| details.tls.as_ref());

        Ok(match fact {
            Fact::Status => observation.status.map(|status| Value::Int(i64::from(status))),
            Fact::Body | Fact::TcpReceived => Some(borrowed_text(self.body_text())),
            Fact::Json => Some(Value::from_json(self.json()?)),
            Fact::Headers => Some(Value::Map(Map::Headers(
                self.joined_headers.get_or_init(|| join_headers(self.headers)),
            ))),
            Fact::HttpVersion => {
                details.and_then(|d| d.http.as_ref()).map(|http| borrowed_text(&http.version))
            }
            Fact::Size => Some(integer_value(observation.body_bytes)),
            Fact::Redirects => Some(Value::Int(i64::from(observation.redirects))),
            Fact::Resolve => observation.phases.resolve.map(duration_to_millis),
            Fact::Connect => observation.phases.connect.map(duration_to_millis),
            Fact::Tls => observation.phases.tls.map(duration_to_millis),
            Fact::Processing => observation.phases.processing.map(duration_to_millis),
            Fact::Transfer => observation.phases.transfer.map(duration_to_millis),
            Fact::Total => Some(duration_to_millis(observation.phases.total())),
            Fact::DaysLeft => {
                observation.certificate_expires_s.map(|expires_s| self.days_until(expires_s))
            }
            Fact::ChainDaysLeft => tls.map(|tls| self.days_until(tls.chain_expires_s)),
            Fact::LifetimeDays => tls
                .filter(|tls| tls.lifetime_s > 0)
                .map(|tls| Value::Int(tls.lifetime_s.div_euclid(24 * 3600))),
            Fact::Fingerprint => tls.map(|tls| borrowed_text(&tls.fingerprint)),
            Fact::Subject => tls.map(|tls| borrowed_text(&tls.subject)),
            Fact::Issuer => tls.map(|tls| borrowed_text(&tls.issuer)),
            Fact::TlsVersion => tls.map(|tls: &TlsFacts| borrowed_text(&tls.version)),
            Fact::Cipher => tls.map(|tls| borrowed_text(&tls.cipher)),
            Fact::Rcode => dns.map(|dns| borrowed_text(&dns.rcode)),
            Fact::Answers => dns.map(|dns| Value::List(List::Strings(&dns.answers))),
            Fact::Texts => {
                dns.map(|dns| Value::List(List::Strings(&self.dns_texts(dns).joined_answers)))
            }
            Fact::TextParts => {
                let Some(dns) = dns else { return Ok(None) };
                let parts = &self.dns_texts(dns).parts;
                self.consume_steps(parts.len())?;
                let lists = parts.iter().map(|parts| Value::List(List::Strings(parts)));
                Some(Value::list(lists.collect()))
            }
            Fact::Ttl => dns.and_then(|dns| dns.ttl_s).map(|ttl| Value::Int(i64::from(ttl))),
            Fact::Authoritative => dns.map(|dns| Value::Bool(dns.authoritative)),
            Fact::Truncated => dns.map(|dns| Value::Bool(dns.truncated)),
            Fact::IcmpSent => icmp.map(|icmp| Value::Int(i64::from(icmp.sent))),
            Fact::IcmpReceived => icmp.map(|icmp| Value::Int(i64::from(icmp.received))),
            Fact::Loss => icmp.map(|icmp| Value::Int(i64::from(IcmpFacts::loss_percent(icmp)))),
            Fact::Rtt => icmp.and_then(|icmp| icmp.mean_us).map(micros_to_millis),
            Fact::RttMin => icmp.and_then(|icmp| icmp.min_us).map(micros_to_millis),
            Fact::RttMax => icmp.and_then(|icmp| icmp.max_us).map(micros_to_millis),
            Fact::Jitter => icmp.and_then(|icmp| icmp.jitter_us).map(micros_to_millis),
            Fact::Now => Some(Value::Time(self.now_ms)),
            Fact::Values => self.values.map(|values| Value::Map(Map::Json(values))),
            Fact::ProbeDefined(fact) => details
                .and_then(|details| details.facts.get(fact))
                .map(|value| probe_fact_value(fact, value)),
        })
    }

    fn body_text(&self) -> &str {
        self.body_text.get_or_init(|| String::from_utf8_lossy(self.body))
    }

    fn json(&self) -> Result<&serde_json::Value, Error> {
        let max_values = self.limit_multiplier as usize * MAX_JSON_VALUES;
        let parse = || {
            if self.is_truncated {
                Err(Error::BodyTruncated)
            } else {
                json::parse(self.body, max_values)
            }
        };
        self.json.get_or_init(parse).as_ref().map_err(Clone::clone)
    }

    fn dns_texts(&self, dns: &DnsFacts) -> &DnsTexts {
        self.dns_texts.get_or_init(|| DnsTexts::from_answers(&dns.answers))
    }

    fn days_until(&self, expires_s: i64) -> Value<'static> {
        Value::Int(expires_s.saturating_sub(self.now_ms.div_euclid(1_000)).div_euclid(24 * 3600))
    }
}

/// Combines repeated headers into one comma-separated value (RFC 9110, section 5.3).
fn join_headers(headers: &[(String, String)]) -> Vec<(&str, Cow<'_, str>)> {
    let mut values_by_name: BTreeMap<&str, Cow<'_, str>> = BTreeMap::new();
    for (name, value) in headers {
        match values_by_name.entry(name) {
            Entry::Vacant(entry) => {
                entry.insert(Cow::Borrowed(value));
            }
            Entry::Occupied(mut entry) => {
                let list = entry.get_mut().to_mut();
                list.push_str(", ");
                list.push_str(value);
            }
        }
    }
    values_by_name.into_iter().collect()
}

fn probe_fact_value<'a>(fact: &FactInfo, value: &'a FactValue) -> Value<'a> {
    match value {
        FactValue::Number(duration_us) if fact.value == FactType::Micros => {
            Value::Double(*duration_us as f64 / 1e3)
        }
        FactValue::Number(number) => Value::Int(*number),
        FactValue::Text(text) => borrowed_text(text),
    }
}

/// DNS answers, with TXT records decoded to plain text.
#[derive(Debug)]
struct DnsTexts {
    /// Each answer with its strings concatenated, as TXT clients do (RFC 7208, section 3.3).
    joined_answers: Vec<String>,
    /// The individual strings of each answer.
    parts: Vec<Vec<String>>,
}

impl DnsTexts {
    fn from_answers(answers: &[String]) -> Self {
        let parts: Vec<Vec<String>> =
            answers.iter().map(|answer| split_txt_strings(answer)).collect();
        Self { joined_answers: parts.iter().map(|parts| parts.concat()).collect(), parts }
    }
}

/// Splits a TXT answer into its strings. Other record types, which never start with a quote, are
/// returned as a single string.
fn split_txt_strings(answer: &str) -> Vec<String> {
    let data = answer.starts_with('"').then(|| RecordData::parse(RecordType::Txt, answer));
    match data {
        Some(Ok(RecordData::Txt(strings))) => {
            strings.iter().map(|part| String::from_utf8_lossy(part).into_owned()).collect()
        }
        _ => vec![answer.to_owned()],
    }
}

fn borrowed_text(text: &str) -> Value<'_> {
    Value::Text(Text::Borrowed(text))
}

fn integer_value<'a>(number: u64) -> Value<'a> {
    i64::try_from(number).map_or(Value::Uint(number), Value::Int)
}

fn duration_to_millis<'a>(duration: Duration) -> Value<'a> {
    Value::Double(duration.as_nanos() as f64 / 1e6)
}

fn micros_to_millis<'a>(micros: u64) -> Value<'a> {
    Value::Double(micros as f64 / 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assertion_variable_names_round_trip() {
        for (fact, name) in all_facts() {
            assert_eq!(Fact::from_name(name), Some(fact));
            assert_eq!(fact.name(), name);
        }
    }

    #[test]
    fn repeated_headers_are_joined_and_cached() {
        let observation = Observation::new(crate::outcome::Outcome::Ok, None, "");
        let headers = [("vary", "a"), ("age", "1"), ("vary", "b")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let facts = Facts::new(&observation, &headers, b"", false, 0);
        let vary = || match facts.get(Fact::Headers) {
            Ok(Some(Value::Map(map))) => match map.get("Vary") {
                Some(Value::Text(Text::Borrowed(text))) => text,
                other => panic!("not lent: {other:?}"),
            },
            other => panic!("no headers: {other:?}"),
        };

        assert_eq!(vary(), "a, b");
        assert_eq!(vary().as_ptr(), vary().as_ptr());
    }
}
