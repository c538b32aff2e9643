//! A test installation, paired with a simple model that predicts its alerts.

use super::receiver::{Alerts, is_true};
use crate::correlator::silence;
use crate::replay::ApiScene;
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
    responsible: BTreeSet<&'static str>,
}

pub(super) struct World {
    asked: ApiScene,
    monitors: Vec<Monitor>,
    /// The ID and channel of the route for critical incidents, if it exists.
    route: Option<(RouteId, &'static str)>,
    broken: BTreeSet<&'static str>,
    /// Alert state according to all enqueued notifications, whether or not they were delivered.
    made: Alerts,
    /// Alert state according to the notifications that receivers accepted.
    held: Alerts,
    seen: BTreeSet<DeliveryId>,
    story: Vec<String>,
}

impl World {
    pub(super) async fn new(store: Store, seed: u64) -> Self {
        let (asked, mut monitors) = (ApiScene::new(store, 2).await, Vec::new());
        for name in ["red", "blue"] {
            asked.scene.channel(name, false).await;
        }
        let config = json!({ "url": "https://alerts.example.com" });
        asked.post("channels", json!({ "name": "manager", "kind": "alertmanager", "config": config, "default": false })).await;

        for (index, host) in HOSTS.iter().enumerate() {
            let (name, policy) =
                (format!("m{index}"), json!({ "policy": { "flap": { "changes": 0 } } }));
            let id = asked.scene.monitor(&name, &format!("{host}.example"), policy).await;
            monitors.push(Monitor { id, name, ..Monitor::default() });
        }

        let (broken, made, held, seen) = Default::default();
        Self {
            asked,
            monitors,
            route: None,
            broken,
            made,
            held,
            seen,
            story: vec![format!("seed {seed}")],
        }
    }

