//! Applies the rules for unreliable agents to results that arrived late.
//!
//! An agent that loses its network fails every check, but can only report that afterwards. Its
//! failures must count no more than they would have at the time, so they are replayed through
//! [`plan_trust`], together with the other agents' results for a sample of its monitors.

use super::Window;
use super::region::take_checks;
use super::unconfirmed::Step;
use super::window::interval;
use crate::correlation::{CheckReport, RegionState, Thresholds, Verdict};
use crate::history::{DistrustPeriod, History};
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use crate::vantage::{
    Agent, AgentObservation, ObservedTarget, SingleRegionCheck, TrustInput, peer_check_timeout,
    plan_trust,
};
use hyperverge_protocol::outcome::Outcome;
use std::collections::BTreeMap;
use std::ops::Range;

/// Maximum number of monitors whose results are compared.
pub const TRUST_SAMPLE_SIZE: usize = 40;
/// Maximum period that is reviewed at once, which bounds the number of loaded checks.
const MAX_REVIEW_SPAN: TimeDelta = TimeDelta::from_mins(30);
/// How far results are compared beyond that period, so that slower monitors have been checked too.
const REVIEW_MARGIN: TimeDelta = TimeDelta::from_mins(5);
/// Time between two comparisons of the agents.
const REVIEW_STEP: TimeDelta = TimeDelta::from_secs(5);

/// A period in which an agent's failures may have been its own fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrustReview {
    pub agent_id: String,
    pub span: Range<Timestamp>,
}

/// One of the agent's monitors, with its checks in [`TrustReview::read_range`].
#[derive(Debug)]
pub struct SampledMonitor {
    pub history: History,
    pub network: Option<String>,
}

impl TrustReview {
    /// Returns a review for each region that may have caused an outage by itself, or that failed
    /// alone for longer than the others needed to follow.
    pub(super) fn plan(steps: &[Step<'_>], history: &History, window: &Window) -> Vec<Self> {
        let mut reviews: Vec<Self> = Vec::new();
        let mut runs = steps.chunk_by(|a, b| suspect_regions(a) == suspect_regions(b)).peekable();
        while let Some(run) = runs.next() {
            let start = run[0].at.max(window.range.start);
            let end = runs.peek().map_or(window.range.end, |next| next[0].at);
            let is_outage = run
                .iter()
                .flat_map(|step| &step.evaluation)
                .any(|evaluation| evaluation.verdict == Verdict::Down);
            let is_lasting = run[0].spec.is_some_and(|spec| end - start > interval(spec));
            // The regions of a global outage fail and recover one after another.
            let is_suspicious = match suspect_regions(&run[0]).len() {
                1 => is_outage || is_lasting,
                _ => is_lasting,
            };
            if start >= end.min(window.range.end) || !is_suspicious {
                continue;
            }

            let regions = suspect_regions(&run[0]).into_iter();
            for assignment in regions.filter_map(|id| history.assignment_at(id, start)) {
                let review =
                    Self { agent_id: assignment.agent_id.clone(), span: start..window.range.end };
                if !reviews.iter().any(|earlier| earlier.covers(&review)) {
                    reviews.push(review);
                }
            }
        }
        reviews
    }

    /// Returns `true` if reviewing `other` would compare much the same results.
    pub fn covers(&self, other: &Self) -> bool {
        self.agent_id == other.agent_id
            && (self.span.start - REVIEW_MARGIN / 2..self.span.start + MAX_REVIEW_SPAN / 2)
                .contains(&other.span.start)
    }

    /// Returns the period whose checks are needed.
    pub fn read_range(&self, now: Timestamp) -> Range<Timestamp> {
        let end = self.span.end.min(self.span.start + MAX_REVIEW_SPAN);
        self.span.start - REVIEW_MARGIN..(end + REVIEW_MARGIN).min(now)
    }

    /// Returns the periods in which the agent was unreliable, unless they are already known. A
    /// fault that outlasts [`Self::read_range`] leaves later failures, which are reviewed in turn.
    pub fn find_faults(&self, sample: Vec<SampledMonitor>, now: Timestamp) -> Vec<DistrustPeriod> {
        let range = self.read_range(now);
        let mut timelines: Vec<TargetTimeline> =
            sample.into_iter().map(|monitor| TargetTimeline::new(monitor, &range)).collect();
        let assignments =
            timelines.iter().flat_map(|timeline| &timeline.monitor.history.assignments);
        let regions: BTreeMap<_, _> = assignments
            .map(|assignment| (assignment.agent_id.clone(), assignment.region_id))
            .collect();
        let agents = regions.into_iter().map(|(id, region_id)| Agent {
            id,
            region_id: region_id.to_string(),
            distrusted_at: None,
            has_assignments: true,
        });
        let mut input = TrustInput { agents: agents.collect(), ..TrustInput::default() };

        let mut periods: Vec<DistrustPeriod> = Vec::new();
        let mut at = range.start.floor(REVIEW_STEP);
        while at < range.end {
            at += REVIEW_STEP;
            input.targets =
                timelines.iter_mut().filter_map(|timeline| timeline.advance_to(at)).collect();
            let mut plan = plan_trust(&input, at);
            // In hindsight, the minimum period of distrust must not hide an outage that others saw.
            let shared_outage_start = input.shared_outage_start(&self.agent_id, at);
            plan.to_trust.extend(shared_outage_start.map(|_| self.agent_id.clone()));
            if plan.to_distrust.contains(&self.agent_id) {
                let recovery_times = timelines.iter().filter_map(|timeline| timeline.recovered_at);
                let from = input.fault_start(&self.agent_id, recovery_times, at);
                periods.push(DistrustPeriod {
                    agent_id: self.agent_id.clone(),
                    from,
                    until: Some(range.end),
                });
            } else if (plan.to_trust.contains(&self.agent_id) || at >= range.end)
                && let Some(period) = periods.last_mut()
                && period.until == Some(range.end)
            {
                period.until = Some(shared_outage_start.unwrap_or(at).min(range.end));
            }
            for agent in &mut input.agents {
                agent.distrusted_at.take_if(|_| plan.to_trust.contains(&agent.id));
                if plan.to_distrust.contains(&agent.id) {
                    agent.distrusted_at = Some(at);
                }
            }
        }

        // A period is only news if it changes which failures count.
        periods
            .retain(|period| timelines.iter().any(|timeline| timeline.has_trusted_failure(period)));
        periods
    }
}

/// Returns the failing regions if only one is failing, or if they just reach the quorum while
/// another region is up. In both cases, a single faulty agent could change the outcome.
fn suspect_regions(step: &Step<'_>) -> Vec<RegionId> {
    let evaluation = step.evaluation.iter().filter(|evaluation| {
        evaluation.down == 1 || (evaluation.down == evaluation.quorum && evaluation.up > 0)
    });
    let regions = evaluation.flat_map(|evaluation| evaluation.regions_in(RegionState::Down));
    regions.filter_map(|region| region.region_id).collect()
}

/// Replays a monitor's checks as each agent's latest observation.
struct TargetTimeline {
    monitor: SampledMonitor,
    /// The checks with their agent IDs, in chronological order.
    checks: Vec<(String, CheckReport)>,
    replayed_count: usize,
    latest_reason: Option<String>,
    /// When several agents last stopped failing together, if one of them is still failing.
    recovered_at: Option<Timestamp>,
    observations: BTreeMap<String, AgentObservation>,
    /// The last observation of each agent that has no recent one.
    stale_observations: BTreeMap<String, AgentObservation>,
}

impl TargetTimeline {
    fn new(mut monitor: SampledMonitor, range: &Range<Timestamp>) -> Self {
        let mut checks = Vec::new();
        for (region_id, region_checks) in take_checks(&mut monitor.history, range) {
            checks.extend(region_checks.into_iter().filter_map(|(_, check)| {
                let assignment = monitor.history.assignment_at(region_id, check.started_at)?;
                Some((assignment.agent_id.clone(), check))
            }));
        }
        checks.sort_by_key(|(_, check)| check.started_at);
        Self {
            monitor,
            checks,
            replayed_count: 0,
            latest_reason: None,
            recovered_at: None,
            observations: BTreeMap::new(),
            stale_observations: BTreeMap::new(),
        }
    }

