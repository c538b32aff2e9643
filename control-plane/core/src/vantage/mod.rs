//! Compares agents: one that sees many targets fail which others see healthy is distrusted.
//!
//! An agent with a broken name server or uplink sees every target fail at once. A quorum of several
//! regions prevents notifications, but `quorum: any` does not, and hundreds of local incidents do
//! not show the cause. The results of a distrusted agent do not count, and it has one incident of
//! its own.
//!
//! An agent is distrusted if several *unrelated* targets are *contradicted*, and either
//!
//! - nearly all of its newest observations are contradicted and began to fail just now, however few
//!   they are (a sudden break), or
//! - at least half of all its observations are contradicted (a partial break).
//!
//! A failure is *contradicted* if more agents see the target healthy than see it fail or have yet
//! to check it, and if fewer agents than the quorum see it fail.
//!
//! - Only trusted agents that checked the target since the failure began can contradict it. The
//!   others have [`settles_ms`] for their check.
//! - An agent that saw the target recover only after the newest observation does not contradict it,
//!   because the next check may see the recovery too.
//! - Failures reported by a distrusted agent still count if they began at the same time. Otherwise
//!   one healthy region could distrust the failing regions one after another.
//!
//! Targets are *unrelated* if they share neither network nor registered domain, because the outage
//! of one provider is not the agent's fault. If all monitors belong to one or two domains, host
//! names and known networks must differ instead.
//!
//! Nobody is distrusted while most of the newest observations of other trusted agents fail too.
//! Then the outage is real, and different agents see it at different targets first.
//!
//! An agent is trusted again when at most a quarter of its later observations are failures that
//! began with the fault or later and that nobody else sees.

mod compare;
mod concern;
mod decide;
mod incidents;

use crate::correlation::LastObservation;
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use compare::{ComparedResult, Comparison, unrelated};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub use decide::{AgentRegion, AgentTrust, FleetMonitor, FleetSnapshot, TrustChanges, decide};
pub use incidents::{distrusted, trusted};

/// Observations up to this age are the newest, ms.
pub const SUDDEN_MS: TimeDelta = TimeDelta::from_secs(15);
/// How many unrelated targets must fail. Fewer may be chance.
pub const UNRELATED: usize = 3;
/// How recently a failure must have begun to be part of a sudden break, ms.
pub const FRESH_MS: TimeDelta = TimeDelta::from_mins(2);
/// How long after the failure that requested a confirmation an answer may come, ms.
pub const ANSWER_MS: TimeDelta = TimeDelta::from_secs(2);
/// How long it takes to request checks from other agents and to receive the results, without the
/// checks themselves, ms.
const DELIVERY_MS: TimeDelta = TimeDelta::from_secs(5);
/// How long an agent stays distrusted at least, ms.
pub const MIN_DISTRUST_MS: TimeDelta = TimeDelta::from_mins(1);

/// What the agents of an organisation are compared by.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    pub agents: Vec<Agent>,
    pub watches: Vec<Watch>,
    /// Subjects (kind and id) with an open incident because they are distrusted.
    pub open: BTreeSet<(SubjectKind, String)>,
}

/// An enrolled agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    pub id: String,
    pub region_id: String,
    #[serde(rename = "discredited_at")]
    pub distrusted_at: Option<Timestamp>,
    /// Whether it has any monitors.
    pub assigned: bool,
}

/// A monitor, with the newest observation of each agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watch {
    /// The target's host, lower case.
    pub host: String,
    /// The network it was last reached in (/24 or /48), if that is known.
    pub network: Option<String>,
    /// The quorum. 0 in records that were stored without it.
    #[serde(default)]
    pub needed: u32,
    /// See [`settles_ms`].
    #[serde(default)]
    pub settles_ms: TimeDelta,
    pub seats: Vec<Look>,
}

/// How long after a failure began all other agents have checked the target, ms. With confirmation
/// checks that takes two timeouts, otherwise an interval and a timeout. At most [`FRESH_MS`].
pub fn settles_ms(spec: &MonitorSpec) -> TimeDelta {
    let ms = |span: Span| TimeDelta::from_std(span.0);
    let first = if spec.policy.confirm { ms(spec.timeout()) } else { ms(spec.interval) };
    first.saturating_add(ms(spec.timeout())).saturating_add(DELIVERY_MS).min(FRESH_MS)
}

/// An agent's newest observation of a target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Look {
    pub agent: String,
    /// When the present failures began. `None`: the target is healthy. Inconclusive observations
    /// are left out.
    pub failing_since: Option<Timestamp>,
    /// Since when the target is known to be healthy. `None`: it fails.
    pub well_since: Option<Timestamp>,
    pub at: Timestamp,
}

impl Look {
    /// The observation of `agent`. `answered`: when the newest confirmation was requested that it
    /// answered with a success. A steady success is not stored anywhere else.
    pub fn of(agent: String, looked: LastObservation, answered: Option<Timestamp>) -> Self {
        let LastObservation { failing_since, well_since, at } = looked;
        let answered = answered.filter(|_| failing_since.is_none());
        Self { agent, failing_since, well_since, at: at.max(answered.unwrap_or(at)) }
    }
}

