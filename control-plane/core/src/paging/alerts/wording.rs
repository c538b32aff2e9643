//! Builds a notification from the current state of the incidents that an alert covers.

use super::Reconciler;
use super::difference::{Alert, Member};
use crate::incident::Incident;
use crate::notification::{Notice, NoticeKind};
use std::cmp::Reverse;

impl<'a> Reconciler<'a> {
    pub(super) fn build_notice(&self, alert: &Alert<'a>, kind: NoticeKind) -> Notice {
        let is_resolution = kind == NoticeKind::Resolved;
        let is_first_message = alert.members.iter().all(Member::is_new);
        let primary = primary_incident(alert, is_resolution);
        let mut notice = self.snapshot.paging.build_notice(primary, kind, self.public_url);

        let notified_severity = alert
            .members
            .iter()
            .filter(|member| !member.is_new())
            .map(|member| member.sent.level.severity)
            .max();
        notice.severity_increased = !is_resolution
            && notified_severity
                .is_some_and(|previous_severity| primary.severity > previous_severity);
        (notice.incident_id, notice.opening_included) =
            (alert.key.lead, is_resolution && is_first_message);
        if let Some((base_url, _)) = notice.incident_url.rsplit_once('#') {
            notice.incident_url = format!("{base_url}#incident-{}", alert.key.lead);
        }

        let affected = self.snapshot.paging.affected_monitors.get(&primary.id);
        notice.affected = affected
            .filter(|_| primary.resolved_at.is_none())
            .map(|affected| affected.for_channel(self.recipients, alert.key.channel_id));
        self.describe_group(&mut notice, alert);

        // A group marks each of its members instead.
        let is_down_again = notice.group.is_none() && self.is_down_again(primary);
        if let Some(end) = notice.end.as_mut().filter(|_| is_down_again) {
            end.is_down_again = true;
            notice.summary.push_str(". It is down again, in a new incident");
        }
        notice
    }
}

/// Returns the incident that provides the message's subject, labels and runbook.
///
/// This is the alert's most severe open incident. Ties go to the incident that identifies the
/// alert, and then to a newly added incident. A recovery uses the latest incident of the alert's
/// first monitor, which has several if it was paused and resumed.
pub(super) fn primary_incident<'a>(alert: &Alert<'a>, is_resolution: bool) -> &'a Incident {
    if is_resolution && let Some(first) = alert.members.first() {
        let incidents = alert.members.iter().map(|member| member.incident);
        let own = incidents.filter(|incident| incident.subject_id == first.incident.subject_id);
        return own.max_by_key(|incident| incident.id).unwrap_or(first.incident);
    }

    let rank = |member: &&Member<'a>| {
        let incident = member.incident;
        let is_new_or_worse = member.is_new() || member.raised_level.is_some();
        let state =
            (member.is_failing(), member.is_notifiable, incident.severity, incident.finding());
        Reverse((state, incident.id == alert.key.lead, is_new_or_worse))
    };
    alert.members.iter().min_by_key(rank).map_or(alert.lead_incident, |member| member.incident)
}