    pub(super) async fn change(&mut self, random: &mut StdRng) {
        let (index, channel) =
            (random.random_range(0..HOSTS.len()), CHANNELS[random.random_range(0..CHANNELS.len())]);
        let (monitor, asked) = (&mut self.monitors[index], &self.asked);
        let what = [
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
        let what = what[random.random_range(0..what.len())];
        self.story.push(format!("{what} {} {channel}", monitor.name));

        match what {
            "down" => {
                monitor.is_down = !monitor.is_down;
                asked.scene.see(&[monitor.id], if monitor.is_down { &[0, 1] } else { &[] }).await;
            }
            "notify" => monitor.notify = Some(channel),
            "severity" => monitor.is_warning = !monitor.is_warning,
            "parent" => monitor.has_parent = index != PARENT && !monitor.has_parent,
            "silence" => toggle_silence(asked, monitor).await,
            "acknowledge" => {
                let mut open = asked
                    .scene
                    .incidents()
                    .await
                    .into_iter()
                    .filter(|it| it.state == IncidentState::Open);
                if let Some(incident) = open.find(|it| it.subject_name == monitor.name) {
                    asked.acknowledge(incident.id).await;
                }
            }
            "route" => self.route = toggle_route(asked, self.route, channel).await,
            _ if self.broken.insert(channel) => {}
            _ => self.mend(channel).await,
        }

        if matches!(what, "notify" | "severity" | "parent") {
            self.write(index).await;
        }
        self.pass(TimeDelta::from_millis([0, 0, 10_000, 70_000][random.random_range(0..4)])).await;
    }

    async fn write(&self, index: usize) {
        let monitor = &self.monitors[index];
        let edit = self.asked.edit(monitor.id, |spec| {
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
    async fn mend(&mut self, channel: &str) {
        self.broken.remove(channel);
        let (mut tx, organisation) =
            (self.asked.scene.begin().await, self.asked.scene.organisation());
        let id = channels::find_by_name(&mut tx, organisation, channel).await.unwrap().unwrap().id;
        channels::update_health(&mut tx, organisation, id, None).await.unwrap();
        tx.commit().await.unwrap();
    }

    fn responsible(&self, monitor: &Monitor) -> BTreeSet<&'static str> {
        let routed = self.route.filter(|_| !monitor.is_warning).map(|(_, channel)| channel);
        let named: BTreeSet<_> = monitor.notify.into_iter().chain(routed).collect();
        if named.is_empty() { ["hook"].into() } else { named }
    }

    async fn pass(&mut self, ms: TimeDelta) {
        self.story.push(format!("{ms} ms"));
        for index in 0..HOSTS.len() {
            let now = self.responsible(&self.monitors[index]);
            let monitor = &mut self.monitors[index];
            monitor.responsible.extend(now);
            monitor.responsible.retain(|_| monitor.is_down);
        }

        for wait in [TimeDelta::ZERO, ms] {
            self.asked.scene.move_back(wait).await;
            let down: Vec<MonitorId> =
                self.monitors.iter().filter(|it| it.is_down).map(|it| it.id).collect();
            self.asked.scene.see(&down, &[0, 1]).await;
            hyperverge_control_scheduler::channels::round(
                &self.asked.scene.fixture.shared,
                ProcessId::nil(),
            )
            .await
            .unwrap();
            self.asked.scene.round().await;
            self.deliver().await;
        }
    }

    async fn deliver(&mut self) {
        const PENDING: &str = "SELECT d.id, d.channel_id, c.name, d.notice FROM deliveries d
            JOIN channels c ON c.id = d.channel_id WHERE d.state = 'pending' ORDER BY d.id";
        const SETTLE: &str = "UPDATE deliveries SET state = $2, settled_at = $3 WHERE id = $1";

        let down: BTreeSet<String> =
            self.monitors.iter().filter(|it| it.is_down).map(|it| it.name.clone()).collect();
        let mut tx = self.asked.scene.begin().await;
        let (now, organisation) = (tx.now().await.unwrap(), self.asked.scene.organisation());
        for row in tx.fetch_all(PENDING, params![]).await.unwrap() {
            let (id, channel): (DeliveryId, String) =
                (row.get("id").unwrap(), row.get("name").unwrap());
            let notice: Notice = row.json("notice").unwrap();
            self.story.push(format!(
                "  to {channel}: {} {} {:?}",
                notice.kind,
                notice.subject.name,
                notice.group.as_ref().map(|it| &it.members)
            ));
            if self.seen.insert(id) {
                assert!(is_true(&notice, &down), "untrue: {notice:#?} after {:#?}", self.story);
                assert!(
                    self.made.take(&channel, &notice),
                    "no difference: {notice:#?} after {:#?}",
                    self.story
                );
            }

            let is_broken = self.broken.contains(&*channel);
            if is_broken {
                channels::update_health(
                    &mut tx,
                    organisation,
                    row.get("channel_id").unwrap(),
                    Some(now),
                )
                .await
                .unwrap();
            } else {
                self.held.take(&channel, &notice);
            }
            tx.execute(SETTLE, params![id, if is_broken { "dead" } else { "delivered" }, now])
                .await
                .unwrap();
        }
        tx.commit().await.unwrap();
    }

    /// Restores all channels, waits for notifications to settle, and checks the alerts against the
    /// model.
    pub(super) async fn rest(&mut self) {
        for channel in self.broken.clone() {
            self.mend(channel).await;
        }
        for _ in 0..4 {
            self.pass(TimeDelta::from_secs(110)).await;
        }

        let incidents =
            self.asked.scene.incidents().await.into_iter().filter(|it| it.resolved_at.is_none());
        let states: BTreeMap<_, _> = incidents.map(|it| (it.subject_name, it.state)).collect();
        for monitor in self.monitors.iter().filter(|it| it.is_down && it.silence.is_none()) {
            let is_suppressed = monitor.has_parent && self.monitors[PARENT].is_down;
            let is_open = states[&monitor.name] == IncidentState::Open;
            let is_held = |channel: &str| {
                let mut alerts = self.held.0.iter().filter(|((to, _), _)| to == channel);
                alerts.any(|(_, it)| {
                    it.names.contains(&monitor.name) && (it.is_critical || monitor.is_warning)
                })
            };
            // Once an outage is acknowledged, an alert on any one channel is enough.
            let holds = match is_open {
                true => self.responsible(monitor).into_iter().all(is_held),
                false => CHANNELS.into_iter().any(is_held),
            };
            assert!(
                holds || is_suppressed,
                "{monitor:?} is not held: {:#?} after {:#?}",
                self.held,
                self.story
            );
        }

        for ((channel, _), alert) in &self.held.0 {
            let is_wanted = |it: &Monitor| {
                alert.names.contains(&it.name) && it.responsible.contains(&**channel)
            };
            assert!(
                self.monitors.iter().any(is_wanted),
                "{channel} holds {alert:?} after {:#?}",
                self.story
            );
        }
    }

    pub(super) async fn recover(&mut self) {
        self.monitors.iter_mut().for_each(|monitor| monitor.is_down = false);
        self.asked.scene.see(&Vec::from_iter(self.monitors.iter().map(|it| it.id)), &[]).await;
        self.rest().await;
        assert!(
            self.held.0.is_empty() && self.made.0.is_empty(),
            "{:#?} after {:#?}",
            self.made,
            self.story
        );
    }
}

async fn toggle_silence(asked: &ApiScene, monitor: &mut Monitor) {
    let Some(mut stored) = monitor.silence.take() else {
        monitor.silence = Some(silence(&asked.scene, &monitor.name).await);
        return;
    };
    let mut tx = asked.scene.begin().await;
    stored.suppression.ends_at = tx.now().await.unwrap();
    SILENCES.update(&mut tx, asked.scene.organisation(), &stored).await.unwrap();
    tx.commit().await.unwrap();
}

async fn toggle_route(
    asked: &ApiScene,
    route: Option<(RouteId, &str)>,
    channel: &'static str,
) -> Option<(RouteId, &'static str)> {
    let Some((id, _)) = route else {
        let route = json!({ "name": "critical", "match": { "severity": ["critical"] }, "channels": [channel] });
        return Some((
            asked.post("routes", route).await["id"].as_str().unwrap().parse().unwrap(),
            channel,
        ));
    };
    let mut tx = asked.scene.begin().await;
    routes::delete(&mut tx, asked.scene.organisation(), id).await.unwrap();
    tx.commit().await.unwrap();
    None
}