/// The changes of trust, and of the incidents about it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// Agents that become distrusted.
    pub lose: Vec<String>,
    /// Agents that are trusted again.
    pub regain: Vec<String>,
    /// Incidents to open.
    pub open: Vec<Fault>,
    /// Incidents to resolve.
    pub close: Vec<(SubjectKind, String)>,
}

impl Plan {
    pub fn is_empty(&self) -> bool {
        self == &Self::default()
    }
}

/// Why an agent, or all agents of a region, are distrusted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    pub subject: SubjectKind,
    pub id: String,
    /// Monitors that the subject sees fail and others see healthy.
    pub contradicted: u32,
    /// Monitors of the subject that others check too.
    pub compared: u32,
    /// How many of the contradicted targets have nothing in common.
    pub unrelated: u32,
    /// When the first of the contradicted failures began.
    pub since: Option<Timestamp>,
}

impl Fault {
    /// The fault as a sentence, without the subject's name.
    pub fn sentence(&self) -> String {
        let sees = match self.subject {
            SubjectKind::Region => "its agents see",
            _ => "it sees",
        };
        let count = self.contradicted;
        format!("is distrusted: {sees} {count} monitors fail that other regions see healthy")
    }

    /// The numbers behind it.
    pub fn arithmetic(&self) -> String {
        format!(
            "{} of {} monitors that others check too fail only for it; {} of these are unrelated",
            self.contradicted, self.compared, self.unrelated
        )
    }
}

/// Compares the agents at `now`.
pub fn plan(input: &Input, now: Timestamp) -> Plan {
    let mut plan = Plan::default();
    let mut trusted: BTreeSet<&str> = input
        .agents
        .iter()
        .filter(|agent| agent.distrusted_at.is_none())
        .map(|agent| agent.id.as_str())
        .collect();
    let first = Comparison::new(input, &trusted, now);
    for agent in input.agents.iter().filter(|agent| agent.distrusted_at.is_none()) {
        if first.is_faulty(&agent.id) {
            plan.lose.push(agent.id.clone());
            trusted.remove(agent.id.as_str());
        }
    }
    // An agent that just became distrusted is no witness for the others.
    let then = Comparison::new(input, &trusted, now);
    for agent in &input.agents {
        let Some(at) = agent.distrusted_at else { continue };
        if now - at >= MIN_DISTRUST_MS && (!agent.assigned || then.is_well(&agent.id, at)) {
            plan.regain.push(agent.id.clone());
        }
    }
    let faulty = input
        .agents
        .iter()
        .filter(|agent| agent.distrusted_at.is_some() || plan.lose.contains(&agent.id))
        .filter(|agent| !plan.regain.contains(&agent.id))
        .map(|agent| agent.id.as_str());
    let wanted = subjects(input, &faulty.collect());
    let missing = wanted.iter().filter(|subject| !input.open.contains(*subject));
    plan.open = missing.map(|subject| fault(input, subject, &first)).collect();
    plan.close = input.open.difference(&wanted).cloned().collect();
    plan
}

/// The incidents that should be open: one for each distrusted agent, or one for a region if all of
/// its agents broke together. An agent that already has an incident keeps it.
fn subjects(input: &Input, faulty: &BTreeSet<&str>) -> BTreeSet<(SubjectKind, String)> {
    let mut regions: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for agent in &input.agents {
        regions.entry(&agent.region_id).or_default().push(&agent.id);
    }
    let mut wanted = BTreeSet::new();
    for (region, agents) in regions {
        let notified =
            |agent: &&str| input.open.contains(&(SubjectKind::Agent, (*agent).to_owned()));
        let together = agents.iter().all(|agent| faulty.contains(agent) && !notified(agent));
        if agents.len() > 1 && together {
            wanted.insert((SubjectKind::Region, region.to_owned()));
        } else {
            let faulty = agents.into_iter().filter(|agent| faulty.contains(agent));
            wanted.extend(faulty.map(|agent| (SubjectKind::Agent, agent.to_owned())));
        }
    }
    wanted
}

fn fault(input: &Input, (subject, id): &(SubjectKind, String), seen: &Comparison<'_>) -> Fault {
    let members = input.agents.iter().filter(|agent| concern::is_of(agent, *subject, id));
    let tallies: Vec<_> = members.filter_map(|agent| seen.tallies.get(agent.id.as_str())).collect();
    let contradicted: Vec<&ComparedResult<'_>> = tallies
        .iter()
        .flat_map(|tally| tally.compared())
        .filter(|seen| seen.contradicted)
        .collect();
    let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    Fault {
        subject: *subject,
        id: id.clone(),
        contradicted: count(contradicted.len()),
        compared: count(tallies.iter().map(|tally| tally.compared().count()).sum()),
        unrelated: count(unrelated(contradicted.iter().map(|seen| seen.watch), seen.apart)),
        since: contradicted.iter().filter_map(|seen| seen.look.failing_since).min(),
    }
}
