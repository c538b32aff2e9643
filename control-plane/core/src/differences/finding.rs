//! Compares the regions of one monitor.

use super::mismatch::find_mismatches;
use super::outlier::find_outliers;
use super::{ComparedMonitor, ComparedRegion, DifferenceKind};
use crate::correlation::{CrossCheck, FAILURE_RATE, OngoingFailure, RegionState};
use crate::latency::Phase;
use crate::notification::{reason_label, sanitise_line, summarise_failure};
use crate::time::{Micros, TimeDelta, Timestamp};
use hyperverge_protocol::date;
use hyperverge_protocol::outcome::Reason;

/// Certificate expiry dates may differ by this much without being reported, because servers that
/// renew their own certificates do so on different days.
const MAX_CERTIFICATE_EXPIRY_GAP_S: i64 = 7 * 86_400;

/// Number of check intervals, plus a fixed margin, that it takes for every region to confirm a
/// shared slowdown.
const SLOWDOWN_CONFIRM_INTERVALS: i64 = 7;
const SLOWDOWN_CONFIRM_MARGIN: TimeDelta = TimeDelta::from_secs(10);

/// A single regional difference for one monitor.
#[derive(Debug, Clone)]
pub struct Finding<'a> {
    pub monitor: &'a ComparedMonitor,
    /// The affected region, or `None` if the monitor is slow in all regions, or has a mismatch
    /// without a majority.
    pub region: Option<&'a ComparedRegion>,
    pub kind: DifferenceKind,
    /// The name of the slow phase, the cause of an outlier, or the failure reason.
    pub cause: Option<&'a str>,
    pub since: Timestamp,
    pub description: String,
    /// The description, extended with details that are specific to this monitor.
    pub detail: String,
    pub other_regions: OtherRegionsStatus,
    pub(super) magnitude: Micros,
}

/// The status of the monitor's other regions, ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OtherRegionsStatus {
    NoRegion,
    WithinBaseline,
    Up,
    /// A region has no data, or hasn't been checked since the failure started.
    NoData,
    Affected,
}

impl OtherRegionsStatus {
    /// Describes the status in a sentence. Returns an empty string if there are no other regions.
    pub fn description(self) -> &'static str {
        match self {
            Self::NoRegion => "",
            Self::WithinBaseline => "Other regions are normal.",
            Self::Up => "Other regions are up.",
            Self::NoData => "Some other regions have no recent data.",
            Self::Affected => "At least one other region is also slow or failing.",
        }
    }

    fn from_region(region: &ComparedRegion) -> Self {
        let latest_state = region.latest_outcome.map(|latest| latest.state);
        match region.state {
            RegionState::Unknown => Self::NoData,
            RegionState::Down => Self::Affected,
            _ if latest_state == Some(RegionState::Down) || region.slowdown.is_some() => {
                Self::Affected
            }
            _ if region.is_above_baseline.is_none() => Self::Up,
            _ => Self::WithinBaseline,
        }
    }
}

impl ComparedRegion {
    pub(super) fn is_responding(&self) -> bool {
        matches!(self.state, RegionState::Up | RegionState::Degraded)
    }
}

impl ComparedMonitor {
    /// Returns `true` if at least two regions are responding and all of them are slow.
    ///
    /// Just after one region slows down, the others count as slow after a single slow check,
    /// because regions run their checks at different times.
    pub(super) fn is_slow_everywhere(&self) -> bool {
        let latest_start = self
            .regions
            .iter()
            .filter_map(|region| Some(region.slowdown.as_ref()?.started_at))
            .max();
        let is_near_start = |at: Timestamp| {
            latest_start.is_some_and(|start| {
                at - start <= SLOWDOWN_CONFIRM_INTERVALS * self.interval + SLOWDOWN_CONFIRM_MARGIN
            })
        };
        let is_slow = |region: &ComparedRegion| {
            region.slowdown.is_some()
                || (region.is_above_baseline == Some(true) && is_near_start(region.checked_at))
        };
        let mut responding_regions = self.regions.iter().filter(|region| region.is_responding());
        responding_regions.clone().count() > 1 && responding_regions.all(is_slow)
    }

    pub(super) fn new_finding<'a>(
        &'a self,
        region: &'a ComparedRegion,
        kind: DifferenceKind,
        description: String,
    ) -> Finding<'a> {
        let others = self.regions.iter().filter(|other| other.name != region.name);
        let status = |other: &ComparedRegion| match other.state {
            RegionState::Degraded if self.is_up_in_any_region() => OtherRegionsStatus::Affected,
            _ => OtherRegionsStatus::from_region(other),
        };
        let other_regions = others.map(status).max().unwrap_or(OtherRegionsStatus::NoRegion);
        let detail = description.clone();
        let since = region.since;
        let region = Some(region);
        Finding {
            monitor: self,
            region,
            kind,
            cause: None,
            since,
            description,
            detail,
            other_regions,
            magnitude: Micros::ZERO,
        }
    }

    /// Returns the failure that `region` reports. It starts earlier than the region's state if
    /// another region noticed the same failure first.
    fn failure_in(&self, region: &ComparedRegion) -> Option<OngoingFailure> {
        let failures = (self.regions.iter())
            .filter(|other| other.state == region.state && other.since <= region.since)
            .filter_map(|other| OngoingFailure::in_region(other.state, Some(other.since)));
        OngoingFailure::combine(failures, self.interval)
    }

    fn is_up_in_any_region(&self) -> bool {
        self.regions.iter().any(|region| region.state == RegionState::Up)
    }
}

