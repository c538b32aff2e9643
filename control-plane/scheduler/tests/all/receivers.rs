//! Tests the alerts that each receiver has after edits, partial recoveries and failed deliveries.

use crate::replay::ApiScene;
use hyperverge_control_base::clock;
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::{MonitorId, ProcessId};
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::notification::{DeliveryContext, Message, compose};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::{deliveries, monitors, params, presence};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const NOTHING: [&str; 0] = [];
const EVERYWHERE: &[usize] = &[0, 1, 2];

impl ApiScene {
    /// Edits a monitor without changing its revision, so that the fixture's results still apply to
    /// it.
    pub(crate) async fn edit(&self, id: MonitorId, change: impl FnOnce(&mut MonitorSpec)) {
        let (mut tx, organisation) = (self.scene.begin().await, self.scene.organisation());
        let mut spec = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap().spec;
        change(&mut spec);
        tx.execute("DELETE FROM monitor_revisions WHERE monitor_id = $1", params![id])
            .await
            .unwrap();
        monitors::replace(
            &mut tx,
            &self.scene.fixture.shared.keys,
            organisation,
            id,
            1,
            &spec,
            Timestamp::UNIX_EPOCH,
        )
        .await
        .unwrap();
        tx.commit().await.unwrap();
    }

    pub(crate) async fn execute(&self, sql: &'static str) {
        let mut tx = self.scene.begin().await;
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
    }

    async fn last_message(&self) -> Message {
        let (_, notice) = self.scene.outbox().await.pop().unwrap();
        compose(
            &notice,
            None,
            &DeliveryContext {
                created_at: Timestamp::UNIX_EPOCH,
                now: Timestamp::UNIX_EPOCH,
                replayed: false,
                incident_state: None,
            },
        )
    }
}

#[tokio::test]
async fn headline_has_the_count_and_names_of_its_moment() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.execute("UPDATE channels SET remind_every = 120000").await;
        let cart = asked.failing("cart", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened cart"]);

        let mut others = Vec::new();
        for name in ["login", "shop", "blog", "docs"] {
            others.push(asked.failing(name, json!({})).await);
        }
        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING);
        assert_eq!(asked.after(MINUTE).await, ["hook widened cart"]);
        let expected = "[DOWN] 5 monitors on the host edge.example: login, shop, blog and 2 more";
        assert_eq!(asked.last_message().await.headline, expected);

        asked.scene.see(&[&[cart], &others[1..]].concat(), &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING);
        assert_eq!(asked.after(2 * MINUTE).await, ["hook reminder login"]);
        let expected = "[STILL DOWN] 1 of 5 monitors on the host edge.example: login";
        assert_eq!(asked.last_message().await.headline, expected);
        let summary = &asked.get("groups").await["items"][0]["summary"];
        assert_eq!(summary, "1 of 5 monitors on the host edge.example are down");
    })
    .await;
}

#[tokio::test]
async fn headline_names_only_members_whose_end_the_channel_gets() {
    on_both(async |store| {
        let mut asked = crate::follow_ups::escalating(store).await;
        asked.failing("cart", json!({})).await;
        asked.failing("shop", json!({})).await;
        asked.after(TimeDelta::ZERO).await;
        let lead = asked.scene.incident("cart").await.id;
        asked.call(&format!("POST incidents/{lead}/acknowledge"), 200).await;

        let search = asked.failing("search", json!({})).await;
        assert_eq!(asked.after(MINUTE).await.len(), 1);
        let title = "[DOWN] 3 monitors on the host edge.example";
        assert_eq!(asked.last_message().await.headline, format!("{title}: search, cart, shop"));
        assert_eq!(asked.after(10 * MINUTE).await, ["lead opened search"]);
        assert_eq!(asked.last_message().await.headline, format!("{title}: search and 2 more"));

        asked.scene.see(&[search], &[]).await;
        asked.after(TimeDelta::ZERO).await;
        assert_eq!(asked.after(2 * MINUTE).await, ["lead resolved search"]);
    })
    .await;
}

#[tokio::test]
async fn flapping_member_that_is_up_is_not_called_down() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let cart = asked.failing("cart", json!({})).await;
        let shop = asked.failing("shop", json!({ "policy": { "flap": { "changes": 2 } } })).await;
        asked.after(TimeDelta::ZERO).await;

        asked.scene.see(&[shop], &[0]).await;
        asked.scene.see(&[cart, shop], &[]).await;
        assert_eq!(asked.after(MINUTE).await, NOTHING);
        let summary = &asked.get("groups").await["items"][0]["summary"];
        assert_eq!(summary, "2 monitors on the host edge.example were down; 1 is flapping");
        let id = asked.scene.incident("shop").await.id;
        let text = asked.call(&format!("GET incidents/{id}/post-mortem"), 200).await;
        let worst =
            "was down in every region with data at its worst, and is up again, but flapping";
        assert!(text.contains(worst), "{text}");

        asked.scene.see(&[shop], &[0, 1, 2]).await;
        asked.after(MINUTE).await;
        let summary = &asked.get("groups").await["items"][0]["summary"];
        assert_eq!(summary, "1 of 2 monitors on the host edge.example are down");
    })
    .await;
}

