//! Defines each probe metric and how its value is extracted from a check result.

use super::Reading;
use hyperverge_protocol::monitor::Kind;
use std::time::Duration;

/// A Prometheus metric family of type gauge.
#[derive(Debug)]
pub(super) struct Family {
    pub(super) name: &'static str,
    pub(super) help: &'static str,
    /// Extracts the values from a sample. Multiple values are distinguished by an extra label.
    pub(super) values: fn(&Reading) -> Vec<Value<'_>>,
}

type Value<'a> = (Option<(&'static str, &'a str)>, Option<f64>);

/// All metric families, in output order.
pub(super) static FAMILIES: [Family; 12] = [
    Family {
        name: "probe_success",
        help: "Whether the check succeeded.",
        values: |one| only(Some(flag(one.is_success))),
    },
    Family {
        name: "probe_good_checks_ratio",
        help: "Share of the recent checks that succeeded; 0 while the region is down.",
        values: |one| only(one.good_share),
    },
    Family {
        name: "probe_measurement",
        help: "A number that the monitor measures in the answer.",
        values: |one| {
            one.measurements
                .iter()
                .map(|(name, value)| (Some(("name", name)), Some(value)))
                .collect()
        },
    },
    Family {
        name: "probe_duration_seconds",
        help: "How long the check took.",
        values: |one| only(Some(one.took.as_secs_f64())),
    },
    Family {
        name: "probe_dns_lookup_time_seconds",
        help: "How long the lookup of the target's name took.",
        values: |one| only(Some(seconds(one.phases.resolve))),
    },
    Family {
        name: "probe_ip_protocol",
        help: "4 or 6, the version of IP that was used.",
        values: |one| only(one.address.map(|address| if address.is_ipv6() { 6.0 } else { 4.0 })),
    },
    Family {
        name: "probe_http_duration_seconds",
        help: "Duration by phase, summed over redirects.",
        values: http_phases,
    },
    Family {
        name: "probe_http_status_code",
        help: "Status of the last answer; 0 without an answer.",
        values: |one| http(one, || one.status.unwrap_or_default() as f64),
    },
    Family {
        name: "probe_http_version",
        help: "HTTP version of the last answer; 0 without an answer.",
        values: |one| http(one, || one.http_version.unwrap_or_default()),
    },
    Family {
        name: "probe_http_ssl",
        help: "Whether the last answer came over TLS.",
        values: |one| http(one, || flag(one.is_tls && one.status.is_some())),
    },
    Family {
        name: "probe_ssl_earliest_cert_expiry",
        help: "When the first certificate of the chain expires, Unix time.",
        values: |one| only(one.expires_s.map(|at| at as f64)),
    },
    Family {
        name: "probe_icmp_duration_seconds",
        help: "Duration by phase; rtt is the mean round trip.",
        values: icmp_phases,
    },
];

fn only(value: Option<f64>) -> Vec<Value<'static>> {
    vec![(None, value)]
}

fn http(one: &Reading, value: impl Fn() -> f64) -> Vec<Value<'_>> {
    only((one.kind == Kind::Http).then(value))
}

fn http_phases(one: &Reading) -> Vec<Value<'_>> {
    if one.kind != Kind::Http {
        return Vec::new();
    }
    let phases = &one.phases;
    let all = [
        ("resolve", phases.resolve),
        ("connect", phases.connect),
        ("tls", phases.tls),
        ("processing", phases.processing),
        ("transfer", phases.transfer),
    ];
    all.map(|(phase, took)| (Some(("phase", phase)), Some(seconds(took)))).into()
}

fn icmp_phases(one: &Reading) -> Vec<Value<'_>> {
    if one.kind != Kind::Icmp {
        return Vec::new();
    }
    let all = [("resolve", one.phases.resolve), ("rtt", one.phases.processing)];
    all.map(|(phase, took)| (Some(("phase", phase)), Some(seconds(took)))).into()
}

fn flag(is_so: bool) -> f64 {
    if is_so { 1.0 } else { 0.0 }
}

/// Converts a phase duration to seconds, using zero for a phase that didn't occur.
fn seconds(took: Option<Duration>) -> f64 {
    took.unwrap_or_default().as_secs_f64()
}
