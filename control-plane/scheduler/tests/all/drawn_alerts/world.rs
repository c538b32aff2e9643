//! A test installation, paired with a simple model that predicts its alerts.

use super::receiver::{Alerts, is_accurate};
use crate::correlator::add_silence;
use crate::replay::ApiFixture;
use hyperverge_control_core::ids::{DeliveryId, MonitorId, ProcessId, RouteId};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::notification::Notice;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::suppressions::{SILENCES, StoredSuppression};
use hyperverge_control_store::{Store, channels, params, routes};
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const CHANNELS: [&str; 4] = ["hook", "red", "blue", "manager"];
const HOSTS: [&str; 6] = ["edge", "edge", "edge", "db", "shop", "shop"];
/// Index of the monitor that other monitors may depend on.
const PARENT: usize = 3;

#[derive(Debug, Default)]
struct Monitor {
    id: MonitorId,
    name: String,
    is_down: bool,
    is_warning: bool,
    has_parent: bool,
    notify: Option<&'static str>,
    silence: Option<StoredSuppression>,
    /// All channels that the current outage has been routed to at any point.
    routed_channels: BTreeSet<&'static str>,
}

pub(super) struct World {
    api: ApiFixture,
    monitors: Vec<Monitor>,
    /// The ID and channel of the route for critical incidents, if it exists.
    route: Option<(RouteId, &'static str)>,
    failing_channels: BTreeSet<&'static str>,
    /// Alert state according to all enqueued notifications, whether or not they were delivered.
    enqueued_alerts: Alerts,
    /// Alert state according to the notifications that receivers accepted.
    delivered_alerts: Alerts,
    seen_deliveries: BTreeSet<DeliveryId>,
    log: Vec<String>,
}

impl World {
    pub(super) async fn new(store: Store, seed: u64) -> Self {
        let api = ApiFixture::new(store, 2).await;
        let mut monitors = Vec::new();
        for name in ["red", "blue"] {
            api.env.create_channel(name, false).await;
        }
        let config = json!({ "url": "https://alerts.example.com" });
        api.post("channels", json!({ "name": "manager", "kind": "alertmanager", "config": config, "default": false })).await;

        for (index, host) in HOSTS.iter().enumerate() {
            let name = format!("m{index}");
            let policy = json!({ "policy": { "flap": { "changes": 0 } } });
            let id = api.env.create_monitor(&name, &format!("{host}.example"), policy).await;
            monitors.push(Monitor { id, name, ..Monitor::default() });
        }

        let (failing_channels, enqueued_alerts, delivered_alerts, seen_deliveries) =
            Default::default();
        Self {
            api,
            monitors,
            route: None,
            failing_channels,
            enqueued_alerts,
            delivered_alerts,
            seen_deliveries,
            log: vec![format!("seed {seed}")],
        }
    }

    pub(super) async fn apply_random_change(&mut self, rng: &mut StdRng) {
        let index = rng.random_range(0..HOSTS.len());
        let channel = CHANNELS[rng.random_range(0..CHANNELS.len())];
        let monitor = &mut self.monitors[index];
        let api = &self.api;
        let actions = [
            "down",
            "down",
            "down",
            "down",
            "notify",
            "severity",
            "parent",
            "silence",
            "acknowledge",
            "route",
            "receiver",
        ];
        let action = actions[rng.random_range(0..actions.len())];
        self.log.push(format!("{action} {} {channel}", monitor.name));

        match action {
            "down" => {
                monitor.is_down = !monitor.is_down;
                api.env
                    .set_failing_regions(&[monitor.id], if monitor.is_down { &[0, 1] } else { &[] })
                    .await;
            }
            "notify" => monitor.notify = Some(channel),
            "severity" => monitor.is_warning = !monitor.is_warning,
            "parent" => monitor.has_parent = index != PARENT && !monitor.has_parent,
            "silence" => toggle_silence(api, monitor).await,
            "acknowledge" => {
                let mut open_incidents = api
                    .env
                    .incidents()
                    .await
                    .into_iter()
                    .filter(|incident| incident.state == IncidentState::Open);
                if let Some(incident) =
                    open_incidents.find(|incident| incident.subject_name == monitor.name)
                {
                    api.acknowledge(incident.id).await;
                }
            }
            "route" => self.route = toggle_route(api, self.route, channel).await,
            _ if self.failing_channels.insert(channel) => {}
            _ => self.restore_channel(channel).await,
        }

        if matches!(action, "notify" | "severity" | "parent") {
            self.save_monitor(index).await;
        }
        self.advance_time(TimeDelta::from_millis([0, 0, 10_000, 70_000][rng.random_range(0..4)]))
            .await;
    }