#[tokio::test]
async fn member_that_recovers_before_its_message_is_named() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.failing("cart", json!({})).await;
        asked.failing("shop", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened cart"]);

        let login = asked.failing("login", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING);
        asked.scene.see(&[login], &[]).await;
        assert_eq!(asked.after(TimeDelta::from_secs(20)).await, NOTHING);
        assert_eq!(asked.after(TimeDelta::from_secs(40)).await, ["hook widened cart"]);
        let lead = asked.last_message().await.lead;
        assert!(lead.starts_with("login was down too for a while. 2 of 3 monitors"), "{lead}");
    })
    .await;
}

#[tokio::test]
async fn group_widens_once_for_all_its_members() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let mut all = Vec::new();
        for name in ["a", "b", "c"] {
            all.push(asked.scene.monitor(name, "edge.example", json!({})).await);
        }
        for (monitors, regions, expected) in [
            (&all[..], &[0, 1][..], &["hook opened a"][..]),
            (&all[1..2], EVERYWHERE, &["hook widened a"]),
            (&all[2..], EVERYWHERE, &[]),
            (&all[2..], &[0], &[]),
            // While other members are down, only the lead failing again triggers a notification.
            (&all[2..], &[0, 1], &[]),
            (&all[..1], &[0], &[]),
            (&all[..1], &[0, 1], &["hook widened a"]),
        ] {
            asked.scene.see(monitors, regions).await;
            assert_eq!(asked.after(TimeDelta::ZERO).await, expected, "{regions:?}");
        }
    })
    .await;
}

#[tokio::test]
async fn raised_severity_notifies_its_route_and_needs_a_new_acknowledgement() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.scene.channel("pager", false).await;
        let route = json!({ "name": "critical", "match": { "severity": ["critical"] }, "channels": ["pager"] });
        asked.post("routes", route).await;
        let shop = asked.failing("shop", json!({ "notify": ["hook"], "labels": { "severity": "warning" } })).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened shop"]);

        asked.acknowledge(asked.scene.incident("shop").await.id).await;
        asked.edit(shop, |spec| spec.labels.clear()).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook widened shop", "pager opened shop"]);
        let incident = asked.scene.incident("shop").await;
        assert_eq!((incident.state, incident.severity.as_str()), (IncidentState::Open, "critical"));

        asked.acknowledge(incident.id).await;
        asked.edit(shop, |_| {}).await;
        assert_eq!(asked.after(MINUTE).await, NOTHING);
        assert_eq!(asked.scene.incident("shop").await.state, IncidentState::Acknowledged);
    })
    .await;
}

#[tokio::test]
async fn end_of_a_parent_leaves_out_children_that_still_fail() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let db = asked.scene.monitor("db", "db.example", json!({})).await;
        let shop = asked.failing("shop", json!({ "depends_on": ["db"] })).await;
        asked.scene.see(&[db], EVERYWHERE).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened db"]);
        assert_eq!(asked.after(10 * MINUTE).await, NOTHING);

        asked.scene.see(&[db], &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook resolved db"]);
        let end = asked.last_message().await;
        assert!(end.members.is_empty() && end.lead.starts_with("db is up again"), "{end:?}");

        asked.scene.move_back(TimeDelta::from_secs(10)).await;
        asked.scene.see(&[shop], EVERYWHERE).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened shop"]);
    })
    .await;
}

