//! Checks that isolated faults are detected, notified and resolved in time.
//!
//! A fault is *isolated* if it affects every request, lasts long enough for the slowest detection
//! path, and overlaps no other fault. The fast deadline applies if confirmation checks can run. If
//! the policy or a limit prevents them, the slow deadline for scheduled checks applies. All other
//! faults are skipped.

use super::At;
use super::notices::Notices;
use super::related::{ENOUGH, unrelated};
use crate::scenario::{FaultKind, Scenario, Side};
use crate::world::cast::{CastMonitor, MonitorIndex};
use crate::world::truth::{Extent, Failure};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::paging::MIN_GROUP_UPDATE_INTERVAL;
use serde::Serialize;
use std::collections::BTreeMap;

/// Allowance for message delivery, transactions and batching, in milliseconds.
const SLACK_MS: i64 = 4_000;
/// Interval between the checks in a confirmation round, in milliseconds.
const BETWEEN_MS: i64 = 1_000;
/// Maximum delay between a verdict and its alert, excluding the group wait, in milliseconds.
const NOTIFYING_MS: i64 = 3_000;
/// How long an alert for a single-region monitor waits for that region's other results, in
/// milliseconds.
const ONLY_REGION_MS: i64 = 30_000;
/// Maximum number of transactions between a verdict and its alert, including retries after
/// conflicts.
pub(super) const TRANSACTIONS: i64 = 10;
/// Time from the start of a run until all monitors are assigned, in milliseconds.
const STARTED_MS: i64 = 150_000;
/// How long a fault in HyperVerge's infrastructure can have effects after it ends, in milliseconds.
const AFTERMATH_MS: i64 = 300_000;

/// Counts the cases that the reference model checked. Faults are counted once per affected monitor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Judged {
    pub tightly: u64,
    pub slowly: u64,
    pub skipped: u64,
    /// Number of checked faults that required a notification.
    #[serde(rename = "told")]
    pub notified: u64,
    /// Number of checked faults whose recovery had to be detected.
    pub recovered: u64,
    /// Number of faulty agents that were correctly distrusted.
    pub agents: u64,
    /// Number of offline regions that correctly had an incident.
    pub regions: u64,
    /// Number of times a verdict was compared with the received results.
    pub verdicts: u64,
    /// Number of outages that had to appear in the verdict history.
    pub outages: u64,
}

impl Judged {
    /// Adds the counts from another run.
    pub fn add(&mut self, other: &Self) {
        self.tightly += other.tightly;
        self.slowly += other.slowly;
        self.skipped += other.skipped;
        self.notified += other.notified;
        self.recovered += other.recovered;
        self.agents += other.agents;
        self.regions += other.regions;
        self.verdicts += other.verdicts;
        self.outages += other.outages;
    }
}

/// Records verdict changes and checks them against their deadlines.
#[derive(Debug)]
pub(super) struct Course {
    settles: bool,
    duration: i64,
    turns: BTreeMap<MonitorIndex, Vec<(i64, Verdict)>>,
    /// Times at which a limit or the policy prevented a confirmation round, by monitor.
    unconfirmed: BTreeMap<MonitorIndex, Vec<i64>>,
    /// Start and end times of agent, link and control plane faults.
    ours: Vec<(i64, i64)>,
    /// Start and end times of faults that stop the control plane from evaluating monitors.
    control: Vec<(i64, i64)>,
}

impl Course {
    pub(super) fn new(scenario: &Scenario) -> Self {
        // Agent clock faults are excluded, because nothing may depend on an agent's wall clock.
        let of_ours = |fault: &&crate::scenario::Fault| {
            fault.kind.side() != Side::Target && fault.kind != FaultKind::AgentClock
        };
        let span = |fault: &crate::scenario::Fault| (fault.from(), fault.until());
        let ours = scenario.faults.iter().filter(of_ours);
        Self {
            settles: scenario.duration - scenario.rests_from() >= scenario.settle,
            duration: scenario.duration,
            turns: BTreeMap::new(),
            unconfirmed: BTreeMap::new(),
            control: ours.clone().filter(|it| it.kind.side() == Side::Control).map(span).collect(),
            ours: ours.map(span).collect(),
        }
    }

    pub(super) fn had_time_to_settle(&self) -> bool {
        self.settles
    }

    pub(super) fn turned(&mut self, monitor: MonitorIndex, to: Verdict, now: i64) {
        self.turns.entry(monitor).or_default().push((now, to));
    }

