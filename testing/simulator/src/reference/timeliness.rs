//! Checks that isolated faults are detected, notified and resolved in time.
//!
//! A fault is *isolated* if it affects every request, lasts long enough for the slowest detection
//! path, and overlaps no other fault. The fast deadline applies if confirmation checks can run. If
//! the policy or a limit prevents them, the slow deadline for scheduled checks applies. All other
//! faults are skipped.

use super::notices::NoticeChecker;
use super::related::{MIN_UNRELATED_TARGETS, count_unrelated};
use super::{CheckContext, OnCallCoverage};
use crate::scenario::{Component, FaultKind, Scenario};
use crate::world::topology::{MonitorConfig, MonitorIndex};
use crate::world::truth::{FailureLevel, FaultEffect};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::paging::MIN_GROUP_UPDATE_INTERVAL;
use serde::Serialize;
use std::collections::BTreeMap;

/// Allowance for message delivery, transactions and batching, in milliseconds.
const SLACK_MS: i64 = 4_000;
/// Interval between consecutive confirmation checks, in milliseconds.
const CONFIRMATION_INTERVAL_MS: i64 = 1_000;
/// Maximum delay between a status change and its alert, in milliseconds. Excludes the time spent
/// waiting to group related alerts.
const MAX_NOTIFY_DELAY_MS: i64 = 3_000;
/// Maximum number of transactions between a verdict and its alert, including retries after
/// conflicts.
pub(super) const MAX_TRANSACTIONS: i64 = 10;
/// Time from the start of a run until all monitors are assigned, in milliseconds.
const WARM_UP_MS: i64 = 150_000;
/// How long a fault in HyperVerge's infrastructure can have effects after it ends, in milliseconds.
const RECOVERY_GRACE_MS: i64 = 300_000;

/// Counts the cases that the reference model checked. Faults are counted once per affected monitor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct CheckCoverage {
    #[serde(rename = "tightly")]
    pub fast_detections: u64,
    #[serde(rename = "slowly")]
    pub slow_detections: u64,
    pub skipped: u64,
    /// Number of checked faults that required a notification.
    #[serde(rename = "told")]
    pub notified: u64,
    /// Number of checked faults whose recovery had to be detected.
    pub recovered: u64,
    /// Number of faulty agents whose results were correctly ignored.
    pub agents: u64,
    /// Number of offline regions that correctly had an incident.
    pub regions: u64,
    /// Number of times a verdict was compared with the received results.
    pub verdicts: u64,
    /// Number of outages that had to appear in the verdict history.
    pub outages: u64,
    pub on_call: OnCallCoverage,
}

impl CheckCoverage {
    /// Adds the counts from another run.
    pub fn add(&mut self, other: &Self) {
        self.fast_detections += other.fast_detections;
        self.slow_detections += other.slow_detections;
        self.skipped += other.skipped;
        self.notified += other.notified;
        self.recovered += other.recovered;
        self.agents += other.agents;
        self.regions += other.regions;
        self.verdicts += other.verdicts;
        self.outages += other.outages;
        self.on_call.add(&other.on_call);
    }
}

/// Records verdict changes and checks them against their deadlines.
#[derive(Debug)]
pub(super) struct TimelinessChecker {
    has_time_to_recover: bool,
    duration: i64,
    transitions: BTreeMap<MonitorIndex, Vec<(i64, Verdict)>>,
    /// Times at which a limit or the policy prevented confirmation checks, by monitor.
    skipped_confirmations: BTreeMap<MonitorIndex, Vec<i64>>,
    /// Start and end times of agent, link and control plane faults.
    infrastructure_faults: Vec<(i64, i64)>,
    /// Start and end times of faults that stop the control plane from evaluating monitors.
    control_plane_faults: Vec<(i64, i64)>,
}

