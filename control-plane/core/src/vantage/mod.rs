//! Detects faulty agents, which report many targets as failing while other agents find them
//! healthy.
//!
//! An agent with a broken DNS resolver or uplink sees every target fail at once. A multi-region
//! quorum prevents false alerts, but `quorum: any` doesn't, and hundreds of local incidents hide
//! the real cause. Such an agent is *distrusted*: its results are ignored, and a single incident is
//! opened for the agent itself.
//!
//! An agent is distrusted if its failures on several *unrelated* targets are *contradicted*, and
//! either:
//!
//! - nearly all of its latest observations, however few, are new and contradicted failures (a
//!   sudden fault), or
//! - at least half of all its observations are contradicted (a partial fault).
//!
//! A failure is *contradicted* if the agents that find the target healthy outnumber those that find
//! it failing or haven't checked it yet, and the failing agents don't form a quorum.
//!
//! - Only trusted agents that checked the target after the failure started can contradict it. Other
//!   agents are given [`peer_wait_ms`] to run their check.
//! - An agent that only saw the target recover after the latest failed check doesn't contradict the
//!   failure, because the next check may see the recovery too.
//! - A distrusted agent's failures still count if they started at the same time. Without this rule,
//!   one healthy region could cause each failing region to be distrusted in turn.
//!
//! Targets are *unrelated* if they share neither a network nor a registered domain, so that one
//! provider's outage isn't blamed on the agent. If all monitors belong to one or two domains, their
//! host names and known networks must differ instead.
//!
//! No agent is distrusted while most of the other trusted agents' latest observations are also
//! failures. That indicates a real outage, which different agents notice on different targets
//! first.
//!
//! An agent is trusted again once at most a quarter of its subsequent observations are failures
//! that no other agent sees and that don't predate the fault.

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

/// Maximum age of the observations used to detect a sudden fault.
pub const SUDDEN_MS: TimeDelta = TimeDelta::from_secs(15);
/// Number of unrelated targets that must fail before an agent is distrusted. Fewer could be a
/// coincidence.
pub const UNRELATED: usize = 3;
/// Maximum age of a failure that counts towards a sudden fault.
pub const FRESH_MS: TimeDelta = TimeDelta::from_mins(2);
/// Time allowed between a failure and the response to the confirmation request that it triggers.
pub const ANSWER_MS: TimeDelta = TimeDelta::from_secs(2);
/// Time needed to request checks from other agents and receive the results, excluding the checks
/// themselves.
const DELIVERY_MS: TimeDelta = TimeDelta::from_secs(5);
/// Minimum time for which an agent remains distrusted.
pub const MIN_DISTRUST_MS: TimeDelta = TimeDelta::from_mins(1);

/// The data used to compare an organisation's agents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    pub agents: Vec<Agent>,
    pub watches: Vec<Watch>,
    /// The kind and ID of each subject that has an open incident for being distrusted.
    pub open: BTreeSet<(SubjectKind, String)>,
}

/// An enrolled agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    pub id: String,
    pub region_id: String,
    #[serde(rename = "discredited_at")]
    pub distrusted_at: Option<Timestamp>,
    /// Whether any monitors are assigned to the agent.
    pub assigned: bool,
}

/// A monitor's target and each agent's latest observation of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watch {
    /// The target's host name, in lower case.
    pub host: String,
    /// The /24 or /48 network in which the target was last reached, if known.
    pub network: Option<String>,
    /// Number of failing regions that form a quorum. Zero in evidence that was stored without this
    /// field.
    #[serde(default)]
    pub needed: u32,
    /// How long to wait for other agents to check the target. See [`peer_wait_ms`].
    #[serde(default)]
    pub settles_ms: TimeDelta,
    pub seats: Vec<Look>,
}

/// Returns how long it takes, after a failure starts, for all other agents to check the target.
///
/// This is two timeouts with confirmation checks, or an interval and a timeout without them. It is
/// capped at [`MAX_SUDDEN_FAILURE_AGE_MS`].
pub fn settles_ms(spec: &MonitorSpec) -> TimeDelta {
    let ms = |span: Span| TimeDelta::from_std(span.0);
    let first = if spec.policy.confirm { ms(spec.timeout()) } else { ms(spec.interval) };
    first.saturating_add(ms(spec.timeout())).saturating_add(DELIVERY_MS).min(FRESH_MS)
}

/// An agent's latest observation of a target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Look {
    pub agent: String,
    /// When the current run of failures started, or `None` if the target is healthy. Inconclusive
    /// observations are ignored.
    pub failing_since: Option<Timestamp>,
    /// When the target became healthy, or `None` if it is failing.
    pub well_since: Option<Timestamp>,
    pub at: Timestamp,
}

impl Look {
    /// Creates an observation for `agent`.
    ///
    /// `confirmed_at` is the request time of the latest confirmation check that succeeded. It is
    /// needed because successes on a steadily healthy target aren't stored anywhere else.
    pub fn of(agent: String, looked: LastObservation, answered: Option<Timestamp>) -> Self {
        let LastObservation { failing_since, well_since, at } = looked;
        let answered = answered.filter(|_| failing_since.is_none());
        Self { agent, failing_since, well_since, at: at.max(answered.unwrap_or(at)) }
    }
}

/// Changes to which agents are trusted, and the resulting changes to incidents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// IDs of the agents to distrust.
    pub lose: Vec<String>,
    /// IDs of the agents to trust again.
    pub regain: Vec<String>,
    /// Faults that need a new incident.
    pub open: Vec<Fault>,
    /// The kind and ID of each subject whose incident should be resolved.
    pub close: Vec<(SubjectKind, String)>,
}

impl Plan {
    pub fn is_empty(&self) -> bool {
        self == &Self::default()
    }
}

/// The evidence for distrusting an agent, or all agents in a region.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    pub subject: SubjectKind,
    pub id: String,
    /// Number of monitors that fail for the subject but are healthy for other agents.
    pub contradicted: u32,
    /// Number of the subject's monitors that other agents also check.
    pub compared: u32,
    /// Number of contradicted targets that are unrelated to each other.
    pub unrelated: u32,
    /// When the earliest contradicted failure started.
    pub since: Option<Timestamp>,
}

impl Fault {
    /// Describes the fault as a phrase that follows the subject's name.
    pub fn sentence(&self) -> String {
        let sees = match self.subject {
            SubjectKind::Region => "its agents see",
            _ => "it sees",
        };
        let count = self.contradicted;
        format!("is distrusted: {sees} {count} monitors fail that other regions see healthy")
    }

    /// Describes the counts that justify distrusting the subject.
    pub fn arithmetic(&self) -> String {
        format!(
            "{} of {} monitors that others check too fail only for it; {} of these are unrelated",
            self.contradicted, self.compared, self.unrelated
        )
    }
}

/// Compares the agents' observations at `now` and plans any changes of trust.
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

    // Compare again without the newly distrusted agents, so that they don't count as evidence about
    // other agents.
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

/// Returns the subjects that should have an open incident: each distrusted agent, or its region if
/// all of the region's agents failed together. An agent that already has an incident keeps it.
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
