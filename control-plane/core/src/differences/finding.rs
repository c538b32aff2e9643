//! Compares the regions of one monitor.

use super::{ComparedMonitor, ComparedRegion, DifferenceKind};
use crate::correlation::RegionState;
use crate::latency::Phase;
use crate::notification::{clean, phrase, seen};
use crate::time::{Micros, TimeDelta, Timestamp};
use hyperverge_protocol::date;
use hyperverge_protocol::outcome::Reason;

/// Certificate expiry dates may differ by this much without being reported, because servers that
/// renew their own certificates do so on different days.
const OLDER_CERTIFICATE_S: i64 = 7 * 86_400;

/// Number of check intervals, plus a fixed margin, that it takes for every region to confirm a
/// shared slowdown.
const NEW_INTERVALS: i64 = 7;
const NEW_MS: TimeDelta = TimeDelta::from_secs(10);

/// A single regional difference for one monitor.
#[derive(Debug, Clone)]
pub struct Finding<'a> {
    pub monitor: &'a ComparedMonitor,
    /// The affected region, or `None` if the monitor is slow in all regions.
    pub region: Option<&'a ComparedRegion>,
    pub kind: DifferenceKind,
    /// The name of the slow phase, or the failure reason.
    pub cause: Option<&'a str>,
    pub since: Timestamp,
    pub what: String,
    /// The description, extended with details that are specific to this monitor.
    pub detail: String,
    pub elsewhere: Elsewhere,
    pub(super) size: Micros,
}

/// The status of the monitor's other regions, ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Elsewhere {
    NoRegion,
    Usual,
    Up,
    NoData,
    Affected,
}

impl Elsewhere {
    /// Describes the status in a sentence. Returns an empty string if there are no other regions.
    pub fn sentence(self) -> &'static str {
        match self {
            Self::NoRegion => "",
            Self::Usual => "Other regions are as usual.",
            Self::Up => "Other regions are up.",
            Self::NoData => "Not all other regions have data.",
            Self::Affected => "Another region is slow or failing too.",
        }
    }

    fn of(region: &ComparedRegion) -> Self {
        match region.state {
            RegionState::Unknown => Self::NoData,
            _ if region.state == RegionState::Down || region.slowdown.is_some() => Self::Affected,
            _ if region.is_above_band.is_none() => Self::Up,
            _ => Self::Usual,
        }
    }
}

impl ComparedRegion {
    fn answers(&self) -> bool {
        matches!(self.state, RegionState::Up | RegionState::Degraded)
    }
}

impl ComparedMonitor {
    /// Returns `true` if at least two regions are responding and all of them are slow.
    ///
    /// Regions check at different times, so a single slow check is enough shortly after a slowdown
    /// starts in another region.
    pub(super) fn is_slow_everywhere(&self) -> bool {
        let began =
            self.regions.iter().filter_map(|it| Some(it.slowdown.as_ref()?.started_at)).max();
        let is_new = |at: Timestamp| {
            began.is_some_and(|began| at - began <= NEW_INTERVALS * self.interval_ms + NEW_MS)
        };
        let is_slow = |it: &ComparedRegion| {
            it.slowdown.is_some() || (it.is_above_band == Some(true) && is_new(it.checked_at))
        };
        let mut answering = self.regions.iter().filter(|it| it.answers());
        answering.clone().count() > 1 && answering.all(is_slow)
    }

    fn finding<'a>(
        &'a self,
        region: &'a ComparedRegion,
        kind: DifferenceKind,
        what: String,
    ) -> Finding<'a> {
        let others = self.regions.iter().filter(|it| it.name != region.name);
        let state = |it: &ComparedRegion| match it.state {
            RegionState::Degraded if self.is_up_somewhere() => Elsewhere::Affected,
            _ => Elsewhere::of(it),
        };
        let elsewhere = others.map(state).max().unwrap_or(Elsewhere::NoRegion);
        let (detail, since, region) = (what.clone(), region.since, Some(region));
        Finding {
            monitor: self,
            region,
            kind,
            cause: None,
            since,
            what,
            detail,
            elsewhere,
            size: Micros::ZERO,
        }
    }

    fn is_up_somewhere(&self) -> bool {
        self.regions.iter().any(|it| it.state == RegionState::Up)
    }
}