#[tokio::test]
async fn disabled_channel_is_not_notified_and_catches_up() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.execute("UPDATE channels SET state = 'disabled', state_reason = 'by hand'").await;
        let shop = asked.failing("shop", json!({})).await;
        asked.scene.round().await;
        asked.execute("UPDATE deliveries SET state = 'dead', settled_at = created_at").await;

        let id = asked.scene.incident("shop").await.id;
        assert_eq!(asked.get(&format!("incidents/{id}")).await["notified"], false);
        assert_eq!(asked.scene.timeline(id).await.pop().unwrap().1, "Nobody was notified (opened): hook is disabled");
        let explained = asked.get(&format!("monitors/{shop}/explain")).await["summary"].to_string();
        assert!(explained.contains("Nobody was notified") && explained.contains("hook could not be reached"), "{explained}");
        let warning = "shop has no working channel, so nobody would hear of an outage. The channel hook is disabled.";
        assert_eq!(asked.get("channels/coverage").await["warning"], warning);

        asked.execute("UPDATE channels SET state = 'active', state_reason = NULL").await;
        hyperverge_control_scheduler::channels::round(&asked.scene.fixture.shared, ProcessId::max()).await.unwrap();
        assert_eq!(asked.get("deliveries").await["items"][0]["state"], "pending");
        assert_eq!(asked.get("channels/coverage").await["uncovered_count"], 0);
        asked.scene.deliver().await;
        assert_eq!(asked.get(&format!("incidents/{id}")).await["notified"], true);
    })
    .await;
}

#[tokio::test]
async fn alerts_of_an_older_version_are_not_sent_again_and_end_under_their_key() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.scene.channel("boss", false).await;
        let steps = json!([{ "after": "10m", "channels": ["boss"] }]);
        asked
            .post("routes", json!({ "name": "all", "channels": ["hook"], "escalate": steps }))
            .await;
        let all = [asked.failing("a", json!({})).await, asked.failing("b", json!({})).await];
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened a"]);

        for sql in [
            "DELETE FROM alert_members",
            "DELETE FROM alert_marks",
            "UPDATE incidents SET announced_at = NULL",
        ] {
            asked.execute(sql).await;
        }
        assert_eq!(asked.after(5 * MINUTE).await, NOTHING);
        assert_eq!(asked.after(5 * MINUTE).await, ["boss opened a"]);

        asked.scene.see(&all, &[]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook resolved a", "boss resolved a"]);
        let outbox = asked.scene.outbox().await;
        assert!(outbox.iter().all(|(_, it)| it.incident_id == outbox[0].1.incident_id));
    })
    .await;
}

#[tokio::test]
async fn parent_counts_monitors_that_depend_on_it_through_others() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let net = asked.scene.monitor("net", "net.example", json!({})).await;
        asked.failing("api", json!({ "depends_on": ["net"] })).await;
        asked.failing("ui", json!({ "depends_on": ["api"] })).await;
        asked.scene.see(&[net], EVERYWHERE).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened net"]);
        let expected = "[DOWN] net and 2 monitors that depend on it";
        assert_eq!(asked.last_message().await.headline, expected);
    })
    .await;
}

#[tokio::test]
async fn reminder_after_our_absence_waits_for_a_failed_check() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        asked.execute("UPDATE channels SET remind_every = 120000").await;
        let shop = asked.failing("shop", json!({})).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened shop"]);

        asked.scene.time_passes(2 * MINUTE).await;
        let mut tx = asked.scene.begin().await;
        let now = tx.now().await.unwrap();
        tx.execute("DELETE FROM presence", params![]).await.unwrap();
        for at in [now - 2 * MINUTE, now - TimeDelta::from_millis(1)] {
            presence::record_alive(&mut tx, Role::Gateway, clock::new_id(), at).await.unwrap();
        }
        // Move the gateway's heartbeat into the future, so that it stays live however long the test
        // takes.
        let sql = "UPDATE presence SET heard_at = heard_at + 600000 WHERE since = $1";
        tx.execute(sql, params![now - TimeDelta::from_millis(1)]).await.unwrap();
        tx.commit().await.unwrap();

        assert_eq!(asked.after(TimeDelta::ZERO).await, NOTHING);
        asked.scene.see(&[shop], EVERYWHERE).await;
        asked.execute("UPDATE alert_marks SET due_at = 1").await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook reminder shop"]);
    })
    .await;
}

#[tokio::test]
async fn late_message_of_a_group_has_the_state_of_a_member_that_fails() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let members =
            [asked.failing("cart", json!({})).await, asked.failing("login", json!({})).await];
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened cart"]);

        for (member, state) in members.into_iter().zip(["open", "resolved"]) {
            asked.scene.see(&[member], &[]).await;
            asked.after(TimeDelta::ZERO).await;
            let mut tx = asked.scene.begin().await;
            let first =
                tx.fetch_optional("SELECT id FROM deliveries WHERE kind = 'opened'", params![]);
            let id = first.await.unwrap().unwrap().get("id").unwrap();
            let opening =
                deliveries::get(&mut tx, asked.scene.organisation(), id).await.unwrap().unwrap();
            assert_eq!(
                deliveries::load_alert_status(&mut tx, &opening).await.unwrap().unwrap().state,
                state
            );
        }
    })
    .await;
}
