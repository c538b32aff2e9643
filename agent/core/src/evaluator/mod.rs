//! Evaluates a probe's observation against the monitor's rules (step 3 in `ARCHITECTURE.md`).
//!
//! Probes only collect data. This module compares that data with the monitor's `expect`, `warn` and
//! `assert` sections, without I/O or a clock. It reports the first violated rule, in this order:
//!
//! 1. `expect`: status (before the body is read), headers, body (`body`, `body_without`,
//!    `body_regex`), GraphQL errors, schema, DNS response, certificate, loss, jitter, latency.
//! 2. `assert`, in the order given in the monitor.
//! 3. `warn`: assertions, truncated body, headers, schema, DNS response, certificate, loss, jitter,
//!    latency. Assertions come first, so that a long-lasting certificate warning can't hide them.
//!
//! Messages give the expected and actual values. Apart from GraphQL errors and status words such as
//! `Degraded`, they never quote the response body, which may contain secrets.
//!
//! To add a rule, create a module with a type whose `new` reads the monitor spec, whose
//! `check_required` fails the check, and whose `check_warnings` degrades it. Then add it to
//! [`Evaluator::evaluate`].

mod addresses;
mod assertions;
mod body;
mod certificate;
mod challenge;
mod charset;
mod dns;
mod graphql;
mod headers;
mod icmp;
mod latency;
mod schema;
mod status;

pub use addresses::merge_address_results;
pub use body::{BodyMatches, BodyReader};
use hyperverge_protocol::expression::{Facts, Values};
use hyperverge_protocol::failure::{FailureMessage, MessageMetadata};
use hyperverge_protocol::limits::LARGE_BODY_FACTOR;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Measurements, Observation, Outcome, Reason};
use hyperverge_protocol::problem::FieldProblem;

/// The parts of the target's response that are not recorded in the [`Observation`].
#[derive(Debug, Clone, Copy, Default)]
pub struct ResponseData<'a> {
    /// Response headers with lowercase names, preserving order and duplicates. May be empty unless
    /// [`CaptureOptions::headers`] is set.
    pub headers: &'a [(String, String)],
    /// For HTTP, the decoded body as far as it was retained (see [`CaptureOptions::body`]). For
    /// TCP, all received bytes.
    pub body: &'a [u8],
    /// Whether the body was longer than the part that was read.
    pub is_truncated: bool,
    /// Which search strings the [`BodyReader`] found in the body.
    pub matches: BodyMatches,
    /// For DNS, the data of the NS and SOA records in the authority section.
    pub authority: &'a [String],
    /// For DNS, the number of additional records of the requested type that have no text
    /// representation.
    pub opaque_record_count: usize,
    /// Values extracted by earlier steps of a flow.
    pub values: Option<&'a Values>,
}

/// The result of evaluating a response, with any extracted values and measurements.
#[derive(Debug)]
pub struct Evaluation {
    pub result: Result<(), Violation>,
    /// Whether the step's `until` condition is still false.
    pub is_pending: bool,
    /// Values extracted for later steps. Also set on failure, because the error message may contain
    /// them and cleanup steps need them.
    pub extracted_values: Vec<(String, serde_json::Value)>,
    pub measurements: Measurements,
}

/// The parts of a response that a probe must capture to evaluate the monitor's rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CaptureOptions {
    pub body: BodyCapture,
    /// Whether [`ResponseData::headers`] must be populated.
    pub headers: bool,
}

/// How much of the body a [`BodyReader`] needs to process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum BodyCapture {
    /// Count the bytes and keep a sample.
    Count,
    /// Search for strings as the body streams in.
    Search,
    /// Buffer the entire body for evaluation.
    Buffer,
}

/// A rule violation that fails or degrades a check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// `Fail` or `Degraded`, except that a firewall's challenge can be `Unsupported`.
    pub outcome: Outcome,
    pub reason: Reason,
    /// Human-readable description of the expected and actual values.
    pub message: String,
    pub metadata: Box<MessageMetadata>,
}

