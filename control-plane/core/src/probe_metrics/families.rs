//! Defines each probe metric and how its value is extracted from a check result.

use super::ProbeSample;
use hyperverge_protocol::monitor::Kind;
use std::time::Duration;

/// A Prometheus metric family of type gauge.
#[derive(Debug)]
pub(super) struct MetricFamily {
    pub(super) name: &'static str,
    pub(super) help: &'static str,
    /// Extracts the values from a sample. Multiple values are distinguished by an extra label.
    pub(super) values: fn(&ProbeSample) -> Vec<LabelledValue<'_>>,
}

type LabelledValue<'a> = (Option<(&'static str, &'a str)>, Option<f64>);

/// All metric families, in output order.
pub(super) static FAMILIES: [MetricFamily; 12] = [
    MetricFamily {
        name: "probe_success",
        help: "1 if the check succeeded or was degraded, and 0 if it failed.",
        values: |sample| single_value(Some(bool_to_gauge(sample.is_success))),
    },
    MetricFamily {
        name: "probe_good_checks_ratio",
        help: "Success rate over the last 64 checks, or 0 while the region is down. Requires \
               `policy.failure_rate`.",
        values: |sample| single_value(sample.success_ratio),
    },
    MetricFamily {
        name: "probe_measurement",
        help: "A custom measurement, labelled by `name`.",
        values: |sample| {
            sample
                .measurements
                .iter()
                .map(|(name, value)| (Some(("name", name)), Some(value)))
                .collect()
        },
    },
    MetricFamily {
        name: "probe_duration_seconds",
        help: "Duration of the check in seconds.",
        values: |sample| single_value(Some(sample.duration.as_secs_f64())),
    },
    MetricFamily {
        name: "probe_dns_lookup_time_seconds",
        help: "Duration of the DNS lookup in seconds.",
        values: |sample| single_value(Some(seconds_or_zero(sample.phases.resolve))),
    },
    MetricFamily {
        name: "probe_ip_protocol",
        help: "IP version used for the check (4 or 6).",
        values: |sample| {
            single_value(sample.address.map(|address| if address.is_ipv6() { 6.0 } else { 4.0 }))
        },
    },
    MetricFamily {
        name: "probe_http_duration_seconds",
        help: "Seconds spent in each `phase` (resolve, connect, tls, processing and transfer), \
               summed over redirects.",
        values: http_phases,
    },
    MetricFamily {
        name: "probe_http_status_code",
        help: "HTTP status code of the final response, or 0 if there was no response.",
        values: |sample| http_only_value(sample, || sample.status.unwrap_or_default() as f64),
    },
    MetricFamily {
        name: "probe_http_version",
        help: "HTTP version of the final response, or 0 if there was no response.",
        values: |sample| http_only_value(sample, || sample.http_version.unwrap_or_default()),
    },
    MetricFamily {
        name: "probe_http_ssl",
        help: "1 if the final response used TLS, and 0 if it did not or there was no response.",
        values: |sample| {
            http_only_value(sample, || bool_to_gauge(sample.is_tls && sample.status.is_some()))
        },
    },
    MetricFamily {
        name: "probe_ssl_earliest_cert_expiry",
        help: "Earliest expiry in the certificate chain, as a Unix timestamp.",
        values: |sample| single_value(sample.certificate_expires_s.map(|at| at as f64)),
    },
    MetricFamily {
        name: "probe_icmp_duration_seconds",
        help: "Seconds for each `phase`: the DNS lookup (resolve) and the mean round trip (rtt).",
        values: icmp_phases,
    },
];

fn single_value(value: Option<f64>) -> Vec<LabelledValue<'static>> {
    vec![(None, value)]
}

fn http_only_value(sample: &ProbeSample, value: impl Fn() -> f64) -> Vec<LabelledValue<'_>> {
    single_value((sample.kind == Kind::Http).then(value))
}

fn http_phases(sample: &ProbeSample) -> Vec<LabelledValue<'_>> {
    if sample.kind != Kind::Http {
        return Vec::new();
    }
    let phases = &sample.phases;
    let durations = [
        ("resolve", phases.resolve),
        ("connect", phases.connect),
        ("tls", phases.tls),
        ("processing", phases.processing),
        ("transfer", phases.transfer),
    ];
    durations
        .map(|(phase, duration)| (Some(("phase", phase)), Some(seconds_or_zero(duration))))
        .into()
}

fn icmp_phases(sample: &ProbeSample) -> Vec<LabelledValue<'_>> {
    if sample.kind != Kind::Icmp {
        return Vec::new();
    }
    let durations = [("resolve", sample.phases.resolve), ("rtt", sample.phases.processing)];
    durations
        .map(|(phase, duration)| (Some(("phase", phase)), Some(seconds_or_zero(duration))))
        .into()
}

fn bool_to_gauge(value: bool) -> f64 {
    if value { 1.0 } else { 0.0 }
}

/// Converts a phase duration to seconds, using zero for a phase that didn't occur.
fn seconds_or_zero(duration: Option<Duration>) -> f64 {
    duration.unwrap_or_default().as_secs_f64()
}
