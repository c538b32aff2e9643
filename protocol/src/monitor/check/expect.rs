//! Validates the `expect` and `warn` sections.
//!
//! Expectations that do not apply to the monitor's kind are rejected, because they could never fail
//! and would give false confidence.

use super::{Problems, tls};
use crate::limits;
use crate::monitor::{Expect, Kind, Method, MonitorSpec, Percentage, StatusRange};
use crate::schema::Schema;
use std::collections::BTreeMap;

const HEAD_HAS_NO_BODY_MESSAGE: &str =
    "cannot be used with HEAD requests, because the response has no body";
const HTTP_ONLY: &[Kind] = &[Kind::Http];
const DNS_ONLY: &[Kind] = &[Kind::Dns];
const ICMP_ONLY: &[Kind] = &[Kind::Icmp];

pub(super) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    check_supported_fields(spec, problems);
    check_latency(spec, problems);
    check_certificate_expiry(spec, problems);
    if spec.kind == Kind::Http {
        check_status(&spec.expect.status, problems);
        check_body(spec, problems);
        check_headers("expect.headers", &spec.expect.headers, problems);
        check_headers("warn.headers", &spec.warn.headers, problems);
        check_schemas(spec, problems);
    }
}

/// Rejects fields that the monitor's kind does not support.
fn check_supported_fields(spec: &MonitorSpec, problems: &mut Problems) {
    let expect = &spec.expect;
    let warn = &spec.warn;
    for (field, is_set, kinds) in [
        ("expect.status", expect.status != Expect::default().status, HTTP_ONLY),
        ("expect.body", expect.body.is_some(), HTTP_ONLY),
        ("expect.body_without", expect.body_without.is_some(), HTTP_ONLY),
        ("expect.body_regex", expect.body_regex.is_some(), HTTP_ONLY),
        ("expect.headers", !expect.headers.is_empty(), HTTP_ONLY),
        ("expect.schema", expect.schema.is_some(), HTTP_ONLY),
        ("expect.first_byte", expect.first_byte.is_some(), HTTP_ONLY),
        ("warn.schema", warn.schema.is_some(), HTTP_ONLY),
        ("warn.headers", !warn.headers.is_empty(), HTTP_ONLY),
        ("warn.first_byte", warn.first_byte.is_some(), HTTP_ONLY),
        ("expect.loss", expect.loss.is_some(), ICMP_ONLY),
        ("expect.jitter", expect.jitter.is_some(), ICMP_ONLY),
        ("expect.rcode", !expect.rcode.is_empty(), DNS_ONLY),
        ("expect.answers", !expect.answers.is_empty(), DNS_ONLY),
        ("expect.answers_only", expect.answers_only, DNS_ONLY),
        ("expect.ttl", expect.ttl.is_some(), DNS_ONLY),
        ("expect.authoritative", expect.authoritative.is_some(), DNS_ONLY),
        ("expect.authority", !expect.authority.is_empty(), DNS_ONLY),
        ("warn.loss", warn.loss.is_some(), ICMP_ONLY),
        ("warn.jitter", warn.jitter.is_some(), ICMP_ONLY),
        ("warn.ttl", warn.ttl.is_some(), DNS_ONLY),
    ] {
        let [kind] = kinds else { continue };
        problems.require(
            !is_set || spec.kind == *kind,
            field,
            format!("is only supported for {} checks", kind.as_str()),
        );
    }
}

fn check_latency(spec: &MonitorSpec, problems: &mut Problems) {
    for (field, latency) in [
        ("expect.latency", spec.expect.latency),
        ("warn.latency", spec.warn.latency),
        ("expect.first_byte", spec.expect.first_byte),
        ("warn.first_byte", spec.warn.first_byte),
    ] {
        let Some(latency) = latency else { continue };
        problems.require_within_timeout(field, latency, spec.timeout());
    }
}

fn check_certificate_expiry(spec: &MonitorSpec, problems: &mut Problems) {
    for (field, days) in [
        ("expect.certificate_days", spec.expect.certificate_days),
        ("expect.chain_days", spec.expect.chain_days),
        ("warn.certificate_days", spec.warn.certificate_days),
        ("warn.chain_days", spec.warn.chain_days),
    ] {
        let Some(days) = days else { continue };
        problems.require_range(field, days, 1..=3_650);
        problems.require(tls::uses_tls(spec), field, "is only supported for checks that use TLS");
    }

    for (field, percentage) in [
        ("expect.certificate_share", spec.expect.certificate_share),
        ("expect.chain_share", spec.expect.chain_share),
        ("warn.certificate_share", spec.warn.certificate_share),
        ("warn.chain_share", spec.warn.chain_share),
    ] {
        let Some(percentage) = percentage else { continue };
        problems.require_range(field, percentage, Percentage(1)..=Percentage(90));
        problems.require(tls::uses_tls(spec), field, "is only supported for checks that use TLS");
    }
}

fn check_status(status: &[StatusRange], problems: &mut Problems) {
    problems.require(
        (1..=limits::MAX_STATUS_RANGES).contains(&status.len()),
        "expect.status",
        "must contain 1 to 32 status codes or ranges",
    );
}

fn check_body(spec: &MonitorSpec, problems: &mut Problems) {
    let expect = &spec.expect;
    for (field, text) in [
        ("expect.body", &expect.body),
        ("expect.body_without", &expect.body_without),
        ("expect.body_regex", &expect.body_regex),
    ] {
        let Some(text) = text else { continue };
        let has_valid_length = (1..=limits::MAX_PATTERN_BYTES).contains(&text.len());
        problems.require(has_valid_length, field, "must be 1 to 1024 bytes");
        problems.require(spec.http.method != Method::Head, field, HEAD_HAS_NO_BODY_MESSAGE);
        if field == "expect.body_regex" && has_valid_length {
            problems.check_pattern(field, text);
        }
    }
}

fn check_schemas(spec: &MonitorSpec, problems: &mut Problems) {
    for (field, schema) in
        [("expect.schema", &spec.expect.schema), ("warn.schema", &spec.warn.schema)]
    {
        let Some(schema) = schema else { continue };
        problems.require(spec.http.method != Method::Head, field, HEAD_HAS_NO_BODY_MESSAGE);
        if let Err(error) = Schema::compile(schema) {
            problems.require(false, field, error.to_string());
        }
    }
}

fn check_headers(field: &str, headers: &BTreeMap<String, String>, problems: &mut Problems) {
    if headers.len() > limits::MAX_HEADERS {
        return problems.require(false, field, "must contain at most 64 headers");
    }
    let total_bytes: usize = headers.iter().map(|(name, value)| name.len() + value.len()).sum();
    if total_bytes > limits::MAX_HEADER_BYTES {
        return problems.require(false, field, "must be at most 16384 bytes in total");
    }

    let mut seen_names: Vec<String> = Vec::with_capacity(headers.len());
    for (name, pattern) in headers {
        let field = format!("{field}.{name}");
        problems.require(
            super::http::is_header_name(name),
            &field,
            "must be a valid HTTP header name",
        );
        let name = name.to_ascii_lowercase();
        problems.require(
            !seen_names.contains(&name),
            &field,
            "duplicates another header (header names are case-insensitive)",
        );
        seen_names.push(name);
        problems.check_pattern(&field, pattern);
    }
}
