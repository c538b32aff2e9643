//! Explains why a region takes longer than a monitor's fastest region.

use super::breakdown::{Breakdown, Excess, GapCause, attributable_requests};
use crate::latency::Phase;
use crate::series::ChartPoint;
use crate::time::Micros;
use crate::time_text::format_latency;
use hyperverge_protocol::monitor::MonitorSpec;
use std::net::SocketAddr;

/// Number of successful checks that a region needs before it is compared.
const MIN_CHECKS: u32 = 5;
/// A smaller gap isn't reported, and neither is one under half of the fastest region's time.
const MIN_GAP: Micros = Micros::from_millis(100);

/// A monitor's timings in one region.
#[derive(Debug, Clone, Copy)]
pub struct RegionTimings<'a> {
    pub name: &'a str,
    pub totals: &'a ChartPoint,
    /// The number of redirects in the latest check, if it succeeded.
    pub redirects: Option<u32>,
    /// The address that the latest check connected to.
    pub address: Option<&'a str>,
}

impl RegionTimings<'_> {
    fn median(&self) -> Option<Micros> {
        self.totals.p50.filter(|_| self.totals.checks - self.totals.failed >= MIN_CHECKS)
    }

    fn phase(&self, phase: Phase) -> Micros {
        self.totals.phases[phase as usize].unwrap_or_default()
    }
}

/// The extra time that a region takes, compared with the fastest region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    pub compared_with: String,
    pub extra: Micros,
    /// The causes that account for at least a quarter of `extra`, largest first.
    pub causes: Vec<Excess>,
    pub summary: String,
}

impl Gap {
    /// Returns a few words for a table cell, such as `+480 ms waiting`.
    pub fn label(&self) -> String {
        let names = self.causes.iter().map(|excess| match excess.cause {
            GapCause::Dns => "DNS",
            GapCause::Tls => "TLS",
            GapCause::Wait => "waiting",
            cause => cause.as_str(),
        });
        let names = names.collect::<Vec<_>>().join(", ");
        format!("+{} {names}", format_latency(self.extra)).trim_end().to_owned()
    }
}

/// Returns the gap of each region, if it has one, in the order of `regions`.
pub fn find_gaps(spec: &MonitorSpec, regions: &[RegionTimings<'_>]) -> Vec<Option<Gap>> {
    let comparable_regions = regions.iter().filter(|region| region.median().is_some());
    let fastest = comparable_regions.min_by_key(|region| region.median());
    regions.iter().map(|region| find_gap(spec, region, fastest?)).collect()
}

fn find_gap(
    spec: &MonitorSpec,
    region: &RegionTimings<'_>,
    fastest: &RegionTimings<'_>,
) -> Option<Gap> {
    let extra = region.median()? - fastest.median()?;
    if extra < MIN_GAP.max(fastest.median()? / 2) {
        return None;
    }

    let compared_with = fastest.name.to_owned();
    let overall = format!("{} slower than {compared_with}", format_latency(extra));
    let Some(requests) = attributable_requests(spec) else {
        return Some(Gap { compared_with, extra, causes: Vec::new(), summary: overall + "." });
    };

    // A failed check may have stopped before a redirect, so assume the other region's count.
    let count = |redirects: Option<u32>| requests + i64::from(redirects.unwrap_or(0));
    let pair = RegionPair {
        region,
        fastest,
        requests: count(region.redirects.or(fastest.redirects)),
        fastest_requests: count(fastest.redirects.or(region.redirects)),
    };
    let causes = pair.main_causes(extra);
    let summary = pair.summarise(&overall, &causes);
    Some(Gap { compared_with, extra, causes, summary })
}

/// A slow region and the fastest region, with the number of requests in each one's checks.
struct RegionPair<'a> {
    region: &'a RegionTimings<'a>,
    fastest: &'a RegionTimings<'a>,
    requests: i64,
    fastest_requests: i64,
}

impl RegionPair<'_> {
    fn main_causes(&self, gap: Micros) -> Vec<Excess> {
        let fastest = Breakdown::from_phases(self.fastest.totals.phases);
        let measured = Breakdown::from_phases(self.region.totals.phases);
        let scaled =
            measured.scale_requests(self.requests, self.requests.min(self.fastest_requests));

        let mut causes = scaled.excess_over(fastest).to_vec();
        let explained: Micros = causes.iter().map(|excess| excess.extra).sum();
        let remainder = scaled.total() - fastest.total() - explained;
        causes.extend([
            Excess { cause: GapCause::Network, extra: remainder },
            Excess { cause: GapCause::Redirects, extra: measured.total() - scaled.total() },
        ]);

        causes.retain(|excess| excess.extra >= gap / 4);
        causes.sort_by_key(|excess| -excess.extra);
        // The medians of the phases don't add up exactly to the median response time.
        causes.into_iter().map(|excess| Excess { extra: excess.extra.min(gap), ..excess }).collect()
    }

    fn summarise(&self, overall: &str, causes: &[Excess]) -> String {
        let clauses = causes.iter().map(|excess| {
            format!("{} from {}", format_latency(excess.extra), self.describe(excess.cause))
        });
        let mut summary = match causes {
            [] => format!("{overall}, with no single cause."),
            [only] => format!("{overall}, mainly from {}.", self.describe(only.cause)),
            _ => format!("{overall}: {}.", clauses.collect::<Vec<_>>().join(", and ")),
        };

        if causes.len() > 1 && causes.iter().any(|excess| excess.cause == GapCause::Redirects) {
            summary += " This is an estimate, which assumes that all requests take equally long.";
        }

        let address = self.region.address.and_then(|address| address.parse::<SocketAddr>().ok());
        if let Some(ip) = address.map(|address| address.ip())
            && causes.iter().any(|excess| excess.cause == GapCause::Wait)
        {
            summary += &format!(" The wait is at or behind {ip}, which may be a CDN or proxy.");
        }
        summary
    }

    fn describe(&self, cause: GapCause) -> String {
        let connect = self.region.phase(Phase::Connect);
        let connect_per_request = format_latency(connect / self.requests);
        let extra_redirects = self.requests - self.fastest_requests;
        match cause {
            GapCause::Network if connect > 2 * self.region.phase(Phase::Processing) => format!(
                "taking {connect_per_request} to connect, which suggests a failed first attempt"
            ),
            GapCause::Network => format!("network round trips of {connect_per_request} each"),
            GapCause::Redirects if extra_redirects > 1 => {
                format!("{extra_redirects} extra redirects")
            }
            _ => cause.description().to_owned(),
        }
    }
}

impl GapCause {
    /// Returns a noun phrase that can follow "mainly from".
    pub(super) fn description(self) -> &'static str {
        match self {
            Self::Network => "the network round trip",
            Self::Dns => "the DNS lookup",
            Self::Tls => "the TLS handshake",
            Self::Redirects => "an extra redirect",
            Self::Wait => "waiting for the response",
            Self::Transfer => "downloading the response",
        }
    }
}
