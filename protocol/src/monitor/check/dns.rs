//! Validates a DNS monitor's target, `dns` section and expected response.

use super::Problems;
use super::target::{check_host, check_tls_host};
use crate::dns::{DomainName, RecordData, authority_type, is_rcode};
use crate::egress::{parse_endpoint, parse_url};
use crate::limits;
use crate::monitor::{DnsTransport, MonitorSpec, RecordType};
use std::net::IpAddr;

pub(crate) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    check_target(spec, problems);
    check_server(spec, problems);
    check_expected_response(spec, problems);
    check_record_data("expect.authority", &spec.expect.authority, authority_type, problems);
}

fn check_target(spec: &MonitorSpec, problems: &mut Problems) {
    if spec.target.parse::<IpAddr>().is_ok() {
        return problems.require(
            spec.dns.record == RecordType::Ptr,
            "target",
            "must be a domain name; to look up an IP address, set dns.record to PTR",
        );
    }
    if spec.target.contains("://") {
        let message = "must be a domain name, such as example.com, not a URL";
        return problems.require(false, "target", message);
    }
    if let Err(error) = spec.target.parse::<DomainName>() {
        problems.require(false, "target", error.to_string());
    }
}

fn check_server(spec: &MonitorSpec, problems: &mut Problems) {
    let (dns, field) = (&spec.dns, "dns.server");
    let Some(server) = &dns.server else {
        problems.require(
            !dns.transport.is_encrypted(),
            field,
            "is required when dns.transport is tls, https or quic",
        );
        return problems.require(
            spec.network.addresses.is_empty(),
            "network.addresses",
            "requires dns.server to be set",
        );
    };

    if server.len() > limits::MAX_TARGET_BYTES {
        return problems.require(false, field, "must be at most 2048 bytes");
    }

    if dns.transport == DnsTransport::Https && server.contains("://") {
        match parse_url(server) {
            Err(error) => problems.require(false, field, error.to_string()),
            Ok(url) => {
                problems.require(url.scheme() == "https", field, "must be an https URL");
                let has_query_or_template = url.query().is_some() || server.contains(['{', '}']);
                problems.require(
                    !has_query_or_template,
                    field,
                    "must be a URL without a query string or URI template",
                );
                check_host(&url, field, problems);
                check_tls_host(&url, field, problems);
            }
        }
        return;
    }

    match parse_endpoint(server) {
        Err(error) => problems.require(false, field, error.to_string()),
        Ok(endpoint) => {
            check_host(&endpoint.url, field, problems);
            check_tls_host(&endpoint.url, field, problems);
        }
    }
}

fn check_expected_response(spec: &MonitorSpec, problems: &mut Problems) {
    let expect = &spec.expect;
    if expect.rcode.len() > limits::MAX_DNS_EXPECTATIONS {
        problems.require(false, "expect.rcode", "must contain at most 32 codes");
    } else {
        for (index, rcode) in expect.rcode.iter().enumerate() {
            let field = format!("expect.rcode[{index}]");
            problems.require(
                is_rcode(rcode),
                &field,
                "must be an uppercase DNS response code, such as NOERROR or NXDOMAIN",
            );
            problems.require(
                !expect.rcode[..index].contains(rcode),
                &field,
                "must not be a duplicate",
            );
        }
    }

    check_record_data("expect.answers", &expect.answers, |_| spec.dns.record, problems);
    for (field, ttl) in [("expect.ttl", expect.ttl), ("warn.ttl", spec.warn.ttl)] {
        if let Some(ttl) = ttl {
            let is_whole_seconds = ttl.0.subsec_nanos() == 0;
            problems.require(
                is_whole_seconds && (1..=limits::MAX_DNS_TTL_SECS).contains(&ttl.0.as_secs()),
                field,
                format!("must be a whole number of seconds between 1s and 2147483647s, not {ttl}"),
            );
        }
    }
}

fn check_record_data(
    field: &str,
    data: &[String],
    record_type_of: impl Fn(&str) -> RecordType,
    problems: &mut Problems,
) {
    if data.len() > limits::MAX_DNS_EXPECTATIONS {
        return problems.require(false, field, "must contain at most 32 records");
    }
    for (index, text) in data.iter().enumerate() {
        let field = format!("{field}[{index}]");
        if text.len() > limits::MAX_DNS_DATA_BYTES {
            problems.require(false, &field, "must be at most 4096 bytes");
        } else if let Err(error) = RecordData::parse(record_type_of(text), text) {
            problems.require(false, &field, error.to_string());
        }
    }
}
