//! Step 3 of ARCHITECTURE.md, the check: decides whether what a probe saw is a success.
//!
//! A probe only reports facts. This module compares them with `expect`, `warn` and `assert` of the
//! monitor, without I/O and without a clock. The result names the first rule that is broken, in
//! this order:
//!
//! 1. `expect`: status (before the body is read), headers, body (`body`, `body_without`,
//!    `body_regex`), GraphQL errors, schema, a name server's answer, certificate, loss, jitter, latency;
//! 2. `assert`, in the order of the monitor;
//! 3. `warn`: a body that was cut, headers, schema, a name server's answer, certificate, loss, jitter, latency.
//!
//! Messages say what was expected and what was found. Of the answer's body they quote only a
//! GraphQL error, because the rest may hold secrets.
//!
//! To add a rule, write a type in a file of its own. `new` reads the monitor, `must` fails the
//! check, and `should` degrades it. Then add it to [`Judge::judge`].

mod addresses;
mod assertions;
mod body;
mod certificate;
mod charset;
mod dns;
mod graphql;
mod headers;
mod icmp;
mod latency;
mod schema;
mod status;

pub use addresses::of_addresses;
pub use body::{BodyReader, Found};
use hyperverge_protocol::expression::{Facts, Values};
use hyperverge_protocol::failure::{FailureMessage, MessageMetadata};
use hyperverge_protocol::limits::LARGE_BODY_FACTOR;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Measurements, Observation, Outcome, Reason};
use hyperverge_protocol::problem::FieldProblem;

/// The parts of the target's answer that are not in the [`Observation`].
#[derive(Debug, Clone, Copy, Default)]
pub struct Answer<'a> {
    /// Names are lower case. Order and repetitions are those of the answer. May be empty unless
    /// [`Wants::headers`].
    pub headers: &'a [(String, String)],
    /// http: the decoded part of the body that was read and kept, see [`Wants::body`]. tcp: all
    /// received bytes.
    pub body: &'a [u8],
    /// Whether the body was longer than the part that was read.
    pub cut: bool,
    /// The texts that a [`BodyReader`] found.
    pub found: Found,
    /// dns: data of the NS and SOA records in the authority section.
    pub authority: &'a [String],
    /// dns: number of other records of the requested type, whose data has no text form.
    pub unwritten: usize,
    /// The values of earlier steps.
    pub values: Option<&'a Values>,
}

/// Everything that follows from one answer.
#[derive(Debug)]
pub struct Findings {
    pub judged: Result<(), Judgement>,
    /// `until` of a step is not true yet.
    pub is_pending: bool,
    /// The values for later steps. They are there after a failure too, because its message may
    /// show them, and the clean-up needs them.
    pub taken: Vec<(String, serde_json::Value)>,
    pub measurements: Measurements,
}

/// What a probe must keep of an answer for the rules of its monitor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Wants {
    pub body: WantsBody,
    /// Whether [`Answer::headers`] must be set.
    pub headers: bool,
}

/// The part of the body to keep. [`BodyReader`] does it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum WantsBody {
    /// Count the bytes and keep a sample.
    Count,
    /// Search for texts while the body arrives.
    Search,
    /// Keep the whole body until it is judged.
    Whole,
}

/// Why an observation is not `ok`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// `Fail` or `Degraded`.
    pub outcome: Outcome,
    pub reason: Reason,
    /// A message for people: what was expected, and what was found.
    pub message: String,
    pub metadata: Box<MessageMetadata>,
}

impl Judgement {
    fn fail(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        let FailureMessage { text: message, metadata } = message.into();
        Self { outcome: Outcome::Fail, reason, message, metadata }
    }

    fn degraded(reason: Reason, message: impl Into<FailureMessage>) -> Self {
        let FailureMessage { text: message, metadata } = message.into();
        Self { outcome: Outcome::Degraded, reason, message, metadata }
    }
}