impl Violation {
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
pub struct Evaluator {
    challenge: challenge::ChallengeRule,
    status: status::StatusRule,
    headers: headers::HeaderRules,
    body: body::BodyRules,
    latency: latency::LatencyRules,
    certificate: certificate::CertificateRules,
    icmp: icmp::IcmpRules,
    assertions: assertions::Assertions,
    schemas: schema::SchemaRules,
    dns: dns::DnsRules,
    needs_headers: bool,
    is_graphql: bool,
    /// Multiplier for the limits on evaluation steps and JSON values.
    limit_multiplier: u64,
}

impl Evaluator {
    /// Compiles the rules in `spec`. On failure, the error identifies the invalid field.
    pub fn new(spec: &MonitorSpec) -> Result<Self, FieldProblem> {
        let assertions = assertions::Assertions::new(spec)?;
        let headers = headers::HeaderRules::new(spec)?;
        let schemas = schema::SchemaRules::new(spec)?;
        let inputs = assertions.required_inputs();
        let is_graphql = spec.http.graphql.is_some();
        Ok(Self {
            challenge: challenge::ChallengeRule::new(spec),
            status: status::StatusRule::new(spec),
            needs_headers: !headers.is_empty() || inputs.headers,
            headers,
            body: body::BodyRules::new(spec, inputs.body || is_graphql || !schemas.is_empty())?,
            is_graphql,
            limit_multiplier: if spec.http.takes_large_body() { LARGE_BODY_FACTOR } else { 1 },
            schemas,
            latency: latency::LatencyRules::new(spec),
            certificate: certificate::CertificateRules::new(spec),
            icmp: icmp::IcmpRules::new(spec),
            assertions,
            dns: dns::DnsRules::new(spec)?,
        })
    }

    /// Returns the parts of the response that the rules need.
    pub fn capture_options(&self) -> CaptureOptions {
        CaptureOptions { body: self.body.capture_mode(), headers: self.needs_headers }
    }

    /// Checks that a response doesn't come from a firewall. `header` looks up one of its headers.
    pub fn check_challenge<'a>(
        &self,
        status: u16,
        header: impl Fn(&'static str) -> Option<&'a [u8]>,
    ) -> Result<(), Violation> {
        self.challenge.check(status, self.status.accepts(status), header)
    }

    /// Checks an HTTP status code. Called before the body is read.
    pub fn check_status(&self, status: u16) -> Result<(), Violation> {
        self.status.check_required(status)
    }

    /// Returns `true` if [`Self::explain_status`] needs the body of an unexpected status.
    pub fn needs_error_body(&self) -> bool {
        self.is_graphql
    }

    /// Returns the cause that the server gave for an unexpected status, if the protocol has one.
    pub fn explain_status(
        &self,
        observation: &Observation,
        response: &ResponseData<'_>,
        now_ms: i64,
    ) -> Option<String> {
        let facts =
            self.is_graphql.then(|| self.expression_context(observation, response, now_ms))?;
        graphql::describe_errors(facts.body_as_json().ok()?).map(|message| message.text)
    }

    /// Creates a reader for an HTTP response body.
    pub fn body_reader(&self) -> BodyReader<'_> {
        self.body.reader()
    }

    /// Evaluates a response and extracts values and measurements from it, parsing the body only
    /// once.
    pub fn evaluate_and_extract(
        &self,
        observation: &Observation,
        response: &ResponseData<'_>,
        now_ms: i64,
    ) -> Evaluation {
        let facts = self.expression_context(observation, response, now_ms);
        let assertions = &self.assertions;
        let until_result = assertions.check_until(&facts);
        let mut extracted_values = Vec::new();
        let is_pending = until_result.is_err();
        let mut result =
            until_result.and_then(|()| self.check_rules(observation, response, &facts, now_ms));

        for value in assertions.extract_values(&facts) {
            match value {
                Ok(value) => extracted_values.push(value),
                Err(_)
                    if result
                        .as_ref()
                        .is_err_and(|violation| violation.outcome == Outcome::Fail) => {}
                Err(failure) => result = Err(failure),
            }
        }
        Evaluation {
            result,
            is_pending,
            extracted_values,
            measurements: assertions.measure(&facts),
        }
    }

    /// Evaluates a response. `now_ms` is in milliseconds since the Unix epoch.
    pub fn evaluate(
        &self,
        observation: &Observation,
        response: &ResponseData<'_>,
        now_ms: i64,
    ) -> Result<(), Violation> {
        self.check_rules(
            observation,
            response,
            &self.expression_context(observation, response, now_ms),
            now_ms,
        )
    }

    /// Returns `true` if reading more of a stream can't improve the result, because the body rules
    /// already pass or a forbidden string was found.
    pub fn can_stop_reading(
        &self,
        observation: &Observation,
        response: &ResponseData<'_>,
        now_ms: i64,
    ) -> bool {
        let facts = self.expression_context(observation, response, now_ms);
        if self.is_graphql && graphql::check_required(&facts).is_err() {
            // Wait for a complete result, because a stream may start with keep-alive comments.
            return facts.body_as_json().is_ok();
        }
        response.matches.has_forbidden
            || (self.body.check_required(response).is_ok()
                && self.schemas.check_required(&facts).is_ok()
                && self.assertions.body_assertions_pass(&facts))
    }