pub(super) fn findings(monitor: &ComparedMonitor) -> Vec<Finding<'_>> {
    let regions = monitor.regions.iter();
    let failures = regions.clone().filter_map(|region| failure(monitor, region));
    let certificates = regions.filter_map(|region| old_certificate(monitor, region));
    failures.chain(slowdowns(monitor)).chain(certificates).collect()
}

pub(super) fn slowdowns(monitor: &ComparedMonitor) -> Vec<Finding<'_>> {
    let slow = monitor.regions.iter().filter(|it| it.answers()).filter_map(|region| {
        let slowdown = region.slowdown.as_ref()?;
        Some(Finding {
            cause: slowdown.phase.map(Phase::as_str),
            since: slowdown.started_at,
            size: slowdown.observed,
            ..monitor.finding(region, DifferenceKind::Slow, slowdown.summary())
        })
    });
    if !monitor.is_slow_everywhere() {
        return slow.collect();
    }

    let others = monitor.regions.iter().filter(|it| !it.answers());
    let elsewhere = others.map(Elsewhere::of).max().unwrap_or(Elsewhere::NoRegion);
    // A global slowdown starts when the last region becomes slow.
    let last = slow.max_by_key(|finding| finding.since);
    last.map(|last| Finding { region: None, elsewhere, ..last }).into_iter().collect()
}

/// Returns a finding if `region` has a failure or warning that another region doesn't share.
fn failure<'a>(monitor: &'a ComparedMonitor, region: &'a ComparedRegion) -> Option<Finding<'a>> {
    let reason = region.reason.as_deref()?;
    let answering = monitor.regions.iter().filter(|it| it.answers() && it.name != region.name);
    let kind = match region.state {
        RegionState::Down if answering.clone().count() > 0 => DifferenceKind::Failing,
        RegionState::Degraded if monitor.is_up_somewhere() => match Reason::parse(reason) {
            Some(Reason::Latency) if region.slowdown.is_some() => return None,
            Some(Reason::Latency) => DifferenceKind::Slow,
            _ => DifferenceKind::Failing,
        },
        _ => return None,
    };

    let mut detail = clean(&seen(reason, region.message.as_deref(), region.failure.as_deref()));
    let addresses: Vec<&String> = answering.filter_map(|it| it.address.as_ref()).collect();
    if let (Some(own), Some(other)) = (&region.address, addresses.first())
        && !addresses.contains(&own)
    {
        detail = clean(&format!("{detail} at {own}; another region reaches {other}"));
    }
    Some(Finding { cause: Some(reason), detail, ..monitor.finding(region, kind, phrase(reason)) })
}

/// Returns a finding if at least half of the regions see a newer certificate than `region`.
fn old_certificate<'a>(
    monitor: &'a ComparedMonitor,
    region: &'a ComparedRegion,
) -> Option<Finding<'a>> {
    let own = region.certificate.filter(|_| region.answers())?;
    let all = monitor.regions.iter().filter(|it| it.answers()).filter_map(|it| it.certificate);
    let newer =
        all.clone().filter(|it| it.expires_s.saturating_sub(own.expires_s) > OLDER_CERTIFICATE_S);
    let is_common = 2 * newer.clone().count() >= all.count();
    let other = newer.min_by_key(|it| it.since).filter(|_| is_common)?;

    let day =
        |seconds: i64| date::utc(seconds.saturating_mul(1_000)).strftime("%Y-%m-%d").to_string();
    let (own_day, other_day) = (day(own.expires_s), day(other.expires_s));
    Some(Finding {
        since: own.since.max(other.since),
        detail: format!("the certificate expires on {own_day}, elsewhere on {other_day}"),
        ..monitor.finding(region, DifferenceKind::Certificate, "an older certificate".to_owned())
    })
}
