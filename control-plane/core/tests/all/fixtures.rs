//! Stored state that several tests start from.

use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::{IncidentId, MonitorId};
use hyperverge_control_core::incident::{Details, Incident, IncidentState, Track};
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;

/// Returns an open outage that hasn't alerted yet.
pub(crate) fn open_outage(started_at: Timestamp) -> Incident {
    Incident {
        id: IncidentId::nil(),
        subject_kind: SubjectKind::Monitor,
        subject_id: MonitorId::nil().to_string(),
        subject_name: "shop".to_owned(),
        track: Track::Verdict,
        state: IncidentState::Open,
        verdict: Verdict::Down,
        scope: Scope::Global,
        severity: Severity::Critical,
        cause: None,
        summary: String::new(),
        regions: Vec::new(),
        group_id: None,
        started_at,
        opened_at: started_at,
        resolved_at: None,
        recovered_at: None,
        acknowledged_at: None,
        acknowledged_by: None,
        acknowledged_as: None,
        last_event: 1,
        announcement: None,
        paged: false,
        stays_warning: false,
        flaps: false,
        details: Details::default(),
    }
}
