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
//! | `rates` | Partial failures, and nothing else, are detected as failure rates |
//! | `trust` | Faulty agents are identified, and healthy agents are never blamed |
//! | `silence` | Missing data is neither up nor down, and never a target's outage |
//! | `results` | Acknowledged results are stored exactly once |
//! | `uptime` | Verdict history matches the true downtime |
//! | `settled` | Everything resolves once the faults end |
//!
//! To add an invariant, write a method in the relevant module, call it from [`Reference::note`],
//! [`Reference::tick`] or [`Reference::finish`], and add a test to `tests.rs` that violates it.

mod believed;
mod course;
mod notices;
mod observed;
mod promises;
mod rates;
mod related;
mod results;
mod settled;
mod silence;
#[cfg(test)]
mod tests;
mod uptime;
mod verdicts;

use crate::control::Control;
use crate::control::database::IncidentId;
use crate::control::note::Note;
use crate::limits::VIOLATIONS;
use crate::scenario::{FaultKind, Scenario, ms};
use crate::world::cast::{AgentIndex, Cast, MonitorIndex};
use crate::world::truth::Truth;
use believed::Believed;
use course::{Course, slowest};
use hyperverge_agent_core::Lane;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_protocol::wire::ResultBatch;
use notices::Notices;
use observed::{Age, Observed};
use promises::Promises;
use results::Results;
use silence::Silence;
use verdicts::Verdicts;

pub use course::Judged;

/// How long votes may still be affected after a control plane outage or clock step, in
/// milliseconds. Covers the grace period and a lease expiry.
const AFTERMATH_MS: i64 = 120_000;

/// Checks all invariants over the course of a simulation.
#[derive(Debug)]
pub struct Reference {
    /// Timestamped descriptions of the invariant violations found so far.
    pub violations: Vec<String>,
    /// How many cases each invariant covered. Only complete after the run has finished.
    pub judged: Judged,
    observed: Observed,
    notices: Notices,
    results: Results,
    silence: Silence,
    believed: Believed,
    verdicts: Verdicts,
    course: Course,
    promises: Promises,
    /// Whether the scenario steps the database clock, which makes the ages of results unreliable.
    clock_is_set: bool,
    /// Periods after a backward clock step, in which new checks can have earlier timestamps than
    /// old ones.
    set_back: Vec<(i64, i64)>,
}

/// The simulation state that invariants are checked against.
pub(crate) struct At<'a> {
    pub(crate) cast: &'a Cast,
    pub(crate) truth: &'a Truth,
    pub(crate) control: &'a Control,
    /// Current virtual time, in milliseconds.
    pub(crate) now: i64,
}

/// Returns `true` if the monitor was changed so recently that results from before the change may
/// still count.
fn was_changed_lately(at: &At<'_>, monitor: MonitorIndex) -> bool {
    let watched = &at.cast.monitors[monitor];
    watched.changed_at.is_some_and(|then| at.now - then < AFTERMATH_MS + slowest(watched))
}

/// Returns the minimum number of voting regions and the corresponding quorum.
///
/// Once any region has checked the target, regions that never have may be excluded from the vote.
fn fewest_votes(at: &At<'_>, monitor: MonitorIndex) -> (usize, usize) {
    let watched = &at.cast.monitors[monitor];
    let has_checked = |region: &&usize| at.control.db.able.contains(&(monitor, **region));
    match watched.seats.iter().filter(has_checked).count() {
        0 => (watched.seats.len(), watched.needed),
        voters => {
            let needed =
                watched.spec.policy.quorum.votes(u32::try_from(voters).unwrap_or(u32::MAX));
            (voters, needed as usize)
        }
    }
}

