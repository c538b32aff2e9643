//! The single-threaded event loop that runs a simulation on a virtual clock.
//!
//! [`World::run`] processes events in order. This module makes no decisions about monitors: the
//! agents and control plane run production code for that, and [`truth`] models how the targets
//! really behave.

pub mod cast;
pub mod link;
pub mod truth;

mod agents;
mod changes;
mod controls;
mod retries;
mod trouble;

use crate::agent::{Agent, Check, Down, Up};
use crate::control::ingest::Waiting;
use crate::control::note::{Note, StoredResult};
use crate::control::{Control, Pending, Task, Work};
use crate::queue::Queue;
use crate::random::{Random, Stream};
use crate::reference::{At, Reference};
use crate::rule::{Fleet, Rule, RulePage};
use crate::scenario::Scenario;
use cast::{AgentIndex, Cast};
use hyperverge_agent_core::schedule::Ticket;
use link::Links;
use truth::{Answer, Truth};

pub use retries::Retries;

/// Options for a simulation run.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    pub seed: u64,
    /// Whether HyperVerge's alerting logic runs. If `false`, only the attached rules send alerts.
    pub decides: bool,
}

/// A scheduled simulation event.
#[derive(Debug)]
pub(crate) enum Event {
    Wake {
        agent: AgentIndex,
        epoch: u64,
    },
    Answered {
        agent: AgentIndex,
        epoch: u64,
        ticket: Ticket,
        check: Check,
        answer: Answer,
    },
    Connect {
        agent: AgentIndex,
        epoch: u64,
    },
    Connected {
        agent: AgentIndex,
        epoch: u64,
        connection: u64,
    },
    Up {
        connection: u64,
        message: Up,
    },
    Down {
        connection: u64,
        message: Down,
    },
    Task {
        replica: usize,
        epoch: u64,
        task: Task,
    },
    Commit(Box<Pending>),
    Again {
        replica: usize,
        epoch: u64,
        work: Work,
        attempt: u32,
    },
    FaultBegins(usize),
    FaultEnds(usize),
    /// Applies the scenario's monitor change with this index.
    Change(usize),
    Tick,
}

/// A connection between an agent and a replica.
#[derive(Debug, Clone, Copy)]
struct Connection {
    agent: AgentIndex,
    replica: usize,
    /// The replica's epoch when it accepted the connection.
    epoch: u64,
}

/// A timestamped control plane event, kept for the report.
#[derive(Debug, Clone)]
pub struct Line {
    /// Time in milliseconds since the start of the run.
    pub at: i64,
    pub note: Note,
}

/// A timestamped alert from an attached rule.
#[derive(Debug, Clone)]
pub struct RuleLine {
    /// Time in milliseconds since the start of the run.
    pub at: i64,
    /// Index of the rule, in the order of the calls to [`World::watch`].
    pub rule: usize,
    pub page: RulePage,
}

/// Counters for a simulation run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize)]
pub struct Counts {
    pub events: u64,
    /// Number of checks run, including confirmation checks.
    pub checks: u64,
    #[serde(rename = "burst_checks")]
    pub confirmation_checks: u64,
    pub batches: u64,
    pub transactions: u64,
    /// Number of transactions retried after a conflict.
    pub conflicts: u64,
    pub connects: u64,
}

/// The complete state of a simulation.
#[derive(Debug)]
pub struct World {
    pub now: i64,
    pub scenario: Scenario,
    pub cast: Cast,
    pub truth: Truth,
    pub control: Control,
    pub agents: Vec<Agent>,
    pub lines: Vec<Line>,
    pub rule_lines: Vec<RuleLine>,
    pub counts: Counts,
    pub reference: Reference,
    pub(crate) queue: Queue<Event>,
    links: Links,
    connections: Vec<Connection>,
    /// Whether each agent has a session, by agent index.
    connected: Vec<bool>,
    probes: Random,
    rules: Vec<Box<dyn Rule>>,
    retries: Option<Retries>,
}

impl World {
    /// Creates a simulation at time 0.
    pub fn new(scenario: &Scenario, options: Options) -> Self {
        let cast = Cast::of(scenario, options.seed);
        let truth = Truth::of(scenario, &cast);
        let mut world = Self {
            now: 0,
            control: Control::new(&cast, options.decides),
            agents: (0..cast.agents.len()).map(Agent::new).collect(),
            lines: Vec::new(),
            rule_lines: Vec::new(),
            counts: Counts::default(),
            reference: Reference::new(scenario, &cast),
            queue: Queue::default(),
            links: Links::new(scenario, &cast),
            connections: Vec::new(),
            connected: vec![false; cast.agents.len()],
            probes: Random::new(options.seed, Stream::Probes),
            rules: Vec::new(),
            retries: None,
            scenario: scenario.clone(),
            cast,
            truth,
        };
        world.begin();
        world
    }