    /// Records that a confirmation round was skipped.
    pub(super) fn kept(&mut self, monitor: MonitorIndex, why: SkipReason, now: i64) {
        let slower = match why {
            // Either another round covers the failure, or there is nothing to confirm.
            SkipReason::Active
            | SkipReason::AlreadyRequested
            | SkipReason::AlreadyDown
            | SkipReason::NothingToConfirm => false,
            _ => true,
        };
        if slower {
            self.unconfirmed.entry(monitor).or_default().push(now);
        }
    }

    /// Returns `true` if an infrastructure fault may have effects between `from` and `until`.
    pub(super) fn is_ours(&self, from: i64, until: i64) -> bool {
        self.ours.iter().any(|(began, end)| *began < until && *end > from - AFTERMATH_MS)
    }

    /// Returns `true` if the control plane is unavailable, or recovered at most `grace_ms` ago.
    pub(super) fn control_is_away(&self, now: i64, aftermath: i64) -> bool {
        self.control.iter().any(|(began, end)| (*began..=*end + aftermath).contains(&now))
    }

    /// Returns `true` if a target fault is indistinguishable from an agent fault, because many
    /// unrelated targets fail in at most half of the monitor's regions.
    pub(super) fn is_ambiguous(&self, at: &At<'_>, extent: &Extent, monitor: MonitorIndex) -> bool {
        let seats = &at.cast.monitors[monitor].seats;
        let hit = seats.iter().filter(|region| extent.regions.contains(region)).count();
        2 * hit <= seats.len() && unrelated(at.cast, &extent.monitors) >= ENOUGH
    }

    /// Checks the detection, notification and recovery of every isolated fault.
    pub(super) fn judge(&self, at: &At<'_>, notified: &Notices) -> (Judged, Vec<String>) {
        let (mut judged, mut broken) = (Judged::default(), Vec::new());
        for extent in &at.truth.extents {
            if extent.failure != Failure::Down
                || extent.share < 1.0
                || extent.kind == FaultKind::Flap
            {
                continue;
            }
            for monitor in &extent.monitors {
                broken.extend(self.one(at, extent, *monitor, notified, &mut judged));
            }
        }
        (judged, broken)
    }

    fn one(
        &self,
        at: &At<'_>,
        extent: &Extent,
        monitor: MonitorIndex,
        notified: &Notices,
        judged: &mut Judged,
    ) -> Vec<String> {
        let watched = &at.cast.monitors[monitor];
        let hit = watched.seats.iter().filter(|region| extent.regions.contains(region)).count();
        if hit < watched.needed {
            return Vec::new();
        }
        // Skip monitors that were changed, because it is unclear which policy's deadline applies.
        if watched.changed_at.is_some() || !self.is_clean(at, extent, monitor) {
            judged.skipped += 1;
            return Vec::new();
        }

        let name = watched.name();
        let turns = self.turns.get(&monitor).map(Vec::as_slice).unwrap_or_default();
        let found = turns.iter().find(|(when, to)| *when >= extent.from && *to == Verdict::Down);
        let Some((found, _)) = found else {
            return vec![format!("{name} hurt from {} ms and was never down", extent.from)];
        };

        let kept = self.unconfirmed.get(&monitor).map(Vec::as_slice).unwrap_or_default();
        let confirmed = watched.monitor.spec.policy.confirm
            && !kept.iter().any(|when| (extent.from..=*found).contains(when));
        let bound = if confirmed {
            judged.tightly += 1;
            quickest(at, monitor, extent)
        } else {
            judged.slowly += 1;
            slowest(watched)
        };

        let mut broken = Vec::new();
        if found - extent.from > bound {
            broken.push(format!(
                "{name} hurt from {} ms and was down {} ms later; {bound} ms is the most",
                extent.from,
                found - extent.from
            ));
        }

        let mut due =
            found + at.cast.group_wait + NOTIFYING_MS + TRANSACTIONS * at.cast.transaction;
        if notified.tells_of_others(due) {
            due += MIN_GROUP_UPDATE_INTERVAL.as_millis();
        } else if watched.seats.len() == 1 {
            due += ONLY_REGION_MS;
        }
        if extent.until >= due && !is_suppressed(at, monitor) {
            judged.notified += 1;
            if !notified.began_loudly(monitor, *found, due) {
                broken
                    .push(format!("{name} was down at {found} ms and nobody was told by {due} ms"));
            }
        }
        broken.extend(self.recovery(at, extent, monitor, turns, judged));
        broken
    }