pub(super) fn collect_findings(monitor: &ComparedMonitor) -> Vec<Finding<'_>> {
    let regions = monitor.regions.iter();
    let failures = regions.clone().filter_map(|region| find_regional_failure(monitor, region));
    let certificates = regions.filter_map(|region| find_outdated_certificate(monitor, region));
    failures
        .chain(find_mismatches(monitor))
        .chain(find_slowdowns(monitor))
        .chain(certificates)
        .chain(find_outliers(monitor))
        .collect()
}

pub(super) fn find_slowdowns(monitor: &ComparedMonitor) -> Vec<Finding<'_>> {
    let slowdown_findings =
        monitor.regions.iter().filter(|region| region.is_responding()).filter_map(|region| {
            let slowdown = region.slowdown.as_ref()?;
            Some(Finding {
                cause: slowdown.phase.map(Phase::as_str),
                since: slowdown.started_at,
                magnitude: slowdown.observed,
                ..monitor.new_finding(region, DifferenceKind::Slow, slowdown.summary())
            })
        });
    if !monitor.is_slow_everywhere() {
        return slowdown_findings.collect();
    }

    let unresponsive_regions = monitor.regions.iter().filter(|region| !region.is_responding());
    let other_regions = unresponsive_regions
        .map(OtherRegionsStatus::from_region)
        .max()
        .unwrap_or(OtherRegionsStatus::NoRegion);
    // A global slowdown starts when the last region becomes slow.
    let latest_finding = slowdown_findings.max_by_key(|finding| finding.since);
    latest_finding
        .map(|finding| Finding { region: None, other_regions, ..finding })
        .into_iter()
        .collect()
}

/// Returns a finding if `region` has a failure or warning, and another region has passed a check
/// since it started.
fn find_regional_failure<'a>(
    monitor: &'a ComparedMonitor,
    region: &'a ComparedRegion,
) -> Option<Finding<'a>> {
    let reason = region.reason.as_deref()?;
    let failure = monitor.failure_in(region)?;
    let cross_check = |other: &ComparedRegion| failure.cross_check(other.latest_outcome);
    let better_regions = monitor.regions.iter().filter(|other| other.state < region.state);
    let passing_regions =
        better_regions.clone().filter(|other| cross_check(other) == CrossCheck::Passed);
    // Regions also recover one after another, so don't blame the last one. During intermittent
    // failures, a passing check is no sign of a recovery.
    let is_recovering = region.state == RegionState::Down
        && reason != FAILURE_RATE
        && (region.latest_outcome)
            .is_some_and(|latest| latest.state < region.state && latest.started_at > region.since);
    if is_recovering || passing_regions.clone().next().is_none() {
        return None;
    }

    let kind = match (region.state, Reason::parse(reason)) {
        (RegionState::Degraded, Some(Reason::Latency)) if region.slowdown.is_some() => return None,
        (RegionState::Degraded, Some(Reason::Latency)) => DifferenceKind::Slow,
        _ => DifferenceKind::Failing,
    };

    let mut detail = sanitise_line(&summarise_failure(
        reason,
        region.message.as_deref(),
        region.failure.as_deref(),
    ));
    let addresses: Vec<&String> =
        passing_regions.filter_map(|other| other.address.as_ref()).collect();
    if let (Some(address), Some(other_address)) = (&region.address, addresses.first())
        && !addresses.contains(&address)
    {
        detail = sanitise_line(&format!(
            "{detail} at {address}; another region connects successfully to {other_address}"
        ));
    }

    let finding = monitor.new_finding(region, kind, reason_label(reason));
    let unverified_statuses = better_regions.filter_map(|other| match cross_check(other) {
        CrossCheck::Passed => None,
        CrossCheck::Pending => Some(OtherRegionsStatus::NoData),
        CrossCheck::Failed => Some(OtherRegionsStatus::Affected),
    });
    let other_regions = unverified_statuses.fold(finding.other_regions, Ord::max);
    Some(Finding { cause: Some(reason), detail, other_regions, ..finding })
}

/// Returns a finding if at least half of the regions see a newer certificate than `region`.
fn find_outdated_certificate<'a>(
    monitor: &'a ComparedMonitor,
    region: &'a ComparedRegion,
) -> Option<Finding<'a>> {
    let certificate = region.certificate.filter(|_| region.is_responding())?;
    let certificates = monitor
        .regions
        .iter()
        .filter(|other| other.is_responding())
        .filter_map(|other| other.certificate);
    let newer_certificates = certificates.clone().filter(|other| {
        other.expires_s.saturating_sub(certificate.expires_s) > MAX_CERTIFICATE_EXPIRY_GAP_S
    });
    let is_widespread = 2 * newer_certificates.clone().count() >= certificates.count();
    let earliest_renewal =
        newer_certificates.min_by_key(|cert| cert.since).filter(|_| is_widespread)?;

    let format_date =
        |seconds: i64| date::utc(seconds.saturating_mul(1_000)).strftime("%-d %b %Y").to_string();
    let expiry_date = format_date(certificate.expires_s);
    let newer_expiry_date = format_date(earliest_renewal.expires_s);
    Some(Finding {
        since: certificate.since.max(earliest_renewal.since),
        detail: format!(
            "certificate expires on {expiry_date} ({newer_expiry_date} in other regions)"
        ),
        ..monitor.new_finding(
            region,
            DifferenceKind::Certificate,
            "outdated certificate".to_owned(),
        )
    })
}
