//! What the control plane knows: the tables of `migrations/` that decisions need,
//! with indexes of the cast for ids.

use super::table::{Redo, Table};
use crate::agent::AgentSet;
use crate::world::cast::{AgentIndex, MonitorIndex, RegionIndex};
use hyperverge_agent_core::Lane;
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::correlation::{
    Newest, RegionView, Scope, SlotReport, StateRow, Verdict,
};
use hyperverge_control_core::evaluation::MonitorState;
use hyperverge_control_core::failure_rate::RecentChecks;
use hyperverge_control_core::history::Revision;
use hyperverge_control_core::incident::Announcement;
use hyperverge_control_core::incident::Details;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::{AlertKey, HeldMember, Outbox, StoredGroup};
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::sync::Arc;

/// An incident's number, in the order of opening.
pub type IncidentId = u64;
/// What an incident is about: a monitor, an agent or a region by its index.
pub type Subject = (SubjectKind, usize);

/// An agent's signs of life. What is written apart in the product is a table
/// apart here: a row is written as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeartbeatRow {
    /// Control-plane time, ms.
    pub at: Timestamp,
    /// The newest session.
    pub connection: u64,
}

/// One assignment, current or ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AssignmentRow {
    pub agent: AgentIndex,
    pub revision: i64,
    pub first_slot: i64,
    pub slots: Slots,
    pub last_slot: Option<i64>,
    pub assigned_at: Timestamp,
    pub ended_at: Option<Timestamp>,
    pub predecessor_through: Option<Timestamp>,
}

/// A batch that was stored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BatchRow {
    pub stored: u32,
    pub duplicates: u32,
    pub refused: u32,
    /// Those of the refused rows that checked an older revision of their monitor.
    pub outdated: u32,
}

/// (monitor, region, revision, slot, confirmation, index in it).
pub type ResultKey = (MonitorIndex, RegionIndex, i64, i64, u128, u32);

/// An incident.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IncidentRow {
    pub(crate) details: Details,
    pub subject: Subject,
    pub verdict: Verdict,
    pub scope: Scope,
    pub severity: Severity,
    pub cause: Option<String>,
    pub summary: String,
    pub regions: Vec<RegionView>,
    pub started_at: Timestamp,
    pub opened_at: Timestamp,
    pub resolved_at: Option<Timestamp>,
    /// When the failure ended by the checks, if the incident is resolved and that is known.
    pub recovered_at: Option<Timestamp>,
    pub last_event: i64,
    pub changed_at: Timestamp,
    pub widest_down: Option<Scope>,
    /// Its resolution was delayed once.
    pub flaps: bool,
    pub announcement: Option<Announcement>,
    /// It was announced as an outage.
    pub paged: bool,
    /// It has been an alert as a warning.
    pub stays_warning: bool,
    pub group: Option<u64>,
}

/// Something that people are to be notified of.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IntentRow {
    pub kind: NoticeKind,
    pub due_at: Timestamp,
    /// How long it was to wait, ms.
    pub waits: i64,
    /// Only for routes that name such incidents.
    pub quiet: bool,
    /// Why it was suppressed last.
    pub suppressed: Option<String>,
    /// Why it waits no more.
    pub outcome: Option<String>,
}

/// A confirmation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfirmationRow {
    pub monitor: MonitorIndex,
    pub revision: i64,
    /// The agent whose failure asked.
    /// `None`: it asks again, without a new failure.
    pub origin: Option<AgentIndex>,
    pub failures: u32,
    pub asked_at: Timestamp,
    pub expires_at: Timestamp,
    pub settled: bool,
}

/// What one region was asked, and what it answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OrderRow {
    pub agent: AgentIndex,
    pub signed: bool,
    pub failures: u32,
    pub successes: u32,
    pub answered: bool,
}

/// A process: a replica, and which of its starts. One that restarted is another.
pub type Holder = (usize, u64);

/// Work that one replica does at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaseRow {
    pub holder: Holder,
    pub fence: i64,
    pub held_until: Timestamp,
}

