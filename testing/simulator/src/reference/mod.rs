//! An independent reference model that checks HyperVerge's decisions against a set of invariants.
//!
//! The model knows how targets really behaved, what agents observed, and when the results reached
//! the control plane. It does its own counting, and never calls the production correlation,
//! incident or notification code. Safety properties are checked on every commit. Liveness
//! properties are checked once the faults have ended and the system has had time to settle.
//!
//! | Module | Invariant |
//! |---|---|
//! | `observed` | Quorums match a recount of the check results |
//! | `verdicts` | Verdicts always agree with the check results |
//! | `timeliness` | Isolated faults are detected, notified and resolved in time |
//! | `notices` | Every recipient of an alert is notified of its resolution |
//! | `guarantees` | Required alerts are sent, and not too often |
//! | `on_call` | The right people are paged, and only for services that still fail |
//! | `rates` | Partial failures, and nothing else, are detected as failure rates |
//! | `trust` | Faulty agents are identified, and healthy agents are never blamed |
//! | `silence` | Missing data is neither up nor down, and never a target's outage |
//! | `results` | Acknowledged results are stored exactly once |
//! | `uptime` | Verdict history matches the true downtime |
//! | `incident_times` | Incidents are consistent with each other and with the history |
//! | `settled` | Everything resolves once the faults end |
//!
//! To add an invariant, write a method in the relevant module, call it from [`ReferenceModel::handle_event`],
//! [`ReferenceModel::tick`] or [`ReferenceModel::finish`], and add a test to `tests.rs` that violates it.

mod guarantees;
mod incident_times;
mod notices;
mod observed;
mod on_call;
mod rates;
mod related;
mod results;
mod settled;
mod silence;
#[cfg(test)]
mod tests;
mod timeliness;
mod trust;
mod uptime;
mod verdicts;

use crate::agent::FallbackRecord;
use crate::control::ControlPlane;
use crate::control::database::IncidentId;
use crate::control::note::ControlEvent;
use crate::limits::MAX_REPORTED_VIOLATIONS;
use crate::scenario::{FaultKind, Scenario, to_millis};
use crate::world::topology::{AgentIndex, MonitorIndex, Topology};
use crate::world::truth::{CheckResponse, GroundTruth};
use guarantees::GuaranteeChecker;
use hyperverge_agent_core::Lane;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_protocol::wire::ResultBatch;
use notices::NoticeChecker;
use observed::{MaxVoteAge, Observations};
use on_call::OnCallLog;
use results::ResultChecker;
use silence::MissingDataChecker;
use timeliness::{TimelinessChecker, slow_detection_limit};
use trust::TrustChecker;
use verdicts::VerdictChecker;

pub use on_call::OnCallCoverage;
pub use timeliness::CheckCoverage;

/// How long region states may still be unreliable after a control plane outage or clock jump, in
/// milliseconds. Covers the grace period and a lease expiry.
const RECOVERY_GRACE_MS: i64 = 120_000;

/// Checks all invariants over the course of a simulation.
#[derive(Debug)]
pub struct ReferenceModel {
    /// Timestamped descriptions of the invariant violations found so far.
    pub violations: Vec<String>,
    /// How many cases each invariant covered. Only complete after the run has finished.
    pub coverage: CheckCoverage,
    observations: Observations,
    notices: NoticeChecker,
    results: ResultChecker,
    missing_data: MissingDataChecker,
    trust: TrustChecker,
    verdicts: VerdictChecker,
    timeliness: TimelinessChecker,
    guarantees: GuaranteeChecker,
    on_call: OnCallLog,
    /// Whether the scenario steps the database clock, which makes the ages of results unreliable.
    has_clock_step: bool,
    /// Periods after a backward clock step, in which new checks can have earlier timestamps than
    /// old ones.
    clock_rewinds: Vec<(i64, i64)>,
}

/// The simulation state that invariants are checked against.
pub(crate) struct CheckContext<'a> {
    pub(crate) topology: &'a Topology,
    pub(crate) truth: &'a GroundTruth,
    pub(crate) control: &'a ControlPlane,
    /// Current virtual time, in milliseconds.
    pub(crate) now: i64,
}

/// Returns `true` if the target failed everywhere from `since`, for long enough to be confirmed by
/// scheduled checks. If those results arrive late, only the history shows their quorum.
fn failed_in_all_regions(ctx: &CheckContext<'_>, monitor: MonitorIndex, since: i64) -> bool {
    let config = &ctx.topology.monitors[monitor];
    let confirmed_at = since + i64::from(config.thresholds.fail_after) * config.interval;
    let outages = ctx.truth.outage_periods(monitor, &config.regions);
    outages.iter().any(|outage| outage.start <= since && confirmed_at <= outage.end.min(ctx.now))
}