    /// Returns `true` if the fault overlaps no other fault and lasts long enough to be detected.
    fn is_clean(&self, at: &At<'_>, extent: &Extent, monitor: MonitorIndex) -> bool {
        let watched = &at.cast.monitors[monitor];
        let slowly = slowest(watched);
        let until = extent.from + slowly;
        let others = at.truth.extents.iter().filter(|it| it.fault != extent.fault);
        let mixed = others.filter(|it| it.monitors.contains(&monitor)).any(|it| {
            it.from < until
                && it.until > extent.from - watched.thresholds.stale_after.as_millis() - slowly
        });
        let long = extent.until >= until && extent.from >= STARTED_MS;
        !mixed
            && long
            && !self.is_ours(extent.from, until)
            && !self.is_ambiguous(at, extent, monitor)
    }

    /// Returns a violation if the monitor did not recover in time after the fault ended.
    fn recovery(
        &self,
        at: &At<'_>,
        extent: &Extent,
        monitor: MonitorIndex,
        turns: &[(i64, Verdict)],
        judged: &mut Judged,
    ) -> Option<String> {
        let watched = &at.cast.monitors[monitor];
        let checks = i64::from(watched.thresholds.recover_after);
        let by = extent.until + checks * watched.interval + watched.timeout + SLACK_MS;
        let mut others = at.truth.extents.iter().filter(|it| it.fault != extent.fault);
        let mixed = others
            .any(|it| it.monitors.contains(&monitor) && it.from < by && it.until > extent.from);
        if mixed || by > self.duration || self.is_ours(extent.from, by) {
            return None;
        }

        judged.recovered += 1;
        let last = turns.iter().rfind(|(when, _)| *when <= by).map(|(_, verdict)| *verdict);
        // `Unknown` is acceptable if another fault may have caused agents to lose their votes.
        let doubtful = || {
            let mut near = at.truth.extents.iter().filter(|it| it.fault != extent.fault);
            near.any(|it| {
                it.from < by
                    && it.until > extent.from
                    && (!it.agents.is_empty() || self.is_ambiguous(at, it, monitor))
            })
        };
        let known = last == Some(Verdict::Up) || (last == Some(Verdict::Unknown) && doubtful());
        let late = !known;
        late.then(|| {
            let name = watched.name();
            format!("{name} was well from {} ms and is not up by {by} ms", extent.until)
        })
    }
}

/// Returns `true` if a maintenance window, silence or parent monitor may suppress the monitor's
/// alerts.
pub(super) fn is_suppressed(at: &At<'_>, monitor: MonitorIndex) -> bool {
    let spec = &at.cast.monitors[monitor].monitor.spec;
    let mut matchers = at.cast.suppressions.iter().map(|it| &it.matchers);
    !spec.depends_on.is_empty()
        || matchers.any(|matchers| {
            matchers.monitors.is_empty()
                || matchers.monitors.iter().any(|it| it == "*" || *it == spec.name)
        })
}

/// Returns the maximum detection time using only scheduled checks.
pub(super) fn slowest(watched: &CastMonitor) -> i64 {
    let checks = i64::from(watched.thresholds.fail_after);
    checks * watched.interval + (checks + 1) * watched.timeout + SLACK_MS
}

/// Returns the maximum detection time with confirmation checks: the wait for the first failing
/// check, its duration, and `fail_after` further checks.
fn quickest(at: &At<'_>, monitor: MonitorIndex, extent: &Extent) -> i64 {
    let watched = &at.cast.monitors[monitor];
    let checks = i64::from(watched.thresholds.fail_after);
    let check = match extent.kind {
        FaultKind::Hang | FaultKind::Slow => watched.timeout,
        _ => watched.slowest_answer,
    };
    until_somebody_looks(at, monitor, extent)
        + (checks + 1) * check
        + (checks - 1) * BETWEEN_MS
        + SLACK_MS
}

/// Returns the longest gap between checks from failing regions. If all regions fail, this is the
/// interval divided by the number of regions.
fn until_somebody_looks(at: &At<'_>, monitor: MonitorIndex, extent: &Extent) -> i64 {
    let watched = &at.cast.monitors[monitor];
    let failing = watched.seats.iter().filter(|region| extent.regions.contains(region));
    if failing.clone().count() == watched.seats.len() {
        return watched.interval / i64::try_from(watched.seats.len()).unwrap_or(1).max(1) + 1;
    }

    let current = &at.control.db.current;
    let anchor = |region: &usize| {
        let row = current.get(&(monitor, *region))?;
        Some(row.slots.anchor_ms.as_millis().rem_euclid(watched.interval))
    };
    let mut anchors: Vec<i64> = failing.filter_map(anchor).collect();
    anchors.sort_unstable();
    let Some(first) = anchors.first().copied() else { return watched.interval };
    anchors.push(first + watched.interval);
    anchors.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(watched.interval)
}