/// Declares the tables once, with what every one of them must do in a transaction.
macro_rules! tables {
    ($($(#[$doc:meta])* $name:ident: $key:ty => $row:ty),+ $(,)?) => {
        /// See the module's head.
        #[derive(Debug, Default)]
        pub struct Database {
            $($(#[$doc])* pub $name: Table<$key, $row>,)+
            /// Ids are given out and never taken back, as by a sequence.
            pub next_incident: IncidentId,
            pub next_confirmation: u64,
            pub next_group: u64,
        }

        /// What a transaction does.
        #[derive(Debug)]
        pub struct Transaction { $($name: Redo<$key, $row>,)+ }

        impl Database {
            /// Takes everything back that was written since the last time.
            pub fn roll_back(&mut self) -> Transaction {
                Transaction { $($name: self.$name.roll_back(),)+ }
            }

            /// Commits, unless what was locked has changed; whether it did.
            pub fn commit(&mut self, transaction: Transaction) -> bool {
                let unchanged = true $(&& self.$name.is_unchanged(&transaction.$name))+;
                if unchanged {
                    $(self.$name.apply(transaction.$name);)+
                }
                unchanged
            }
        }

        impl Transaction {
            /// Whether it writes nothing.
            pub fn is_empty(&self) -> bool {
                true $(&& self.$name.is_empty())+
            }
        }
    };
}

tables! {
    heartbeats: AgentIndex => HeartbeatRow,
    /// Agents that are taken as lost, since when.
    lost: AgentIndex => Timestamp,
    /// Agents that lost their vote, since when.
    distrusted: AgentIndex => Timestamp,
    /// Every such time by its start, with its end.
    distrust_periods: (AgentIndex, Timestamp) => Option<Timestamp>,
    /// All slots of the agent up to here are known.
    complete: AgentIndex => Timestamp,
    /// The number that is expected next.
    lanes: (AgentIndex, Lane) => u64,
    batches: (AgentIndex, Lane, u64) => BatchRow,
    current: (MonitorIndex, RegionIndex) => AssignmentRow,
    /// The newest that ended.
    ended: (MonitorIndex, RegionIndex) => AssignmentRow,
    /// Everything an agent was ever asked.
    asked: (AgentIndex, MonitorIndex) => Vec<AssignmentRow>,
    sets: AgentIndex => Arc<AgentSet>,
    /// Every specification that a monitor had, by its number.
    revisions: (MonitorIndex, i64) => Revision,
    /// When a region's first check started that succeeded or failed. Targets never change here.
    able: (MonitorIndex, RegionIndex) => Timestamp,
    /// `None`: it cannot be dated.
    results: ResultKey => Option<SlotReport>,
    /// The newest stored slot, with the revision.
    newest: (MonitorIndex, RegionIndex) => (i64, Newest),
    region_states: (MonitorIndex, RegionIndex) => StateRow,
    monitor_states: MonitorIndex => MonitorState,
    recent: MonitorIndex => RecentChecks,
    incidents: IncidentId => IncidentRow,
    /// The open one that follows the verdict.
    open: Subject => IncidentId,
    /// The warning that rests while an outage is open.
    resting: Subject => IncidentId,
    intents: (IncidentId, i64) => IntentRow,
    /// Those that wait.
    unsettled: (IncidentId, i64) => (),
    groups: u64 => StoredGroup,
    /// What each channel holds of an incident, and the messages of each alert.
    held: (IncidentId, usize) => HeldMember,
    outbox: AlertKey => Outbox,
    /// When the alerts of an incident must be compared again.
    marks: IncidentId => Timestamp,
    leases: &'static str => LeaseRow,
    confirmations: u64 => ConfirmationRow,
    newest_confirmation: MonitorIndex => u64,
    /// When the newest confirmation was asked that an agent answered with a success.
    answered: (MonitorIndex, RegionIndex, AgentIndex) => Timestamp,
    orders: (u64, RegionIndex) => OrderRow,
}

impl Database {
    /// The revisions of a monitor, the oldest first.
    pub fn revisions_of(&self, monitor: MonitorIndex) -> impl Iterator<Item = &Revision> {
        self.revisions.range((monitor, 0)..(monitor + 1, 0)).map(|(_, revision)| revision)
    }

    /// The intents of an incident that wait.
    pub fn waiting(&self, incident: IncidentId) -> impl Iterator<Item = (i64, &IntentRow)> {
        self.unsettled
            .range((incident, i64::MIN)..=(incident, i64::MAX))
            .filter_map(|(key, ())| Some((key.1, self.intents.get(key)?)))
    }

    /// Takes or renews a lease; its fence, or `None` while somebody else holds it.
    pub fn acquire(
        &mut self,
        name: &'static str,
        holder: Holder,
        for_ms: TimeDelta,
        now: Timestamp,
    ) -> Option<i64> {
        let held = self.leases.lock(&name).cloned();
        let fence = match held {
            Some(lease) if lease.holder == holder => lease.fence,
            Some(lease) if lease.held_until > now => return None,
            Some(lease) => lease.fence + 1,
            None => 1,
        };
        self.leases.put(name, LeaseRow { holder, fence, held_until: now + for_ms });
        Some(fence)
    }

    /// Whether the lease is still held with this fence.
    pub fn guard(
        &mut self,
        name: &'static str,
        holder: Holder,
        fence: i64,
        now: Timestamp,
    ) -> bool {
        let lease = self.leases.lock(&name);
        lease.is_some_and(|it| (it.holder, it.fence) == (holder, fence) && it.held_until > now)
    }
}
