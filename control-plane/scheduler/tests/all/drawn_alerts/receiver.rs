//! Models the alerts that each receiver has open, based on the messages it has received.

use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::notification::{Notice, NoticeKind};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct Alert {
    pub(super) monitor_names: BTreeSet<String>,
    pub(super) is_critical: bool,
}

/// Open alerts, keyed by channel name and incident ID.
#[derive(Debug, Default)]
pub(super) struct Alerts(pub(super) BTreeMap<(String, IncidentId), Alert>);

impl Alerts {
    /// Applies a notice, and returns `true` if it gave the receiver new information.
    pub(super) fn apply(&mut self, channel: &str, notice: &Notice) -> bool {
        let key = (channel.to_owned(), notice.incident_id);
        let is_open = self.0.contains_key(&key);
        if notice.kind == NoticeKind::Resolved {
            return self.0.remove(&key).is_some() != notice.opening_included;
        }

        let alert = self.0.entry(key).or_default();
        let is_critical = notice.severity == "critical";
        let has_new_members = notice.group.as_ref().map_or(0, |group| group.new_member_count) > 0;
        let became_critical = is_critical && !alert.is_critical;
        alert.monitor_names.extend(
            notice
                .group
                .iter()
                .flat_map(|group| group.members.clone())
                .chain([notice.subject.name.clone()]),
        );
        alert.is_critical |= is_critical;

        match notice.kind {
            NoticeKind::Opened => !is_open,
            _ => is_open && (has_new_members || became_critical),
        }
    }
}

/// Returns `true` if the notification's monitor names and counts match `down_monitors`.
pub(super) fn is_accurate(notice: &Notice, down_monitors: &BTreeSet<String>) -> bool {
    let is_resolution = notice.kind == NoticeKind::Resolved;
    let Some(group) = &notice.group else {
        return if is_resolution {
            notice.resolved_at.is_some()
        } else {
            down_monitors.contains(&notice.subject.name)
        };
    };

    let failing_members: Vec<_> =
        group.details.iter().filter(|member| member.resolved_at.is_none()).collect();
    // The monitors of other channels are counted, but not listed.
    let failing_count = group.failing_count.unwrap();
    let max_failing_count = down_monitors.len().min(failing_members.len() + group.omitted_count());
    let is_count_valid = match group.title.split(' ').next().and_then(|word| word.parse().ok()) {
        // Monitors whose alerts are suppressed by a failing dependency are listed, but not counted.
        Some(count) if !is_resolution => (1..=failing_count).contains(&count),
        _ => true,
    };
    is_count_valid
        && failing_members.iter().all(|member| down_monitors.contains(&member.name))
        && (is_resolution || down_monitors.contains(&notice.subject.name))
        && failing_members.is_empty() == is_resolution
        && group.count >= group.details.len()
        && (failing_members.len()..=max_failing_count).contains(&failing_count)
        && (failing_count == 0) == is_resolution
}