/// The compiled rules of one monitor.
#[derive(Debug)]
pub struct Judge {
    status: status::Status,
    headers: headers::Headers,
    body: body::Body,
    latency: latency::Latency,
    certificate: certificate::Certificate,
    icmp: icmp::Icmp,
    assertions: assertions::Assertions,
    schemas: schema::Schemas,
    dns: dns::Dns,
    wants_headers: bool,
    is_graphql: bool,
    /// Multiplies the limits of steps and JSON values.
    factor: u64,
}

impl Judge {
    /// Compiles the rules of `spec`. The error names the field that cannot be compiled.
    pub fn new(spec: &MonitorSpec) -> Result<Self, FieldProblem> {
        let assertions = assertions::Assertions::new(spec)?;
        let (headers, schemas) = (headers::Headers::new(spec)?, schema::Schemas::new(spec)?);
        let (uses, is_graphql) = (assertions.uses(), spec.http.graphql.is_some());
        Ok(Self {
            status: status::Status::new(spec),
            wants_headers: !headers.is_empty() || uses.headers,
            headers,
            body: body::Body::new(spec, uses.body || is_graphql || !schemas.is_empty())?,
            is_graphql,
            factor: if spec.http.takes_large_body() { LARGE_BODY_FACTOR } else { 1 },
            schemas,
            latency: latency::Latency::new(spec),
            certificate: certificate::Certificate::new(spec),
            icmp: icmp::Icmp::new(spec),
            assertions,
            dns: dns::Dns::new(spec)?,
        })
    }

    /// What the [`Answer`] must contain.
    pub fn wants(&self) -> Wants {
        Wants { body: self.body.wants(), headers: self.wants_headers }
    }

    /// Judges the status of an http answer, before its body is read.
    pub fn judge_status(&self, status: u16) -> Result<(), Judgement> {
        self.status.must(status)
    }