impl TimelinessChecker {
    pub(super) fn new(scenario: &Scenario) -> Self {
        // Agent clock faults are excluded, because nothing may depend on an agent's wall clock.
        let is_infrastructure = |fault: &&crate::scenario::Fault| {
            fault.kind.component() != Component::Target && fault.kind != FaultKind::AgentClock
        };
        let span = |fault: &crate::scenario::Fault| (fault.start_ms(), fault.end_ms());
        let infrastructure_faults = scenario.faults.iter().filter(is_infrastructure);
        Self {
            has_time_to_recover: scenario.duration - scenario.last_disruption_at()
                >= scenario.settle_ms,
            duration: scenario.duration,
            transitions: BTreeMap::new(),
            skipped_confirmations: BTreeMap::new(),
            control_plane_faults: infrastructure_faults
                .clone()
                .filter(|fault| fault.kind.component() == Component::Control)
                .map(span)
                .collect(),
            infrastructure_faults: infrastructure_faults.map(span).collect(),
        }
    }

    pub(super) fn had_time_to_recover(&self) -> bool {
        self.has_time_to_recover
    }

    pub(super) fn on_verdict_changed(&mut self, monitor: MonitorIndex, to: Verdict, now: i64) {
        self.transitions.entry(monitor).or_default().push((now, to));
    }

    /// Records that the confirmation checks for a failure were skipped.
    pub(super) fn on_confirmation_skipped(
        &mut self,
        monitor: MonitorIndex,
        reason: SkipReason,
        now: i64,
    ) {
        let delays_detection = match reason {
            // Detection isn't delayed if confirmation checks were already requested, or if there is
            // nothing to confirm.
            SkipReason::Active
            | SkipReason::AlreadyRequested
            | SkipReason::AlreadyDown
            | SkipReason::NothingToConfirm => false,
            _ => true,
        };
        if delays_detection {
            self.skipped_confirmations.entry(monitor).or_default().push(now);
        }
    }

    /// Returns `true` if an infrastructure fault may have effects between `from` and `until`.
    pub(super) fn overlaps_infrastructure_fault(&self, from: i64, until: i64) -> bool {
        self.infrastructure_faults
            .iter()
            .any(|(start, end)| *start < until && *end > from - RECOVERY_GRACE_MS)
    }

    /// Returns `true` if the control plane is unavailable, or recovered at most `grace_ms` ago.
    pub(super) fn is_control_plane_down(&self, now: i64, grace_ms: i64) -> bool {
        self.control_plane_faults
            .iter()
            .any(|(start, end)| (*start..=*end + grace_ms).contains(&now))
    }

    /// Returns `true` if a target fault is indistinguishable from an agent fault, because many
    /// unrelated targets fail in at most half of the monitor's regions.
    pub(super) fn is_ambiguous(
        &self,
        ctx: &CheckContext<'_>,
        effect: &FaultEffect,
        monitor: MonitorIndex,
    ) -> bool {
        let regions = &ctx.topology.monitors[monitor].regions;
        let affected_regions =
            regions.iter().filter(|region| effect.regions.contains(region)).count();
        2 * affected_regions <= regions.len()
            && count_unrelated(ctx.topology, &effect.monitors) >= MIN_UNRELATED_TARGETS
    }

    /// Checks the detection, notification and recovery of every isolated fault.
    pub(super) fn check_faults(
        &self,
        ctx: &CheckContext<'_>,
        notices: &NoticeChecker,
    ) -> (CheckCoverage, Vec<String>) {
        let mut coverage = CheckCoverage::default();
        let mut violations = Vec::new();
        for effect in &ctx.truth.effects {
            if effect.failure != FailureLevel::Down
                || effect.failure_rate < 1.0
                || effect.kind == FaultKind::Flap
            {
                continue;
            }
            for monitor in &effect.monitors {
                violations.extend(self.check_fault(ctx, effect, *monitor, notices, &mut coverage));
            }
        }
        (coverage, violations)
    }

