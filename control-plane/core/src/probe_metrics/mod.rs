//! Exposes the latest result for each monitor and region as `blackbox_exporter` metrics.
//!
//! The metrics have the same names, types and meanings, so existing `blackbox_exporter` dashboards
//! and alerts keep working. To add a metric, add an entry to `families.rs` and document it in
//! `docs/reference/metrics.md`.

mod families;
mod info;

pub use info::Gauge;

use families::FAMILIES;
use hyperverge_protocol::monitor::Kind;
use hyperverge_protocol::outcome::{Details, Measurements, Outcome, Phases};
use std::fmt::Write;
use std::net::SocketAddr;
use std::time::Duration;

/// Number of results per output chunk, which keeps each chunk within a few hundred kilobytes.
const PART: usize = 1_000;

/// A monitor's latest check result in one region.
#[derive(Debug, Clone)]
pub struct Newest {
    pub kind: Kind,
    pub outcome: Outcome,
    /// Total duration of the check.
    pub took: Duration,
    pub phases: Phases,
    /// The address that was connected to, or the last address attempted.
    pub address: Option<SocketAddr>,
    /// Protocol-specific status, such as the HTTP status code.
    pub status: Option<i64>,
    pub certificate_expires_s: Option<i64>,
    pub details: Option<Details>,
    /// Fraction of the region's recent checks that succeeded, or `None` if the failure rate rule is
    /// disabled.
    pub good_share: Option<f64>,
}

/// A check result with its Prometheus labels, ready for encoding.
#[derive(Debug, Clone)]
pub struct Reading {
    /// Escaped labels, in the form `monitor="…",region="…"`.
    labels: String,
    kind: Kind,
    is_success: bool,
    good_share: Option<f64>,
    took: Duration,
    phases: Phases,
    address: Option<SocketAddr>,
    status: Option<i64>,
    http_version: Option<f64>,
    is_tls: bool,
    expires_s: Option<i64>,
    measurements: Measurements,
}

impl Reading {
    /// Creates a sample, or returns `None` if the target wasn't checked because the agent's host
    /// forbids or doesn't support the check.
    pub fn new(monitor: &str, region: &str, newest: Newest) -> Option<Self> {
        let is_success = match newest.outcome {
            Outcome::Ok | Outcome::Degraded => true,
            Outcome::Fail => false,
            Outcome::Policy | Outcome::Unsupported => return None,
        };

        let Details { http, tls, measurements, .. } = newest.details.unwrap_or_default();
        Some(Self {
            labels: format!("monitor=\"{}\",region=\"{}\"", escaped(monitor), escaped(region)),
            kind: newest.kind,
            is_success,
            good_share: newest.good_share,
            took: newest.took,
            phases: newest.phases,
            address: newest.address,
            status: newest.status,
            http_version: http.and_then(|http| http.version.parse().ok()),
            is_tls: tls.is_some(),
            measurements,
            expires_s: tls.map(|tls| tls.chain_expires_s).or(newest.certificate_expires_s),
        })
    }
}

/// Escapes a label value for the Prometheus text format, in which only quotes, backslashes and
/// newlines are special.
fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

/// Encodes `samples` in the Prometheus text format. The output is chunked, because 10,000 monitors
/// in three regions produce about 50 MB.
pub fn exposition(readings: Vec<Reading>) -> impl Iterator<Item = String> + Send + 'static {
    let parts = readings.len().div_ceil(PART).max(1);
    let places = FAMILIES.iter().flat_map(move |family| (0..parts).map(move |part| (family, part)));

    places.map(move |(family, part)| {
        let mut text = String::new();
        if part == 0 {
            text = format!("# HELP {0} {1}\n# TYPE {0} gauge\n", family.name, family.help);
        }

        for reading in readings.iter().skip(part * PART).take(PART) {
            for (label, value) in (family.values)(reading) {
                let Some(value) = value else { continue };
                let (name, labels) = (family.name, &reading.labels);
                // Writing to a `String` cannot fail.
                let _written = match label {
                    None => writeln!(text, "{name}{{{labels}}} {value}"),
                    Some((key, own)) => {
                        writeln!(text, "{name}{{{labels},{key}=\"{}\"}} {value}", escaped(own))
                    }
                };
            }
        }
        text
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::outcome::{HttpFacts, TlsFacts};

    fn newest(outcome: Outcome) -> Newest {
        Newest {
            kind: Kind::Http,
            outcome,
            took: Duration::from_millis(120),
            phases: Phases { connect: Some(Duration::from_millis(20)), ..Phases::default() },
            address: "[2001:db8::1]:443".parse().ok(),
            status: Some(200),
            good_share: Some(0.75),
            certificate_expires_s: None,
            details: Some(Details {
                http: Some(HttpFacts { version: "1.1".into(), ..HttpFacts::default() }),
                tls: Some(TlsFacts { chain_expires_s: 1_900_000_000, ..TlsFacts::default() }),
                ..Details::default()
            }),
        }
    }

    fn text(monitor: &str, newest: Newest) -> String {
        exposition(Reading::new(monitor, "eu-west", newest).into_iter().collect()).collect()
    }

    #[test]
    fn a_result_becomes_the_series_of_its_kind() {
        let text = text("shop", newest(Outcome::Degraded));
        for line in [
            "probe_success{monitor=\"shop\",region=\"eu-west\"} 1",
            "probe_good_checks_ratio{monitor=\"shop\",region=\"eu-west\"} 0.75",
            "probe_duration_seconds{monitor=\"shop\",region=\"eu-west\"} 0.12",
            "probe_ip_protocol{monitor=\"shop\",region=\"eu-west\"} 6",
            "probe_http_version{monitor=\"shop\",region=\"eu-west\"} 1.1",
            "probe_http_ssl{monitor=\"shop\",region=\"eu-west\"} 1",
            "probe_ssl_earliest_cert_expiry{monitor=\"shop\",region=\"eu-west\"} 1900000000",
            "probe_http_duration_seconds{monitor=\"shop\",region=\"eu-west\",phase=\"connect\"} 0.02",
            "probe_http_duration_seconds{monitor=\"shop\",region=\"eu-west\",phase=\"transfer\"} 0",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is missing in {text}");
        }
        assert!(!text.contains("probe_icmp_duration_seconds{"), "{text}");
    }

    #[test]
    fn a_result_that_says_nothing_about_the_target_has_no_series() {
        for outcome in [Outcome::Policy, Outcome::Unsupported] {
            assert!(!text("shop", newest(outcome)).contains("shop"), "{outcome:?}");
        }
    }

    #[test]
    fn a_name_cannot_leave_its_quotes() {
        let text = text("a\"} 1\nup{b=\"\\", newest(Outcome::Fail));
        assert!(text.contains(r#"probe_success{monitor="a\"} 1\nup{b=\"\\",region="eu-west"} 0"#));
        assert!(text.lines().all(|line| line.starts_with("# ") || line.starts_with("probe_")));
    }

    #[test]
    fn each_family_stands_together_over_all_parts() {
        let one = Reading::new("shop", "eu-west", newest(Outcome::Ok)).expect("a reading");
        let text: String = exposition(vec![one; 2 * PART + 1]).collect();
        let mut names: Vec<_> =
            text.lines().filter_map(|line| line.strip_prefix("# TYPE ")).collect();
        let count = text.lines().filter(|line| line.starts_with("probe_success{")).count();
        assert_eq!((count, names.len()), (2 * PART + 1, FAMILIES.len()));
        names.dedup();
        assert_eq!(names.len(), FAMILIES.len());
    }
}