    fn check_rules(
        &self,
        observation: &Observation,
        response: &ResponseData<'_>,
        facts: &Facts<'_>,
        now_ms: i64,
    ) -> Result<(), Violation> {
        let now_s = now_ms.div_euclid(1_000);

        self.headers.check_required(response)?;
        self.body.check_required(response)?;
        if self.is_graphql {
            graphql::check_required(facts)?;
        }
        self.schemas.check_required(facts)?;
        self.dns.check_required(observation, response)?;
        self.certificate.check_required(observation, now_s)?;
        self.icmp.check_required(observation)?;
        self.latency.check_required(observation)?;
        self.assertions.check_required(facts)?;

        self.assertions.check_warnings(facts)?;
        self.body.check_warnings(
            response,
            response.is_truncated.then(|| self.assertions.first_negative_assertion()).flatten(),
        )?;
        self.headers.check_warnings(response)?;
        self.schemas.check_warnings(facts)?;
        self.dns.check_warnings(observation)?;
        self.certificate.check_warnings(observation, now_s)?;
        self.icmp.check_warnings(observation)?;
        self.latency.check_warnings(observation)
    }

    fn expression_context<'a>(
        &self,
        observation: &'a Observation,
        response: &ResponseData<'a>,
        now_ms: i64,
    ) -> Facts<'a> {
        let event = self.is_graphql.then_some(response.body).and_then(graphql::first_event);
        let body = event.unwrap_or(response.body);
        let is_truncated = response.is_truncated && event.is_none();
        let facts = Facts::new(observation, response.headers, body, is_truncated, now_ms);
        facts.with_values(response.values).with_factor(self.limit_multiplier)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use std::time::Duration;

    fn evaluator_with(overrides: Value) -> Evaluator {
        let mut spec = json!({ "name": "a", "target": "https://example.com" });
        for (key, value) in overrides.as_object().expect("an object") {
            spec[key] = value.clone();
        }
        let spec = serde_json::from_value::<MonitorSpec>(spec).expect("a specification");
        assert_eq!(spec.check(), Vec::new());
        Evaluator::new(&spec).expect("good rules")
    }

    /// Evaluates an empty response that took 500 ms and whose certificate expires in 10 days.
    fn evaluate_sample(overrides: Value) -> Option<(Outcome, Reason)> {
        let mut observation = Observation::new(Outcome::Ok, None, "");
        observation.phases.processing = Some(Duration::from_millis(500));
        observation.certificate_expires_s = Some(10 * 24 * 3600);
        let violation =
            evaluator_with(overrides).evaluate(&observation, &ResponseData::default(), 0).err()?;
        Some((violation.outcome, violation.reason))
    }

    #[test]
    fn failure_rules_take_precedence_over_warning_rules() {
        let expect = json!({ "body": "x", "certificate_days": 20, "latency": "400ms" });
        let warn = json!({ "assert": ["false"], "certificate_days": 30, "latency": "300ms" });
        let mut spec = json!({ "expect": expect, "assert": ["false"], "warn": warn });
        let fail = Outcome::Fail;
        let degraded = Outcome::Degraded;
        for (section, field, expected) in [
            ("expect", "body", Some((fail, Reason::Body))),
            ("expect", "certificate_days", Some((fail, Reason::CertificateDays))),
            ("expect", "latency", Some((fail, Reason::Latency))),
            ("assert", "", Some((fail, Reason::Assertion))),
            ("warn", "assert", Some((degraded, Reason::Assertion))),
            ("warn", "certificate_days", Some((degraded, Reason::CertificateDays))),
            ("warn", "latency", Some((degraded, Reason::Latency))),
        ] {
            assert_eq!(evaluate_sample(spec.clone()), expected, "{section}.{field}");
            if field.is_empty() {
                spec[section] = json!([]);
            } else if let Some(fields) = spec[section].as_object_mut() {
                fields.remove(field);
            }
        }
        assert_eq!(evaluate_sample(spec), None);
    }

    #[test]
    fn body_and_headers_are_captured_only_when_rules_need_them() {
        let options_for = |overrides| evaluator_with(overrides).capture_options();
        let options = |body, headers| CaptureOptions { body, headers };
        assert_eq!(options_for(json!({})), options(BodyCapture::Count, false));
        assert_eq!(
            options_for(json!({ "expect": { "body": "x" } })),
            options(BodyCapture::Search, false)
        );
        let headers = json!({ "expect": { "body_without": "x", "headers": { "a": "." } } });
        assert_eq!(options_for(headers), options(BodyCapture::Search, true));
        assert_eq!(
            options_for(json!({ "expect": { "body_regex": "x" } })),
            options(BodyCapture::Buffer, false)
        );
        let status = json!({ "assert": ["response.status == 200"] });
        assert_eq!(options_for(status), options(BodyCapture::Count, false));
        let body_and_headers = json!({ "assert": ["response.json().a == response.headers.b"] });
        let warning = json!({ "warn": body_and_headers });
        assert_eq!(options_for(warning), options(BodyCapture::Buffer, true));
        assert_eq!(options_for(body_and_headers), options(BodyCapture::Buffer, true));
    }
}