/// Returns `true` for a job, and for a monitor that was changed so recently that results from
/// before the change may still count.
fn lacks_comparable_checks(ctx: &CheckContext<'_>, monitor: MonitorIndex) -> bool {
    let config = &ctx.topology.monitors[monitor];
    config.is_job()
        || config.changed_at.is_some_and(|changed_at| {
            ctx.now - changed_at < RECOVERY_GRACE_MS + slow_detection_limit(config)
        })
}

/// Returns the minimum number of regions that decide the monitor's status, and how many of them
/// must fail for it to be down.
///
/// A region that has never checked the target may be left out, but only once another region has
/// checked it.
fn min_voters_and_quorum(ctx: &CheckContext<'_>, monitor: MonitorIndex) -> (usize, usize) {
    let config = &ctx.topology.monitors[monitor];
    let has_checked =
        |region: &&usize| ctx.control.db.first_check_at.contains(&(monitor, **region));
    match config.regions.iter().filter(has_checked).count() {
        0 => (config.regions.len(), config.quorum),
        voters => {
            let quorum = config.spec.policy.quorum.votes(u32::try_from(voters).unwrap_or(u32::MAX));
            (voters, quorum as usize)
        }
    }
}

impl ReferenceModel {
    /// Creates the model for a simulation that has not started yet.
    pub fn new(scenario: &Scenario, topology: &Topology) -> Self {
        let mut faults = scenario.faults.iter();
        let steps = scenario.faults.iter().filter(|fault| fault.kind == FaultKind::ControlClock);
        let steps = steps.filter_map(|fault| Some((to_millis(fault.at), fault.clock_step_ms()?)));
        let steps: Vec<(i64, i64)> = steps.filter(|(_, offset)| *offset < 0).collect();
        // Timestamps can repeat for as long as the sum of all backward clock jumps.
        let total_rewind_ms: i64 = steps.iter().map(|(_, offset)| -offset).sum();
        let clock_rewinds =
            steps.iter().map(|(at, _)| (*at, at + total_rewind_ms + RECOVERY_GRACE_MS));

        Self {
            clock_rewinds: clock_rewinds.collect(),
            violations: Vec::new(),
            coverage: CheckCoverage::default(),
            observations: Observations::new(topology),
            notices: NoticeChecker::default(),
            results: ResultChecker::default(),
            missing_data: MissingDataChecker::new(topology),
            trust: TrustChecker::new(scenario, topology),
            verdicts: VerdictChecker::new(topology),
            timeliness: TimelinessChecker::new(scenario),
            guarantees: GuaranteeChecker::new(topology),
            on_call: OnCallLog::new(topology),
            has_clock_step: faults.any(|fault| fault.kind == FaultKind::ControlClock),
        }
    }

    /// Checks the invariants affected by a committed event.
    pub(crate) fn handle_event(&mut self, ctx: &CheckContext<'_>, event: &ControlEvent) {
        self.on_call.record_event(ctx, event);
        let mut violations = Vec::new();
        match event {
            ControlEvent::ResultStored(result) => {
                violations.extend(self.results.on_result_stored(ctx, result));
                self.observations.record_result(ctx, result);
            }
            ControlEvent::BatchCommitted {
                agent,
                lane,
                number,
                rejected: rejected_count,
                outdated,
            } => {
                let batch = (*agent, *lane, *number);
                let rejected = (*rejected_count, *outdated);
                violations.extend(self.results.on_batch_committed(
                    ctx,
                    batch,
                    rejected,
                    self.has_clock_step,
                ));
                self.missing_data.record_batch(ctx, *agent);
            }
            ControlEvent::VerdictChanged { monitor, from, to, .. } => {
                violations.extend(self.on_verdict_changed(ctx, *monitor, *from, *to));
            }
            ControlEvent::IncidentChanged { id, subject, kind, row, .. } => {
                violations.extend(self.notices.on_incident_event(ctx, *id, *subject, *kind, row));
                violations.extend(TrustChecker::check_incident(ctx, *subject, *kind, row));
            }
            ControlEvent::GroupJoined { group, incident, role } => {
                let (violation, announced) =
                    self.notices.on_group_joined(ctx, *group, *incident, *role);
                violations.extend(violation);
                violations.extend(self.check_announced_quorums(ctx, announced.as_slice()));
            }
            ControlEvent::Notified(sent) => {
                let (notice_violations, announced) = self.notices.on_notification(ctx, sent);
                violations.extend(notice_violations);
                if !self.has_clock_step {
                    violations.extend(self.guarantees.check_notification(ctx, sent));
                }
                violations.extend(self.check_announced_quorums(ctx, &announced));
            }
            ControlEvent::MonitorChanged { monitor, .. } => {
                let config = &ctx.topology.monitors[*monitor];
                if config.check_revision == config.revision {
                    self.observations.reset_monitor(*monitor);
                }
            }
            ControlEvent::ConfirmationSkipped { monitor, reason, .. } => {
                self.timeliness.on_confirmation_skipped(*monitor, *reason, ctx.now)
            }
            ControlEvent::AgentTrusted(agent) => self.observations.on_trust_regained(ctx, *agent),
            ControlEvent::AgentOffline(agent) => self.results.on_agent_offline(*agent),
            ControlEvent::WriteRejected(message) => violations.push(message.clone()),
            _ => {}
        }
        self.record_violations(ctx.now, violations);
    }

