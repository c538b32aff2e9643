//! An incident as it is stored.

use super::{Announcement, Details, Finding, IncidentState, LatencySubject, Track};
use crate::correlation::{Evaluation, FAILURE_RATE, RegionState, Scope, Verdict};
use crate::ids::{GroupId, IncidentId, MonitorId, UserId};
use crate::notification::route::Facts;
use crate::notification::{NoticeRegion, seen_by};
use crate::recovery::{FailedRegion, Proof};
use crate::severity::Severity;
use crate::subject::SubjectKind;
use crate::time::Timestamp;
use hyperverge_protocol::outcome::Reason;
use std::collections::BTreeMap;

/// An incident as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Incident {
    pub id: IncidentId,
    pub subject_kind: SubjectKind,
    pub subject_id: String,
    pub subject_name: String,
    pub track: Track,
    pub state: IncidentState,
    pub verdict: Verdict,
    pub scope: Scope,
    pub severity: Severity,
    /// The most frequent reason of the failing regions.
    pub cause: Option<String>,
    /// One sentence for people.
    pub summary: String,
    pub regions: Vec<NoticeRegion>,
    pub group_id: Option<GroupId>,
    /// When the quorum was reached. Below the quorum, when the first region failed.
    pub started_at: Timestamp,
    /// When the incident opened, perhaps below the quorum.
    pub opened_at: Timestamp,
    pub resolved_at: Option<Timestamp>,
    /// When the failure ended by the checks, if the incident is resolved and that is known.
    pub recovered_at: Option<Timestamp>,
    pub acknowledged_at: Option<Timestamp>,
    pub acknowledged_by: Option<UserId>,
    /// The name that somebody gave who acknowledged it by the link of a notification.
    pub acknowledged_as: Option<String>,
    /// The number of the newest event.
    pub last_event: i64,
    /// `None` before that, and in rows that an older version announced.
    pub announcement: Option<Announcement>,
    /// It was announced as an outage.
    pub paged: bool,
    /// It has been an alert as a warning, so an outage gets an incident of its own.
    pub stays_warning: bool,
    /// Whether its resolution was delayed once, because it flaps.
    pub flaps: bool,
    pub details: Details,
}

impl Incident {
    /// The monitor that it is about.
    pub fn monitor_id(&self) -> Option<MonitorId> {
        let monitor = self.subject_kind == SubjectKind::Monitor;
        monitor.then(|| self.subject_id.parse().ok()).flatten()
    }

    /// Whether an older version announced it. Only its deliveries then show who holds it.
    pub fn lacks_announcement(&self) -> bool {
        self.announcement.is_none() && (self.paged || self.stays_warning)
    }

    /// Whether it was announced, as an outage or as a warning.
    pub fn is_announced(&self) -> bool {
        self.announcement.is_some() || self.lacks_announcement()
    }

    pub fn finding(&self) -> Finding {
        Finding::stored(self.verdict, self.scope)
    }

    /// The end of its span. `None` while it is open.
    pub fn ended_at(&self) -> Option<Timestamp> {
        self.recovered_at.or(self.resolved_at)
    }

    /// Whether visitors of a status page notice it: it is or was an outage, or a partial one.
    pub fn is_visible(&self) -> bool {
        let is_partial = [FAILURE_RATE, &Reason::SomeAddresses.as_str()]
            .contains(&self.cause.as_deref().unwrap_or_default());
        let failed = self.failed_regions();
        !failed.is_empty()
            && (is_partial || failed.iter().all(|it| it.state != RegionState::Degraded))
    }

    /// Shows that a region which saw the failure has recovered.
    pub fn proof(&self, evaluation: &Evaluation) -> Option<Proof> {
        Proof::of_regions(&self.failed_regions(), &evaluation.regions)
    }

    /// The regions that failed when it last had its quorum.
    fn failed_regions(&self) -> Vec<FailedRegion> {
        self.details.quorum.as_ref().map(|quorum| quorum.regions.clone()).unwrap_or_default()
    }

    /// What was seen, in a few words: `answers 500`.
    pub fn seen(&self) -> Option<String> {
        seen_by(self.cause.as_deref(), &self.regions)
    }

    /// The verdict in notifications. A failure is never `up` there.
    pub fn notice_verdict(&self) -> &'static str {
        match Finding::stored(self.verdict, self.scope) {
            _ if self.subject_kind != SubjectKind::Monitor => self.verdict.as_str(),
            Finding::Down | Finding::Unconfirmed => "down",
            Finding::Degraded | Finding::Local => "degraded",
            Finding::NoData => "unknown",
        }
    }

    /// What routes and suppressions match, with the monitor's `labels`.
    pub fn facts(&self, labels: Option<&BTreeMap<String, String>>) -> Facts {
        Facts {
            subject: self.subject_kind,
            name: self.subject_name.clone(),
            labels: match self.subject_kind {
                SubjectKind::Latency => LatencySubject::parse(&self.subject_id).labels,
                _ => labels.cloned().unwrap_or_default(),
            },
            severity: self.severity,
            verdict: self.verdict,
            scope: self.scope,
        }
    }
}