impl Reference {
    /// Creates the model for a simulation that has not started yet.
    pub fn new(scenario: &Scenario, cast: &Cast) -> Self {
        let mut faults = scenario.faults.iter();
        let steps = scenario.faults.iter().filter(|it| it.kind == FaultKind::ControlClock);
        let steps = steps.filter_map(|fault| Some((ms(fault.at), fault.step()?)));
        let steps: Vec<(i64, i64)> = steps.filter(|(_, by)| *by < 0).collect();
        // The clock repeats a period as long as all backward steps combined.
        let again: i64 = steps.iter().map(|(_, by)| -by).sum();
        let set_back = steps.iter().map(|(at, _)| (*at, at + again + AFTERMATH_MS));

        Self {
            set_back: set_back.collect(),
            violations: Vec::new(),
            judged: Judged::default(),
            observed: Observed::new(cast),
            notices: Notices::default(),
            results: Results::default(),
            silence: Silence::new(cast),
            believed: Believed::new(scenario, cast),
            verdicts: Verdicts::new(cast),
            course: Course::new(scenario),
            promises: Promises::new(cast),
            clock_is_set: faults.any(|fault| fault.kind == FaultKind::ControlClock),
        }
    }

    /// Checks the invariants affected by a committed event.
    pub(crate) fn note(&mut self, at: &At<'_>, note: &Note) {
        let mut broken = Vec::new();
        match note {
            Note::Stored(seen) => {
                broken.extend(self.results.stored(at, seen));
                self.observed.arrived(at, seen);
            }
            Note::Batch { agent, lane, number, refused, outdated } => {
                let (batch, refused) = ((*agent, *lane, *number), (*refused, *outdated));
                broken.extend(self.results.committed(at, batch, refused, self.clock_is_set));
                self.silence.heard(at, *agent);
            }
            Note::Verdict { monitor, from, to, .. } => {
                self.course.turned(*monitor, *to, at.now);
                self.notices.turned(*monitor, *to, at.now);
                self.promises.turned(*monitor, *to, at.now);
                match to {
                    // A paused control plane may commit a decision that it made before the pause.
                    Verdict::Down if from == to && self.course.control_is_away(at.now, 0) => {}
                    Verdict::Down => {
                        broken.extend(self.no_quorum(at, *monitor, "is down"));
                        if *from != Verdict::Down {
                            broken.extend(self.no_present_quorum(at, *monitor));
                        }
                    }
                    Verdict::Up => broken.extend(self.silence.came_up(at, *monitor)),
                    Verdict::Degraded | Verdict::Unknown => {}
                }
            }
            Note::Incident { id, subject, kind, row, .. } => {
                broken.extend(self.notices.incident(at, *id, *subject, *kind));
                broken.extend(Believed::incident(at, *subject, *kind, row));
            }
            Note::GroupJoined { group, incident, how } => {
                let (wrong, begins) = self.notices.joined(at, *group, *incident, *how);
                broken.extend(wrong);
                broken.extend(self.notified_without_quorum(at, begins.as_slice()));
            }
            Note::Notified(sent) => {
                let (wrong, begins) = self.notices.notified(at, sent);
                broken.extend(wrong);
                if !self.clock_is_set {
                    broken.extend(self.promises.notified(at, sent));
                }
                broken.extend(self.notified_without_quorum(at, &begins));
            }
            Note::Changed { monitor, .. } => self.observed.changed(*monitor),
            Note::ConfirmationSkipped { monitor, why, .. } => {
                self.course.kept(*monitor, *why, at.now)
            }
            Note::VoteRegained(agent) => self.observed.forgiven(at, *agent),
            Note::AgentLost(agent) => self.results.lost(*agent),
            Note::Refused(what) => broken.push(what.clone()),
            _ => {}
        }
        self.violated(at.now, broken);
    }

    /// Checks that each announced incident's monitor has a quorum, or had one while the incident
    /// was open.
    fn notified_without_quorum(&self, at: &At<'_>, begins: &[IncidentId]) -> Vec<String> {
        let (now, once) = self.notices.should_have_quorum(begins);
        let mut broken: Vec<String> =
            now.iter().filter_map(|monitor| self.no_quorum(at, *monitor, "is paged")).collect();
        for (monitor, since) in once {
            let had_quorum = self.observed.had_quorum_at(monitor).is_some_and(|had| had >= since);
            if !had_quorum && !self.is_set_back(at) && !rates::has_rate(at, monitor) {
                let name = at.cast.monitors[monitor].name();
                broken.push(format!("{name} is paged, and never had a quorum"));
            }
        }
        broken
    }