    /// Makes a reader for the body of an http answer.
    pub fn body_reader(&self) -> BodyReader<'_> {
        self.body.reader()
    }

    /// Judges an answer, and takes values and measurements from it. The body is parsed only once.
    pub fn examine(&self, seen: &Observation, answer: &Answer<'_>, now_ms: i64) -> Findings {
        let (facts, assertions) = (self.facts(seen, answer, now_ms), &self.assertions);
        let (until, mut taken) = (assertions.until(&facts), Vec::new());
        let is_pending = until.is_err();
        let mut judged = until.and_then(|()| self.apply(seen, answer, &facts, now_ms));
        for value in assertions.take(&facts) {
            match value {
                Ok(value) => taken.push(value),
                Err(_) if judged.as_ref().is_err_and(|it| it.outcome == Outcome::Fail) => {}
                Err(failure) => judged = Err(failure),
            }
        }
        Findings { judged, is_pending, taken, measurements: assertions.measure(&facts) }
    }

    /// Judges a check that got its answer. `now_ms` is the time since 1970.
    pub fn judge(
        &self,
        seen: &Observation,
        answer: &Answer<'_>,
        now_ms: i64,
    ) -> Result<(), Judgement> {
        self.apply(seen, answer, &self.facts(seen, answer, now_ms), now_ms)
    }

    /// Whether more of a stream cannot improve the result: the rules about the body hold, or a
    /// forbidden text has come.
    pub fn is_decided(&self, seen: &Observation, answer: &Answer<'_>, now_ms: i64) -> bool {
        let facts = self.facts(seen, answer, now_ms);
        answer.found.without
            || (self.body.must(answer).is_ok()
                && self.schemas.must(&facts).is_ok()
                && self.assertions.hold_for_body(&facts))
    }

    fn apply(
        &self,
        seen: &Observation,
        answer: &Answer<'_>,
        facts: &Facts<'_>,
        now_ms: i64,
    ) -> Result<(), Judgement> {
        let now_s = now_ms.div_euclid(1_000);
        self.headers.must(answer)?;
        self.body.must(answer)?;
        if self.is_graphql {
            graphql::must(facts)?;
        }
        self.schemas.must(facts)?;
        self.dns.must(seen, answer)?;
        self.certificate.must(seen, now_s)?;
        self.icmp.must(seen)?;
        self.latency.must(seen)?;
        self.assertions.must(facts)?;
        self.body.should(answer, answer.cut.then(|| self.assertions.denial()).flatten())?;
        self.headers.should(answer)?;
        self.schemas.should(facts)?;
        self.dns.should(seen)?;
        self.certificate.should(seen, now_s)?;
        self.icmp.should(seen)?;
        self.latency.should(seen)
    }

    fn facts<'a>(&self, seen: &'a Observation, answer: &Answer<'a>, now_ms: i64) -> Facts<'a> {
        let facts = Facts::new(seen, answer.headers, answer.body, answer.cut, now_ms);
        facts.with_values(answer.values).with_factor(self.factor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use std::time::Duration;

    fn judge(more: Value) -> Judge {
        let mut spec = json!({ "name": "a", "target": "https://example.com" });
        for (key, value) in more.as_object().expect("an object") {
            spec[key] = value.clone();
        }
        let spec = serde_json::from_value::<MonitorSpec>(spec).expect("a specification");
        assert_eq!(spec.check(), Vec::new());
        Judge::new(&spec).expect("good rules")
    }

    /// What an answer in 500 ms with a certificate for 10 days and an empty body is.
    fn judged(more: Value) -> Option<(Outcome, Reason)> {
        let mut seen = Observation::bare(Outcome::Ok, None, "");
        seen.phases.processing = Some(Duration::from_millis(500));
        seen.certificate_expires_s = Some(10 * 24 * 3600);
        let judgement = judge(more).judge(&seen, &Answer::default(), 0).err()?;
        Some((judgement.outcome, judgement.reason))
    }

    #[test]
    fn what_must_be_comes_before_what_had_better_be() {
        let expect = json!({ "body": "x", "certificate_days": 20, "latency": "400ms" });
        let warn = json!({ "certificate_days": 30, "latency": "300ms" });
        let mut spec = json!({ "expect": expect, "assert": ["false"], "warn": warn });
        let (fail, degraded) = (Outcome::Fail, Outcome::Degraded);
        for (section, field, ends) in [
            ("expect", "body", Some((fail, Reason::Body))),
            ("expect", "certificate_days", Some((fail, Reason::CertificateDays))),
            ("expect", "latency", Some((fail, Reason::Latency))),
            ("assert", "", Some((fail, Reason::Assertion))),
            ("warn", "certificate_days", Some((degraded, Reason::CertificateDays))),
            ("warn", "latency", Some((degraded, Reason::Latency))),
        ] {
            assert_eq!(judged(spec.clone()), ends, "{section}.{field}");
            if field.is_empty() {
                spec[section] = json!([]);
            } else if let Some(fields) = spec[section].as_object_mut() {
                fields.remove(field);
            }
        }
        assert_eq!(judged(spec), None);
    }

    #[test]
    fn only_what_a_rule_looks_at_is_wanted() {
        let wants = |more| judge(more).wants();
        let of = |body, headers| Wants { body, headers };
        assert_eq!(wants(json!({})), of(WantsBody::Count, false));
        assert_eq!(wants(json!({ "expect": { "body": "x" } })), of(WantsBody::Search, false));
        let headers = json!({ "expect": { "body_without": "x", "headers": { "a": "." } } });
        assert_eq!(wants(headers), of(WantsBody::Search, true));
        assert_eq!(wants(json!({ "expect": { "body_regex": "x" } })), of(WantsBody::Whole, false));
        let status = json!({ "assert": ["response.status == 200"] });
        assert_eq!(wants(status), of(WantsBody::Count, false));
        let both = json!({ "assert": ["response.json().a == response.headers.b"] });
        assert_eq!(wants(both), of(WantsBody::Whole, true));
    }
}
