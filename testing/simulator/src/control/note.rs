//! What a committed transaction did, for the report, the reference model and the
//! tasks that have to be woken.

use super::database::{IncidentId, IncidentRow, Subject};
use crate::world::cast::{AgentIndex, MonitorIndex, RegionIndex};
use hyperverge_agent_core::Lane;
use hyperverge_control_core::correlation::confirmation::SkipReason;
use hyperverge_control_core::correlation::{Evaluation, Scope, Verdict};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::notification::{Notice, NoticeKind};
use hyperverge_control_core::paging::Cause;
use hyperverge_protocol::outcome::Outcome;

/// One observation, as it was stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredResult {
    pub monitor: MonitorIndex,
    pub region: RegionIndex,
    pub agent: AgentIndex,
    pub revision: i64,
    pub slot: i64,
    /// Answers a confirmation.
    pub confirmation: Option<(u128, u32)>,
    /// Control-plane time, ms.
    pub started_at: i64,
    pub ended_at: i64,
    pub outcome: Outcome,
    pub reason: String,
    /// It could be dated.
    pub dated: bool,
    /// What is known already is stored, and no news.
    pub late: bool,
}

/// A notice that goes out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SentNotice {
    pub kind: NoticeKind,
    /// Through whose event it is notified.
    pub incident: IncidentId,
    /// The incidents it tells about: one, or a group's.
    pub members: Vec<IncidentId>,
    /// Those of them whose beginning this tells.
    pub begins: Vec<IncidentId>,
    pub group: Option<u64>,
    pub channels: Vec<usize>,
    pub summary: String,
    /// How long it waited for what belongs to it, ms.
    pub waited: i64,
    /// The opening was never notified; this tells it too.
    pub opening_included: bool,
    /// It is not down by its quorum.
    pub quiet: bool,
    /// What is sent.
    pub notice: Option<Box<Notice>>,
}

/// How an incident came into a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Joined {
    /// The group is notified through it.
    Leads,
    /// The group's notice tells its beginning.
    Notified,
    /// So it does, though it asked only for routes that name quiet incidents.
    Quietly,
    /// It is only listed there.
    Listed,
}

/// What somebody did to a monitor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Changed {
    Edited,
    Paused,
    Resumed,
    Deleted,
}

impl Changed {
    /// The word for people.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Edited => "edited",
            Self::Paused => "paused",
            Self::Resumed => "resumed",
            Self::Deleted => "deleted",
        }
    }
}

/// See the module's head.
#[derive(Debug, Clone, PartialEq)]
pub enum Note {
    /// Somebody changed a monitor.
    Changed {
        monitor: MonitorIndex,
        how: Changed,
    },
    Stored(StoredResult),
    /// A batch is committed: rows stored, known before, refused.
    Batch {
        agent: AgentIndex,
        lane: Lane,
        number: u64,
        refused: u32,
        /// Those of the refused rows that checked an older revision of their monitor.
        outdated: u32,
    },
    Verdict {
        monitor: MonitorIndex,
        from: Verdict,
        to: Verdict,
        scope: Option<Scope>,
        since: i64,
        evaluation: Box<Evaluation>,
    },
    Incident {
        id: IncidentId,
        subject: Subject,
        kind: EventKind,
        row: Box<IncidentRow>,
        reasons: Vec<String>,
    },
    /// An intent waits, or waits no more and why.
    Intent {
        incident: IncidentId,
        event: i64,
        kind: NoticeKind,
        outcome: Option<String>,
    },
    Notified(SentNotice),
    Suppressed {
        incident: IncidentId,
        kind: NoticeKind,
        reason: String,
    },
    ConfirmationAsked {
        monitor: MonitorIndex,
        confirmation: u64,
        origin: Option<AgentIndex>,
        asked: usize,
    },
    ConfirmationSkipped {
        monitor: MonitorIndex,
        agent: AgentIndex,
        why: SkipReason,
    },
    OrdersSigned,
    VoteLost(AgentIndex),
    VoteRegained(AgentIndex),
    GroupFormed {
        id: u64,
        cause: Cause,
        lead: IncidentId,
        /// Below the quorum.
        quiet: bool,
    },
    GroupJoined {
        group: u64,
        incident: IncidentId,
        how: Joined,
    },
    GroupClosed(u64),
    /// A transaction did what the store refuses.
    Refused(String),
    AgentLost(AgentIndex),
    AgentFound(AgentIndex),
    SetChanged(AgentIndex),
}