    /// Records that an agent sent a request to a monitor's target at time `at`.
    pub(crate) fn on_request(&mut self, monitor: MonitorIndex, at: i64, response: &CheckResponse) {
        self.on_call.record_request(monitor, at, response);
    }

    /// Returns when the targets received requests, in chronological order.
    pub fn request_times(&self) -> Vec<i64> {
        let mut times = Vec::from_iter(self.on_call.request_times());
        times.sort_unstable();
        times
    }

    /// Records a verdict change and returns any invariant violations that it causes.
    fn on_verdict_changed(
        &mut self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
        from: Verdict,
        to: Verdict,
    ) -> Vec<String> {
        self.timeliness.on_verdict_changed(monitor, to, ctx.now);
        self.notices.on_verdict_changed(monitor, to, ctx.now);
        self.guarantees.on_verdict_changed(monitor, to, ctx.now);

        let mut violations = Vec::new();
        match to {
            _ if ctx.topology.monitors[monitor].is_job() => {}
            // A paused control plane may commit a decision that it made before the pause.
            Verdict::Down if from == to && self.timeliness.is_control_plane_down(ctx.now, 0) => {}
            Verdict::Down => {
                violations.extend(self.check_quorum(ctx, monitor, "is down"));
                if from != Verdict::Down {
                    violations.extend(self.check_current_quorum(ctx, monitor));
                }
            }
            // A cosmetic edit keeps the verdict while the checks restart.
            Verdict::Up if from == to && lacks_comparable_checks(ctx, monitor) => {}
            Verdict::Up => violations.extend(self.missing_data.check_up_verdict(ctx, monitor)),
            Verdict::Degraded | Verdict::Unknown => {}
        }
        violations
    }

    /// Checks that enough regions failed to justify the outage alert for each incident in
    /// `announced`. They must be failing now, or have failed while the incident was open.
    fn check_announced_quorums(
        &self,
        ctx: &CheckContext<'_>,
        announced: &[IncidentId],
    ) -> Vec<String> {
        // `incident_times` compares the outages that were found late with the history instead.
        let mut live_ids = announced.to_vec();
        live_ids.retain(|id| {
            ctx.control.db.incidents.get(id).is_none_or(|row| row.details.delay.is_none())
        });
        let (open_monitors, resolved_monitors) = self.notices.monitors_requiring_quorum(&live_ids);
        let mut violations: Vec<String> = open_monitors
            .iter()
            .filter_map(|monitor| self.check_quorum(ctx, *monitor, "is paged"))
            .collect();
        for (monitor, since) in resolved_monitors {
            let had_quorum = self
                .observations
                .last_quorum_at(monitor)
                .is_some_and(|quorum_at| quorum_at >= since)
                || failed_in_all_regions(ctx, monitor, since);
            if !had_quorum && !self.is_clock_rewound(ctx) && !rates::has_failure_rate(ctx, monitor)
            {
                let name = ctx.topology.monitors[monitor].name();
                violations.push(format!("{name} is paged, and never had a quorum"));
            }
        }
        violations
    }

    /// Runs the periodic checks. Called once per simulated second.
    pub(crate) fn tick(&mut self, ctx: &CheckContext<'_>) {
        if self.has_clock_step {
            return;
        }

        let control_plane_down = self.timeliness.is_control_plane_down(ctx.now, RECOVERY_GRACE_MS);
        let mut violations = self.trust.tick(ctx, &self.observations, control_plane_down);
        let checkers = (&self.observations, &mut self.missing_data, &self.timeliness);
        violations.extend(self.verdicts.tick(ctx, checkers, control_plane_down));
        violations.extend(self.guarantees.tick(ctx, &self.observations, control_plane_down));
        if !control_plane_down {
            violations.extend(self.missing_data.check_offline_regions(ctx));
        }
        self.record_violations(ctx.now, violations);
    }