    async fn save_monitor(&self, index: usize) {
        let monitor = &self.monitors[index];
        let edit = self.api.edit_monitor(monitor.id, |spec| {
            spec.notify = monitor.notify.iter().map(|name| (*name).to_owned()).collect();
            spec.depends_on =
                monitor.has_parent.then(|| format!("m{PARENT}")).into_iter().collect();
            spec.labels = monitor
                .is_warning
                .then(|| ("severity".into(), "warning".into()))
                .into_iter()
                .collect();
        });
        edit.await;
    }

    /// Marks a channel as healthy again, as a successful test notification would.
    async fn restore_channel(&mut self, channel: &str) {
        self.failing_channels.remove(channel);
        let mut tx = self.api.env.begin().await;
        let organisation = self.api.env.organisation();
        let id = channels::find_by_name(&mut tx, organisation, channel).await.unwrap().unwrap().id;
        channels::update_health(&mut tx, organisation, id, None).await.unwrap();
        tx.commit().await.unwrap();
    }

    fn channels_for(&self, monitor: &Monitor) -> BTreeSet<&'static str> {
        let routed_channel = self.route.filter(|_| !monitor.is_warning).map(|(_, channel)| channel);
        let explicit_channels: BTreeSet<_> =
            monitor.notify.into_iter().chain(routed_channel).collect();
        if explicit_channels.is_empty() { ["hook"].into() } else { explicit_channels }
    }

    async fn advance_time(&mut self, duration: TimeDelta) {
        self.log.push(format!("{duration} ms"));
        for index in 0..HOSTS.len() {
            let current_channels = self.channels_for(&self.monitors[index]);
            let monitor = &mut self.monitors[index];
            monitor.routed_channels.extend(current_channels);
            monitor.routed_channels.retain(|_| monitor.is_down);
        }

        for wait in [TimeDelta::ZERO, duration] {
            self.api.env.advance_time(wait).await;
            let down_monitor_ids: Vec<MonitorId> = self
                .monitors
                .iter()
                .filter(|monitor| monitor.is_down)
                .map(|monitor| monitor.id)
                .collect();
            self.api.env.set_failing_regions(&down_monitor_ids, &[0, 1]).await;
            hyperverge_control_scheduler::channels::run_once(
                &self.api.env.base.shared,
                ProcessId::nil(),
            )
            .await
            .unwrap();
            self.api.env.run_correlator().await;
            self.deliver().await;
        }
    }

    /// Returns `true` if every failing monitor that the notice names was routed to the channel.
    fn names_only_own_monitors(&self, channel: &str, notice: &Notice) -> bool {
        let members = notice.group.iter().flat_map(|group| &group.details);
        members.filter(|member| member.resolved_at.is_none()).all(|member| {
            let mut monitors = self.monitors.iter();
            monitors.any(|monitor| {
                monitor.name == member.name && monitor.routed_channels.contains(channel)
            })
        })
    }

    async fn deliver(&mut self) {
        const SELECT_PENDING: &str = "SELECT d.id, d.channel_id, c.name, d.notice FROM deliveries d
            JOIN channels c ON c.id = d.channel_id WHERE d.state = 'pending' ORDER BY d.id";
        const UPDATE_STATE: &str =
            "UPDATE deliveries SET state = $2, settled_at = $3 WHERE id = $1";

        let down_monitors: BTreeSet<String> = self
            .monitors
            .iter()
            .filter(|monitor| monitor.is_down)
            .map(|monitor| monitor.name.clone())
            .collect();
        let mut tx = self.api.env.begin().await;
        let now = tx.now().await.unwrap();
        let organisation = self.api.env.organisation();
        for row in tx.fetch_all(SELECT_PENDING, params![]).await.unwrap() {
            let id: DeliveryId = row.get("id").unwrap();
            let channel: String = row.get("name").unwrap();
            let notice: Notice = row.json("notice").unwrap();
            self.log.push(format!(
                "  to {channel}: {} {} {:?}",
                notice.kind,
                notice.subject.name,
                notice.group.as_ref().map(|group| &group.members)
            ));
            if self.seen_deliveries.insert(id) {
                assert!(
                    is_accurate(&notice, &down_monitors),
                    "untrue: {notice:#?} after {:#?}",
                    self.log
                );
                assert!(
                    self.names_only_own_monitors(&channel, &notice),
                    "{channel} sees another channel's monitor: {notice:#?} after {:#?}",
                    self.log
                );
                assert!(
                    self.enqueued_alerts.apply(&channel, &notice),
                    "no difference: {notice:#?} after {:#?}",
                    self.log
                );
            }

            let is_failing = self.failing_channels.contains(&*channel);
            if is_failing {
                channels::update_health(
                    &mut tx,
                    organisation,
                    row.get("channel_id").unwrap(),
                    Some(now),
                )
                .await
                .unwrap();
            } else {
                self.delivered_alerts.apply(&channel, &notice);
            }
            tx.execute(
                UPDATE_STATE,
                params![id, if is_failing { "dead" } else { "delivered" }, now],
            )
            .await
            .unwrap();
        }
        tx.commit().await.unwrap();
    }