    fn check_fault(
        &self,
        ctx: &CheckContext<'_>,
        effect: &FaultEffect,
        monitor: MonitorIndex,
        notices: &NoticeChecker,
        coverage: &mut CheckCoverage,
    ) -> Vec<String> {
        let config = &ctx.topology.monitors[monitor];
        let affected_regions =
            config.regions.iter().filter(|region| effect.regions.contains(region)).count();
        if config.is_job() || affected_regions < config.quorum {
            return Vec::new();
        }
        // Skip monitors that were changed, because it is unclear which policy's deadline applies.
        if config.changed_at.is_some() || !self.is_isolated(ctx, effect, monitor) {
            coverage.skipped += 1;
            return Vec::new();
        }

        let name = config.name();
        let transitions = self.transitions.get(&monitor).map(Vec::as_slice).unwrap_or_default();
        let first_down =
            transitions.iter().find(|(time, to)| *time >= effect.start_ms && *to == Verdict::Down);
        let Some((detected_at, _)) = first_down else {
            return vec![format!("{name} hurt from {} ms and was never down", effect.start_ms)];
        };

        let skipped_at =
            self.skipped_confirmations.get(&monitor).map(Vec::as_slice).unwrap_or_default();
        let used_confirmation_checks = config.monitor.spec.policy.confirm
            && !skipped_at.iter().any(|time| (effect.start_ms..=*detected_at).contains(time));
        let max_delay = if used_confirmation_checks {
            coverage.fast_detections += 1;
            fast_detection_limit(ctx, monitor, effect)
        } else {
            coverage.slow_detections += 1;
            slow_detection_limit(config)
        };

        let mut violations = Vec::new();
        if detected_at - effect.start_ms > max_delay {
            violations.push(format!(
                "{name} hurt from {} ms and was down {} ms later; {max_delay} ms is the most",
                effect.start_ms,
                detected_at - effect.start_ms
            ));
        }

        let mut deadline = detected_at
            + ctx.topology.group_wait_ms
            + MAX_NOTIFY_DELAY_MS
            + MAX_TRANSACTIONS * ctx.topology.max_transaction_ms;
        let notify_after = config.spec.policy.notify_after_ms();
        if notify_after > 0 {
            deadline += notify_after + config.interval + config.timeout;
        }
        if notices.has_recent_outage_alert(deadline) {
            deadline += MIN_GROUP_UPDATE_INTERVAL.as_millis();
        }
        let is_interrupted =
            notify_after > 0 && self.overlaps_infrastructure_fault(*detected_at, deadline);
        if effect.end_ms >= deadline && !is_interrupted && !may_be_suppressed(ctx, monitor) {
            coverage.notified += 1;
            if !notices.was_announced_by(monitor, *detected_at, deadline) {
                violations.push(format!(
                    "{name} was down at {detected_at} ms and nobody was told by {deadline} ms"
                ));
            }
        }
        violations.extend(self.check_recovery(ctx, effect, monitor, transitions, coverage));
        violations
    }

    /// Returns `true` if the fault overlaps no other fault and lasts long enough to be detected.
    fn is_isolated(
        &self,
        ctx: &CheckContext<'_>,
        effect: &FaultEffect,
        monitor: MonitorIndex,
    ) -> bool {
        let config = &ctx.topology.monitors[monitor];
        let max_delay = slow_detection_limit(config);
        let until = effect.start_ms + max_delay;
        let other_effects =
            ctx.truth.effects.iter().filter(|other| other.fault_index != effect.fault_index);
        let overlaps =
            other_effects.filter(|other| other.monitors.contains(&monitor)).any(|other| {
                other.start_ms < until
                    && other.end_ms
                        > effect.start_ms - config.thresholds.stale_after.as_millis() - max_delay
            });
        let is_long_enough = effect.end_ms >= until && effect.start_ms >= WARM_UP_MS;
        !overlaps
            && is_long_enough
            && !self.overlaps_infrastructure_fault(effect.start_ms, until)
            && !self.is_ambiguous(ctx, effect, monitor)
    }

