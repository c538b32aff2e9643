//! Evaluates a probe's observation against the monitor's rules (step 3 in `ARCHITECTURE.md`).
//!
//! Probes only collect data. This module compares that data with the monitor's `expect`, `warn` and
//! `assert` sections, without I/O or a clock. It reports the first violated rule, in this order:
//!
//! 1. `expect`: status (before the body is read), headers, body (`body`, `body_without`,
//!    `body_regex`), GraphQL errors, schema, DNS response, certificate, loss, jitter, latency.
//! 2. `assert`, in the order given in the monitor.
//! 3. `warn`: truncated body, headers, schema, DNS response, certificate, loss, jitter, latency.
//!
//! Messages give the expected and actual values. Apart from GraphQL errors, they never quote the
//! response body, which may contain secrets.
//!
//! To add a rule, create a module with a type whose `new` reads the monitor spec, whose
//! `check_required` fails the check, and whose `check_warnings` degrades it. Then add it to
//! [`Evaluator::evaluate`].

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

/// The parts of the target's response that are not recorded in the [`Observation`].
#[derive(Debug, Clone, Copy, Default)]
pub struct Answer<'a> {
    /// Response headers with lowercase names, preserving order and duplicates. May be empty unless
    /// [`CaptureOptions::headers`] is set.
    pub headers: &'a [(String, String)],
    /// For HTTP, the decoded body as far as it was retained (see [`CaptureOptions::body`]). For
    /// TCP, all received bytes.
    pub body: &'a [u8],
    /// Whether the body was longer than the part that was read.
    pub cut: bool,
    /// Which search strings the [`BodyReader`] found in the body.
    pub found: Found,
    /// For DNS, the data of the NS and SOA records in the authority section.
    pub authority: &'a [String],
    /// For DNS, the number of additional records of the requested type that have no text
    /// representation.
    pub unwritten: usize,
    /// Values extracted by earlier steps of a flow.
    pub values: Option<&'a Values>,
}

/// The result of evaluating a response, with any extracted values and measurements.
#[derive(Debug)]
pub struct Findings {
    pub judged: Result<(), Judgement>,
    /// Whether the step's `until` condition is still false.
    pub is_pending: bool,
    /// Values extracted for later steps. Also set on failure, because the error message may contain
    /// them and cleanup steps need them.
    pub taken: Vec<(String, serde_json::Value)>,
    pub measurements: Measurements,
}

/// The parts of a response that a probe must capture to evaluate the monitor's rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Wants {
    pub body: WantsBody,
    /// Whether [`ResponseData::headers`] must be populated.
    pub headers: bool,
}

/// How much of the body a [`BodyReader`] needs to process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum WantsBody {
    /// Count the bytes and keep a sample.
    Count,
    /// Search for strings as the body streams in.
    Search,
    /// Buffer the entire body for evaluation.
    Whole,
}

/// A rule violation that fails or degrades a check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// Always `Fail` or `Degraded`.
    pub outcome: Outcome,
    pub reason: Reason,
    /// Human-readable description of the expected and actual values.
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

/// Evaluates responses against a monitor's compiled rules.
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
    /// Multiplier for the limits on evaluation steps and JSON values.
    factor: u64,
}

impl Judge {
    /// Compiles the rules in `spec`. On failure, the error identifies the invalid field.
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

    /// Returns the parts of the response that the rules need.
    pub fn wants(&self) -> Wants {
        Wants { body: self.body.wants(), headers: self.wants_headers }
    }

    /// Checks an HTTP status code. Called before the body is read.
    pub fn judge_status(&self, status: u16) -> Result<(), Judgement> {
        self.status.must(status)
    }

    /// Creates a reader for an HTTP response body.
    pub fn body_reader(&self) -> BodyReader<'_> {
        self.body.reader()
    }

    /// Evaluates a response and extracts values and measurements from it, parsing the body only
    /// once.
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

    /// Evaluates a response. `now_ms` is in milliseconds since the Unix epoch.
    pub fn judge(
        &self,
        seen: &Observation,
        answer: &Answer<'_>,
        now_ms: i64,
    ) -> Result<(), Judgement> {
        self.apply(seen, answer, &self.facts(seen, answer, now_ms), now_ms)
    }

    /// Returns `true` if reading more of a stream can't improve the result, because the body rules
    /// already pass or a forbidden string was found.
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

    /// Evaluates an empty response that took 500 ms and whose certificate expires in 10 days.
    fn judged(more: Value) -> Option<(Outcome, Reason)> {
        let mut seen = Observation::new(Outcome::Ok, None, "");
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