    /// Returns `true` if the clock was recently set back, in which case the model can't tell which
    /// checks are the latest.
    fn is_clock_rewound(&self, ctx: &CheckContext<'_>) -> bool {
        self.clock_rewinds.iter().any(|(from, until)| (*from..*until).contains(&ctx.now))
    }

    /// Returns a violation if too few regions are failing to justify the monitor's down status or
    /// alert.
    fn check_quorum(&self, ctx: &CheckContext<'_>, monitor: usize, claim: &str) -> Option<String> {
        if self.is_clock_rewound(ctx)
            || lacks_comparable_checks(ctx, monitor)
            || rates::has_failure_rate(ctx, monitor)
        {
            return None;
        }
        self.observations
            .explain_missing_quorum(ctx, monitor, self.has_clock_step, &self.trust)
            .map(|reason| format!("{} {claim} {reason}", ctx.topology.monitors[monitor].name()))
    }

    /// Returns a violation if a monitor is marked down but too few regions are still failing.
    /// Regions whose latest check succeeded don't count as failing.
    fn check_current_quorum(
        &self,
        ctx: &CheckContext<'_>,
        monitor: MonitorIndex,
    ) -> Option<String> {
        let config = &ctx.topology.monitors[monitor];
        let vote_count = self.observations.current_down_votes(ctx, monitor, MaxVoteAge::Any).len();
        let should_check = !self.has_clock_step
            && !lacks_comparable_checks(ctx, monitor)
            && !rates::has_failure_rate(ctx, monitor);
        let name = config.name();
        let (_, quorum) = min_voters_and_quorum(ctx, monitor);
        (should_check && vote_count < quorum).then(|| {
            format!(
                "{name} turns down while {vote_count} regions of the {quorum} it needs see it fail"
            )
        })
    }

    /// Checks a batch for which its agent has just received an acknowledgement.
    pub(crate) fn on_batch_acknowledged(
        &mut self,
        ctx: &CheckContext<'_>,
        agent: AgentIndex,
        lane: Lane,
        batch: &ResultBatch,
    ) {
        let violations = self.results.check_acknowledged(ctx, agent, lane, batch);
        self.record_violations(ctx.now, violations);
    }

    /// Runs the final checks at the end of the simulation.
    pub(crate) fn finish(
        &mut self,
        ctx: &CheckContext<'_>,
        unacked_batches: &[(AgentIndex, usize)],
    ) {
        let mut violations = Vec::new();
        if self.timeliness.had_time_to_recover() && !rates::is_failure_rate_still_clearing(ctx) {
            violations.extend(settled::check_steady_state(ctx, unacked_batches));
            violations.extend(self.notices.check_all_resolved(ctx));
        }

        let (coverage, missed_deadlines) = self.timeliness.check_faults(ctx, &self.notices);
        self.coverage = CheckCoverage {
            agents: self.trust.detected_count,
            regions: self.missing_data.detected_count,
            verdicts: self.verdicts.comparison_count,
            ..coverage
        };
        violations.extend(missed_deadlines);
        self.record_violations(ctx.now, violations);
    }

    /// Compares the recorded status history with what really happened in the simulation. Skipped if
    /// the scenario makes the database clock jump.
    pub(crate) fn compare_history(&mut self, ctx: &CheckContext<'_>) {
        if !self.has_clock_step {
            let (outages, violations) = uptime::compare_all(ctx);
            self.coverage.outages = outages;
            self.record_violations(ctx.now, incident_times::check(ctx));
            self.record_violations(ctx.now, violations);
        }
    }

    /// Checks what recipients experienced against what really happened to the targets. Skipped if
    /// the scenario makes the database clock jump.
    pub(crate) fn check_on_call_rules(
        &mut self,
        ctx: &CheckContext<'_>,
        fallback_messages: Vec<FallbackRecord>,
    ) {
        self.on_call.fallback_messages = fallback_messages;
        if !self.has_clock_step {
            let findings = on_call::check(ctx, &self.on_call, &self.timeliness);
            self.coverage.on_call = findings.coverage;
            self.record_violations(ctx.now, findings.violations);
        }
    }

    fn record_violations(&mut self, now: i64, violations: impl IntoIterator<Item = String>) {
        for violation in violations {
            if self.violations.len() < MAX_REPORTED_VIOLATIONS {
                self.violations.push(format!("at {now} ms: {violation}"));
            }
        }
    }
}