    /// Returns a violation if the monitor did not recover in time after the fault ended.
    fn check_recovery(
        &self,
        ctx: &CheckContext<'_>,
        effect: &FaultEffect,
        monitor: MonitorIndex,
        transitions: &[(i64, Verdict)],
        coverage: &mut CheckCoverage,
    ) -> Option<String> {
        let config = &ctx.topology.monitors[monitor];
        let checks = i64::from(config.thresholds.recover_after);
        let deadline = effect.end_ms + checks * config.interval + config.timeout + SLACK_MS;
        let mut other_effects =
            ctx.truth.effects.iter().filter(|other| other.fault_index != effect.fault_index);
        let overlaps = other_effects.any(|other| {
            other.monitors.contains(&monitor)
                && other.start_ms < deadline
                && other.end_ms > effect.start_ms
        });
        if overlaps
            || deadline > self.duration
            || self.overlaps_infrastructure_fault(effect.start_ms, deadline)
        {
            return None;
        }

        coverage.recovered += 1;
        let last_verdict =
            transitions.iter().rfind(|(time, _)| *time <= deadline).map(|(_, verdict)| *verdict);
        // `Unknown` is acceptable if another fault may have caused agents' results to be excluded.
        let may_lack_results = || {
            let mut other_faults =
                ctx.truth.effects.iter().filter(|other| other.fault_index != effect.fault_index);
            other_faults.any(|other| {
                other.start_ms < deadline
                    && other.end_ms > effect.start_ms
                    && (!other.agents.is_empty() || self.is_ambiguous(ctx, other, monitor))
            })
        };
        let recovered = last_verdict == Some(Verdict::Up)
            || (last_verdict == Some(Verdict::Unknown) && may_lack_results());
        let is_late = !recovered;
        is_late.then(|| {
            let name = config.name();
            format!("{name} was well from {} ms and is not up by {deadline} ms", effect.end_ms)
        })
    }
}

/// Returns `true` if a maintenance window, silence or parent monitor may suppress the monitor's
/// alerts.
pub(super) fn may_be_suppressed(ctx: &CheckContext<'_>, monitor: MonitorIndex) -> bool {
    let spec = &ctx.topology.monitors[monitor].monitor.spec;
    let mut matchers = ctx.topology.suppressions.iter().map(|suppression| &suppression.matchers);
    !spec.depends_on.is_empty()
        || matchers.any(|matchers| {
            matchers.monitors.is_empty()
                || matchers.monitors.iter().any(|name| name == "*" || *name == spec.name)
        })
}

/// Returns the maximum detection time using only scheduled checks.
pub(super) fn slow_detection_limit(config: &MonitorConfig) -> i64 {
    let checks = i64::from(config.thresholds.fail_after);
    checks * config.interval + (checks + 1) * config.timeout + SLACK_MS
}

/// Returns the maximum detection time with confirmation checks: the wait for the first failing
/// check, its duration, and `fail_after` further checks.
fn fast_detection_limit(
    ctx: &CheckContext<'_>,
    monitor: MonitorIndex,
    effect: &FaultEffect,
) -> i64 {
    let config = &ctx.topology.monitors[monitor];
    let checks = i64::from(config.thresholds.fail_after);
    let check_duration = match effect.kind {
        FaultKind::Hang | FaultKind::Slow => config.timeout,
        _ => config.max_response_ms,
    };
    max_check_gap(ctx, monitor, effect)
        + (checks + 1) * check_duration
        + (checks - 1) * CONFIRMATION_INTERVAL_MS
        + SLACK_MS
}

/// Returns the longest gap between checks from failing regions. If all regions fail, this is the
/// interval divided by the number of regions.
fn max_check_gap(ctx: &CheckContext<'_>, monitor: MonitorIndex, effect: &FaultEffect) -> i64 {
    let config = &ctx.topology.monitors[monitor];
    let failing_regions = config.regions.iter().filter(|region| effect.regions.contains(region));
    if failing_regions.clone().count() == config.regions.len() {
        return config.interval / i64::try_from(config.regions.len()).unwrap_or(1).max(1) + 1;
    }

    let assignments = &ctx.control.db.assignments;
    let anchor = |region: &usize| {
        let row = assignments.get(&(monitor, *region))?;
        Some(row.slots.anchor_ms.as_millis().rem_euclid(config.interval))
    };
    let mut anchors: Vec<i64> = failing_regions.filter_map(anchor).collect();
    anchors.sort_unstable();
    let Some(first) = anchors.first().copied() else { return config.interval };
    anchors.push(first + config.interval);
    anchors.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(config.interval)
}
