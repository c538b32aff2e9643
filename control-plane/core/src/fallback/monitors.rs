//! Resolves routes and suppressions in advance, so that agents only need lists of monitor IDs.

use super::FallbackSettings;
use crate::ids::{ChannelId, MonitorId};
use crate::incident::simulated_outage;
use crate::notification::suppression::{Suppression, SuppressionKind};
use crate::paging::RecipientResolver;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::wire::{FallbackMonitors, Period};
use std::collections::BTreeMap;
use std::ops::Range;

/// The settings that decide which monitors an agent reports, and when.
#[derive(Debug)]
pub struct MonitorRules<'a> {
    pub channels: BTreeMap<ChannelId, &'a FallbackSettings>,
    pub resolver: &'a RecipientResolver,
    pub suppressions: &'a [Suppression],
    /// The periods in which each monitor's open incident is silenced.
    pub incident_silences: &'a BTreeMap<MonitorId, Vec<Range<Timestamp>>>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupKey {
    channels: Vec<ChannelId>,
    fail_after: u32,
    recover_after: u32,
    /// Start and end times.
    suppressions: Vec<[Timestamp; 2]>,
}

impl MonitorRules<'_> {
    /// Groups the monitors that are treated alike, and leaves out those without a channel.
    pub fn group<'m>(
        &self,
        monitors: impl IntoIterator<Item = (MonitorId, &'m MonitorSpec)>,
    ) -> Vec<FallbackMonitors> {
        let mut groups: BTreeMap<GroupKey, Vec<u8>> = BTreeMap::new();
        for (id, spec) in monitors {
            let key = self.group_key(id, spec);
            if !key.channels.is_empty() {
                groups.entry(key).or_default().extend(id.as_bytes());
            }
        }

        groups
            .into_iter()
            .map(|(key, ids)| FallbackMonitors {
                monitor_ids: ids.into(),
                channel_ids: key.channels.iter().map(ToString::to_string).collect(),
                fail_after: key.fail_after,
                recover_after: key.recover_after,
                suppressions: key.suppressions.into_iter().map(to_period).collect(),
            })
            .collect()
    }

    fn group_key(&self, id: MonitorId, spec: &MonitorSpec) -> GroupKey {
        let routed = self.resolver.resolve(&spec.notify, &simulated_outage(spec));
        let channels = self
            .channels
            .iter()
            .filter(|(id, settings)| settings.all_monitors || routed.contains(id));
        let suppressions = self
            .suppressions
            .iter()
            .filter(|suppression| suppression.matchers.matches_monitor(&spec.name, &spec.labels))
            .map(|suppression| [suppression.starts_at, suppression.ends_at]);
        let silences = self.incident_silences.get(&id).into_iter().flatten();
        GroupKey {
            channels: channels.map(|(id, _)| *id).collect(),
            fail_after: spec.policy.fail_after,
            recover_after: spec.policy.recover_after,
            suppressions: suppressions
                .chain(silences.map(|period| [period.start, period.end]))
                .collect(),
        }
    }
}

/// Returns the maintenance windows for all monitors, during which the control plane may be down on
/// purpose. Silences and narrower windows never hide a dead control plane.
pub fn global_maintenance(suppressions: &[Suppression]) -> Vec<Period> {
    suppressions
        .iter()
        .filter(|suppression| suppression.kind == SuppressionKind::Maintenance)
        .filter(|window| window.matchers.matches_all_monitors())
        .map(|window| to_period([window.starts_at, window.ends_at]))
        .collect()
}

fn to_period([start, end]: [Timestamp; 2]) -> Period {
    Period { start_ms: start.as_millis(), end_ms: end.as_millis() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::SuppressionId;

    #[test]
    fn only_maintenance_for_all_monitors_postpones_alerts() {
        use SuppressionKind::{Maintenance, Silence};
        for (kind, matchers, expected_count) in [
            (Maintenance, r#"{"monitors": ["*"]}"#, 1),
            (Maintenance, r#"{"monitors": ["*"], "labels": {"team": "web"}}"#, 0),
            (Maintenance, r#"{"monitors": ["shop"]}"#, 0),
            (Silence, r#"{"monitors": ["*"]}"#, 0),
        ] {
            let suppression = Suppression {
                id: SuppressionId::nil(),
                kind,
                text: String::new(),
                matchers: serde_json::from_str(matchers).unwrap(),
                incident_id: None,
                starts_at: Timestamp::UNIX_EPOCH,
                ends_at: Timestamp::MAX,
            };
            assert_eq!(
                global_maintenance(&[suppression]).len(),
                expected_count,
                "{kind} {matchers}"
            );
        }
    }
}