    /// Attaches an alerting rule. Its index identifies it in [`RuleLogEntry::rule`].
    pub fn watch(&mut self, rule: Box<dyn Rule>) {
        self.rules.push(rule);
    }

    /// Returns the attached rules.
    pub fn rules(&self) -> &[Box<dyn Rule>] {
        &self.rules
    }

    fn begin(&mut self) {
        for (index, extent) in self.truth.extents.iter().enumerate() {
            self.queue.push(extent.from, Event::FaultBegins(index));
            self.queue.push(extent.until, Event::FaultEnds(index));
        }
        for (index, change) in self.scenario.changes.iter().enumerate() {
            self.queue.push(change.at, Event::Change(index));
        }

        for replica in 0..self.control.replicas.len() {
            self.start_tasks(replica);
        }
        for agent in 0..self.agents.len() {
            let actions = self.agents[agent].start(0);
            self.act(agent, actions);
        }
        self.queue.push(1_000, Event::Tick);
    }

    /// Runs the simulation to completion.
    pub fn run(&mut self) {
        while let Some((at, event)) = self.queue.pop() {
            if at > self.scenario.duration {
                break;
            }
            self.now = at;
            self.counts.events += 1;
            self.happen(event);
        }

        self.now = self.scenario.duration;
        let waiting: Vec<(AgentIndex, usize)> =
            self.agents.iter().map(|agent| (agent.index, agent.disk.batches.len())).collect();
        let (cast, truth, control) = (&self.cast, &self.truth, &self.control);
        let at = At { cast, truth, control, now: self.now };
        self.reference.finish(&at, &waiting);
        if control.decides() {
            self.reference.compare_history(&at);
        }
    }

    fn happen(&mut self, event: Event) {
        match event {
            Event::Wake { .. } | Event::Answered { .. } | Event::Down { .. } => {
                self.agent_event(event);
            }
            Event::Connect { .. } | Event::Connected { .. } => self.agent_event(event),
            Event::Up { .. } | Event::Task { .. } | Event::Commit(_) | Event::Again { .. } => {
                self.control_event(event);
            }
            Event::FaultBegins(index) => self.fault_begins(index),
            Event::FaultEnds(index) => self.fault_ends(index),
            Event::Change(index) => self.change(index),
            Event::Tick => self.tick(),
        }
    }

    fn tick(&mut self) {
        let clock = self.control.clock(self.now);
        let fleet = Fleet { cast: &self.cast, connected: &self.connected };
        for (index, rule) in self.rules.iter_mut().enumerate() {
            let mut pages = Vec::new();
            rule.tick(&fleet, clock, &mut pages);
            let line = |page| RuleLine { at: self.now, rule: index, page };
            self.rule_lines.extend(pages.into_iter().map(line));
        }

        if self.control.decides() {
            let (cast, truth, control) = (&self.cast, &self.truth, &self.control);
            self.reference.tick(&At { cast, truth, control, now: self.now });
        }
        self.queue.push(self.now + 1_000, Event::Tick);
    }

    /// Records the events of a committed transaction. Its results all became visible at once, so
    /// they are processed in order of their start times.
    fn note(&mut self, mut notes: Vec<Note>) {
        notes.sort_by_key(|note| match note {
            Note::Stored(seen) => (0, seen.started_at),
            _ => (1, 0),
        });

        for note in notes {
            let (cast, truth, control) = (&self.cast, &self.truth, &self.control);
            self.reference.note(&At { cast, truth, control, now: self.now }, &note);
            match note {
                Note::Stored(seen) => self.observed(&seen),
                Note::Batch { .. } => self.counts.batches += 1,
                note => self.lines.push(Line { at: self.now, note }),
            }
        }
    }

    fn observed(&mut self, seen: &StoredResult) {
        let clock = self.control.clock(self.now);
        let fleet = Fleet { cast: &self.cast, connected: &self.connected };
        for (index, rule) in self.rules.iter_mut().enumerate() {
            let mut pages = Vec::new();
            rule.observe(seen, &fleet, clock, &mut pages);
            let line = |page| RuleLine { at: self.now, rule: index, page };
            self.rule_lines.extend(pages.into_iter().map(line));
        }
    }

    fn connection(&self, number: u64) -> Option<Connection> {
        self.connections.get(usize::try_from(number).ok()?).copied()
    }

    fn waiting(
        connection: u64,
        agent: AgentIndex,
        batch: std::sync::Arc<hyperverge_protocol::wire::ResultBatch>,
    ) -> Waiting {
        Waiting { agent, connection, batch }
    }
}