    /// Restores all channels, lets pending notifications finish, and checks the alerts against the
    /// model.
    pub(super) async fn flush_and_verify(&mut self) {
        for channel in self.failing_channels.clone() {
            self.restore_channel(channel).await;
        }
        for _ in 0..4 {
            self.advance_time(TimeDelta::from_secs(110)).await;
        }

        let incidents = self
            .api
            .env
            .incidents()
            .await
            .into_iter()
            .filter(|incident| incident.resolved_at.is_none());
        let states: BTreeMap<_, _> =
            incidents.map(|incident| (incident.subject_name, incident.state)).collect();
        for monitor in
            self.monitors.iter().filter(|monitor| monitor.is_down && monitor.silence.is_none())
        {
            let is_suppressed = monitor.has_parent && self.monitors[PARENT].is_down;
            let is_open = states[&monitor.name] == IncidentState::Open;
            let has_alert = |channel: &str| {
                let mut alerts = self
                    .delivered_alerts
                    .0
                    .iter()
                    .filter(|((recipient, _), _)| recipient == channel);
                alerts.any(|(_, alert)| {
                    alert.monitor_names.contains(&monitor.name)
                        && (alert.is_critical || monitor.is_warning)
                })
            };
            // Once an outage is acknowledged, an alert on any one channel is enough.
            let is_alerted = if is_open {
                self.channels_for(monitor).into_iter().all(has_alert)
            } else {
                CHANNELS.into_iter().any(has_alert)
            };
            assert!(
                is_alerted || is_suppressed,
                "{monitor:?} is not held: {:#?} after {:#?}",
                self.delivered_alerts,
                self.log
            );
        }

        for ((channel, _), alert) in &self.delivered_alerts.0 {
            let justifies_alert = |monitor: &Monitor| {
                alert.monitor_names.contains(&monitor.name)
                    && monitor.routed_channels.contains(&**channel)
            };
            assert!(
                self.monitors.iter().any(justifies_alert),
                "{channel} holds {alert:?} after {:#?}",
                self.log
            );
        }
    }

    pub(super) async fn recover_and_verify(&mut self) {
        self.monitors.iter_mut().for_each(|monitor| monitor.is_down = false);
        self.api
            .env
            .set_failing_regions(
                &Vec::from_iter(self.monitors.iter().map(|monitor| monitor.id)),
                &[],
            )
            .await;
        self.flush_and_verify().await;
        assert!(
            self.delivered_alerts.0.is_empty() && self.enqueued_alerts.0.is_empty(),
            "{:#?} after {:#?}",
            self.enqueued_alerts,
            self.log
        );
    }
}

async fn toggle_silence(api: &ApiFixture, monitor: &mut Monitor) {
    let Some(mut silence) = monitor.silence.take() else {
        monitor.silence = Some(add_silence(&api.env, &monitor.name).await);
        return;
    };
    let mut tx = api.env.begin().await;
    silence.suppression.ends_at = tx.now().await.unwrap();
    SILENCES.update(&mut tx, api.env.organisation(), &silence).await.unwrap();
    tx.commit().await.unwrap();
}

async fn toggle_route(
    api: &ApiFixture,
    route: Option<(RouteId, &str)>,
    channel: &'static str,
) -> Option<(RouteId, &'static str)> {
    let Some((id, _)) = route else {
        let route = json!({ "name": "critical", "match": { "severity": ["critical"] }, "channels": [channel] });
        return Some((
            api.post("routes", route).await["id"].as_str().unwrap().parse().unwrap(),
            channel,
        ));
    };
    let mut tx = api.env.begin().await;
    routes::delete(&mut tx, api.env.organisation(), id).await.unwrap();
    tx.commit().await.unwrap();
    None
}
