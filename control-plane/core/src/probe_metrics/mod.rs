//! Exposes the latest result for each monitor and region as `blackbox_exporter` metrics.
//!
//! The metrics have the same names, types and meanings, so existing `blackbox_exporter` dashboards
//! and alerts keep working. To add a metric, add an entry to `families.rs` and run
//! `make references`.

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
const CHUNK_SIZE: usize = 1_000;

/// A monitor's latest check result in one region.
#[derive(Debug, Clone)]
pub struct LatestProbeResult {
    pub kind: Kind,
    pub outcome: Outcome,
    /// Total duration of the check.
    pub duration: Duration,
    pub phases: Phases,
    /// The address that was connected to, or the last address attempted.
    pub address: Option<SocketAddr>,
    /// Protocol-specific status, such as the HTTP status code.
    pub status: Option<i64>,
    pub certificate_expires_s: Option<i64>,
    pub details: Option<Details>,
    /// Fraction of the region's recent checks that succeeded, or `None` if the failure rate rule is
    /// disabled.
    pub success_ratio: Option<f64>,
}

/// A check result with its Prometheus labels, ready for encoding.
#[derive(Debug, Clone)]
pub struct ProbeSample {
    /// Escaped labels, in the form `monitor="…",region="…"`.
    labels: String,
    kind: Kind,
    is_success: bool,
    success_ratio: Option<f64>,
    duration: Duration,
    phases: Phases,
    address: Option<SocketAddr>,
    status: Option<i64>,
    http_version: Option<f64>,
    is_tls: bool,
    certificate_expires_s: Option<i64>,
    measurements: Measurements,
}

impl ProbeSample {
    /// Creates a sample, or returns `None` if the target wasn't checked because the agent's host
    /// forbids or doesn't support the check.
    pub fn new(monitor: &str, region: &str, result: LatestProbeResult) -> Option<Self> {
        let is_success = match result.outcome {
            Outcome::Ok | Outcome::Degraded => true,
            Outcome::Fail => false,
            Outcome::Policy | Outcome::Unsupported => return None,
        };

        let Details { http, tls, measurements, .. } = result.details.unwrap_or_default();
        Some(Self {
            labels: format!(
                "monitor=\"{}\",region=\"{}\"",
                escape_label_value(monitor),
                escape_label_value(region)
            ),
            kind: result.kind,
            is_success,
            success_ratio: result.success_ratio,
            duration: result.duration,
            phases: result.phases,
            address: result.address,
            status: result.status,
            http_version: http.and_then(|http| http.version.parse().ok()),
            is_tls: tls.is_some(),
            measurements,
            certificate_expires_s: tls
                .map(|tls| tls.chain_expires_s)
                .or(result.certificate_expires_s),
        })
    }
}

/// Escapes a label value for the Prometheus text format, in which only quotes, backslashes and
/// newlines are special.
fn escape_label_value(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

/// Encodes `samples` in the Prometheus text format. The output is chunked, because 10,000 monitors
/// in three regions produce about 50 MB.
pub fn encode_samples(samples: Vec<ProbeSample>) -> impl Iterator<Item = String> + Send + 'static {
    let chunk_count = samples.len().div_ceil(CHUNK_SIZE).max(1);
    let chunks =
        FAMILIES.iter().flat_map(move |family| (0..chunk_count).map(move |chunk| (family, chunk)));

    chunks.map(move |(family, chunk)| {
        let mut text = String::new();
        if chunk == 0 {
            text = format!("# HELP {0} {1}\n# TYPE {0} gauge\n", family.name, family.help);
        }

        for sample in samples.iter().skip(chunk * CHUNK_SIZE).take(CHUNK_SIZE) {
            for (label, value) in (family.values)(sample) {
                let Some(value) = value else { continue };
                let name = family.name;
                let labels = &sample.labels;
                // Writing to a `String` cannot fail.
                let _written = match label {
                    None => writeln!(text, "{name}{{{labels}}} {value}"),
                    Some((key, label_value)) => {
                        writeln!(
                            text,
                            "{name}{{{labels},{key}=\"{}\"}} {value}",
                            escape_label_value(label_value)
                        )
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

    fn probe_result(outcome: Outcome) -> LatestProbeResult {
        LatestProbeResult {
            kind: Kind::Http,
            outcome,
            duration: Duration::from_millis(120),
            phases: Phases { connect: Some(Duration::from_millis(20)), ..Phases::default() },
            address: "[2001:db8::1]:443".parse().ok(),
            status: Some(200),
            success_ratio: Some(0.75),
            certificate_expires_s: None,
            details: Some(Details {
                http: Some(HttpFacts { version: "1.1".into(), ..HttpFacts::default() }),
                tls: Some(TlsFacts { chain_expires_s: 1_900_000_000, ..TlsFacts::default() }),
                ..Details::default()
            }),
        }
    }

    fn encode_result(monitor: &str, result: LatestProbeResult) -> String {
        encode_samples(ProbeSample::new(monitor, "eu-west", result).into_iter().collect()).collect()
    }

    #[test]
    fn http_result_exports_only_http_series() {
        let text = encode_result("shop", probe_result(Outcome::Degraded));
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
            assert!(text.lines().any(|actual| actual == line), "{line} is missing in {text}");
        }
        assert!(!text.contains("probe_icmp_duration_seconds{"), "{text}");
    }

    #[test]
    fn forbidden_or_unsupported_check_exports_no_series() {
        for outcome in [Outcome::Policy, Outcome::Unsupported] {
            assert!(!encode_result("shop", probe_result(outcome)).contains("shop"), "{outcome:?}");
        }
    }

    #[test]
    fn monitor_name_is_escaped_in_labels() {
        let text = encode_result("a\"} 1\nup{b=\"\\", probe_result(Outcome::Fail));
        assert!(text.contains(r#"probe_success{monitor="a\"} 1\nup{b=\"\\",region="eu-west"} 0"#));
        assert!(text.lines().all(|line| line.starts_with("# ") || line.starts_with("probe_")));
    }

    #[test]
    fn metric_type_header_appears_once_across_output_chunks() {
        let sample =
            ProbeSample::new("shop", "eu-west", probe_result(Outcome::Ok)).expect("a reading");
        let text: String = encode_samples(vec![sample; 2 * CHUNK_SIZE + 1]).collect();
        let mut names: Vec<_> =
            text.lines().filter_map(|line| line.strip_prefix("# TYPE ")).collect();
        let count = text.lines().filter(|line| line.starts_with("probe_success{")).count();
        assert_eq!((count, names.len()), (2 * CHUNK_SIZE + 1, FAMILIES.len()));
        names.dedup();
        assert_eq!(names.len(), FAMILIES.len());
    }
}