    /// Runs the periodic checks. Called once per simulated second.
    pub(crate) fn tick(&mut self, at: &At<'_>) {
        if self.clock_is_set {
            return;
        }

        let ours = self.course.control_is_away(at.now, AFTERMATH_MS);
        let mut broken = self.believed.tick(at, &self.observed, ours);
        let seen = (&self.observed, &mut self.silence, &self.course);
        broken.extend(self.verdicts.tick(at, seen, ours));
        broken.extend(self.promises.tick(at, &self.observed, ours));
        if !ours {
            broken.extend(self.silence.unnoticed(at));
        }
        self.violated(at.now, broken);
    }

    /// Returns `true` if the clock was recently set back, in which case the model can't tell which
    /// checks are the latest.
    fn is_set_back(&self, at: &At<'_>) -> bool {
        self.set_back.iter().any(|(from, until)| (*from..*until).contains(&at.now))
    }

    /// Returns a violation if the monitor is down or alerted without a quorum.
    fn no_quorum(&self, at: &At<'_>, monitor: usize, what: &str) -> Option<String> {
        if self.is_set_back(at) || was_changed_lately(at, monitor) || rates::has_rate(at, monitor) {
            return None;
        }
        self.observed
            .no_quorum(at, monitor, self.clock_is_set, &self.believed)
            .map(|why| format!("{} {what} {why}", at.cast.monitors[monitor].name()))
    }

    /// Returns a violation if a monitor goes down on the votes of regions whose latest check
    /// succeeded.
    fn no_present_quorum(&self, at: &At<'_>, monitor: MonitorIndex) -> Option<String> {
        let watched = &at.cast.monitors[monitor];
        let found = self.observed.present_votes(at, monitor, Age::Any).len();
        let judged =
            !self.clock_is_set && !was_changed_lately(at, monitor) && !rates::has_rate(at, monitor);
        let (name, (_, needed)) = (watched.name(), fewest_votes(at, monitor));
        (judged && found < needed).then(|| {
            format!("{name} turns down while {found} regions of the {needed} it needs see it fail")
        })
    }

    /// Checks a batch for which its agent has just received an acknowledgement.
    pub(crate) fn acknowledged(
        &mut self,
        at: &At<'_>,
        agent: AgentIndex,
        lane: Lane,
        batch: &ResultBatch,
    ) {
        let broken = self.results.acknowledged(at, agent, lane, batch);
        self.violated(at.now, broken);
    }

    /// Runs the final checks at the end of the simulation.
    pub(crate) fn finish(&mut self, at: &At<'_>, waiting: &[(AgentIndex, usize)]) {
        let mut broken = Vec::new();
        if self.course.had_time_to_settle() && !rates::any_may_last(at) {
            broken.extend(settled::is_settled(at, waiting));
            broken.extend(self.notices.all_resolved(at));
        }

        let (judged, late) = self.course.judge(at, &self.notices);
        self.judged = Judged {
            agents: self.believed.known,
            regions: self.silence.known,
            verdicts: self.verdicts.compared,
            ..judged
        };
        broken.extend(late);
        self.violated(at.now, broken);
    }

    /// Compares the run's verdict history with the ground truth. Skipped if the scenario steps the
    /// database clock.
    pub(crate) fn compare_history(&mut self, at: &At<'_>) {
        if !self.clock_is_set {
            let (outages, broken) = uptime::compare_all(at);
            self.judged.outages = outages;
            self.violated(at.now, broken);
        }
    }

    fn violated(&mut self, now: i64, broken: impl IntoIterator<Item = String>) {
        for what in broken {
            if self.violations.len() < VIOLATIONS {
                self.violations.push(format!("at {now} ms: {what}"));
            }
        }
    }
}