    fn advance_to(&mut self, now: Timestamp) -> Option<ObservedTarget> {
        while let Some((agent, check)) =
            self.checks.get(self.replayed_count).filter(|(_, check)| check.started_at <= now)
        {
            self.replayed_count += 1;
            self.latest_reason.clone_from(&check.reason);
            if matches!(check.outcome, Outcome::Policy | Outcome::Unsupported) {
                continue;
            }

            let observed_at = check.started_at;
            let has_failed = check.outcome == Outcome::Fail;
            let previous = self.observations.get(agent);
            let observation = AgentObservation {
                agent: agent.clone(),
                failing_since: has_failed.then(|| {
                    previous.and_then(|previous| previous.failing_since).unwrap_or(observed_at)
                }),
                healthy_since: (!has_failed).then(|| {
                    previous.and_then(|previous| previous.healthy_since).unwrap_or(observed_at)
                }),
                observed_at,
            };
            let was_shared = self.failing_count() > 1;
            self.observations.insert(agent.clone(), observation);
            self.stale_observations.remove(agent);
            self.recovered_at = was_shared
                .then_some(observed_at)
                .or(self.recovered_at)
                .filter(|_| self.failing_count() == 1);
        }

        let SampledMonitor { history, network } = &self.monitor;
        let spec = &history.revision_at(now).filter(|revision| revision.spec.enabled)?.spec;
        let stale_after = Thresholds::from_spec(spec).stale_after;
        self.stale_observations.extend(
            self.observations.extract_if(.., |_, latest| now - latest.observed_at > stale_after),
        );
        let regions = history.regions_at(spec, now);
        let stale_failures = regions
            .iter()
            .filter_map(|region| self.stale_observations.get(&region.assignment?.agent_id))
            .filter(|observation| observation.failing_since.is_some());
        let region_count = u32::try_from(regions.len()).unwrap_or(u32::MAX);
        Some(ObservedTarget {
            host: spec.connection_host().to_lowercase(),
            network: network.clone(),
            quorum: spec.policy.quorum.votes(region_count),
            // Nobody requested confirmation checks, so the peers kept to their schedules.
            peer_wait: peer_check_timeout(spec) + TimeDelta::from_std(spec.interval.0),
            observations: self.observations.values().cloned().collect(),
            stale_failures: stale_failures.cloned().collect(),
            single_region: (region_count == 1).then(|| SingleRegionCheck {
                interval: interval(spec),
                reason: self.latest_reason.clone(),
                agent: regions[0].assignment.map(|assignment| assignment.agent_id.clone()),
            }),
        })
    }

    fn failing_count(&self) -> usize {
        self.observations.values().filter(|observation| observation.failing_since.is_some()).count()
    }

    fn has_trusted_failure(&self, period: &DistrustPeriod) -> bool {
        self.checks.iter().any(|(agent, check)| {
            check.outcome == Outcome::Fail
                && period.covers(agent, check.started_at)
                && !self.monitor.history.is_distrusted(agent, check.started_at)
        })
    }
}
