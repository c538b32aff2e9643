//! Tests which members of a group an acknowledgement or a silence link covers.

use crate::follow_ups::fixture_with_escalation;
use crate::replay::ApiFixture;
use http::header::CONTENT_TYPE;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::incident::IncidentState;
use hyperverge_control_core::time::{Micros, TimeDelta};
use hyperverge_control_services::notify::action_links;
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_control_store::{Store, channels};
use hyperverge_protocol::wire;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const NO_NOTIFICATIONS: [&str; 0] = [];

impl ApiFixture {
    /// Returns the path of the `acknowledge` or `silence` page for the channel's latest message.
    async fn link_path(&self, channel: &str, action: &str) -> String {
        let mut outbox = self.env.outbox().await.into_iter();
        let (_, notice) = outbox.rfind(|(name, _)| name == channel).unwrap();
        let mut tx = self.env.begin().await;
        let organisation = self.env.organisation();
        let channel =
            channels::find_by_name(&mut tx, organisation, channel).await.unwrap().unwrap();
        let now = tx.now().await.unwrap();
        let links =
            action_links(&self.app.shared.keys, "", (organisation, channel.id), &notice, now);
        links[0].url.replacen("acknowledge", action, 1)
    }

    /// Submits the form of a link in the channel's latest message, and returns the result page.
    pub(super) async fn use_link(&self, channel: &str, action: &str) -> String {
        let request = http::Request::post(self.link_path(channel, action).await)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        self.app.send(request.body("hours=1".into()).unwrap()).await.assert_status(200).text
    }

    /// Stores a successful check that the region with the given index started `age` ago.
    pub(super) async fn store_passed_check(
        &self,
        monitor: MonitorId,
        region: usize,
        age: TimeDelta,
    ) {
        let mut tx = self.env.begin().await;
        let now = tx.now().await.unwrap();
        let (region_id, agent) = self.env.region_agent(region);
        let origin = Origin {
            organisation_id: self.env.organisation(),
            region_id,
            agent_id: agent.to_owned(),
            undated: false,
            received_at: now,
            complete_through: None,
        };
        let started = (now - age).to_micros();
        let result = NewResult {
            monitor_id: monitor,
            revision: 1,
            slot: (now - age).div_euclid(MINUTE),
            due: started,
            started,
            ended: started + Micros::MICROSECOND,
            outcome: wire::Outcome::Ok as i64,
            ..NewResult::default()
        };
        results::insert(&mut tx, &origin, &[result]).await.unwrap();
        tx.commit().await.unwrap();
    }

    async fn is_acknowledged(&self, name: &str) -> bool {
        self.env.incident_for(name).await.state == IncidentState::Acknowledged
    }
}

/// Creates the channels of two teams. Only the payments team has a route, which escalates.
async fn two_teams(store: Store) -> ApiFixture {
    let api = ApiFixture::new(store, 3).await;
    for name in ["writers", "payments", "boss"] {
        api.env.create_channel(name, false).await;
    }
    let route = json!({ "name": "payments", "match": { "labels": { "team": "payments" } },
        "channels": ["payments"], "escalate": [{ "after": "10m", "channels": ["boss"] }] });
    api.post("routes", route).await;
    api
}

fn writers() -> Value {
    json!({ "notify": ["writers"] })
}

fn payments() -> Value {
    json!({ "labels": { "team": "payments" } })
}

#[tokio::test]
async fn acknowledge_link_does_not_stop_other_teams_escalation() {
    on_both_databases(async |store| {
        let mut api = two_teams(store).await;
        api.add_failing_monitor("checkout", payments()).await;
        api.add_failing_monitor("blog", writers()).await;
        api.add_failing_monitor("wiki", writers()).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await.len(), 2);

        let page = api.app.get(&api.link_path("writers", "acknowledge").await, "").await.text;
        assert!(page.contains("2 monitors: blog, wiki") && page.contains("1 other"), "{page}");
        let result_page = api.use_link("writers", "acknowledge").await;
        assert!(!page.contains("checkout") && !result_page.contains("checkout"), "{result_page}");

        assert!(api.is_acknowledged("blog").await && api.is_acknowledged("wiki").await);
        assert_eq!(api.notifications_after(10 * MINUTE).await, ["boss opened checkout"]);
        api.use_link("boss", "acknowledge").await;
        assert!(api.is_acknowledged("checkout").await);
    })
    .await;
}

#[tokio::test]
async fn acknowledge_link_cancels_only_its_own_channels_reminder() {
    on_both_databases(async |store| {
        let mut api = two_teams(store).await;
        api.execute("UPDATE channels SET remind_every = 120000").await;
        api.add_failing_monitor("blog", writers()).await;
        api.add_failing_monitor("checkout", payments()).await;
        api.notifications_after(TimeDelta::ZERO).await;
        assert_eq!(api.notifications_after(2 * MINUTE).await.len(), 2);

        api.use_link("writers", "acknowledge").await;
        let mut tx = api.env.begin().await;
        let sql = "SELECT c.name FROM deliveries d JOIN channels c ON c.id = d.channel_id
            WHERE d.state = 'pending'";
        let pending: Vec<String> =
            tx.fetch_as(sql, Vec::new(), |row| row.get("name")).await.unwrap();
        assert_eq!(pending, ["payments"]);
    })
    .await;
}

#[tokio::test]
async fn silence_link_covers_only_own_monitors() {
    on_both_databases(async |store| {
        let mut api = two_teams(store).await;
        api.add_failing_monitor("checkout", payments()).await;
        api.add_failing_monitor("blog", writers()).await;
        api.notifications_after(TimeDelta::ZERO).await;

        api.use_link("writers", "silence").await;
        let silence = &api.get("silences").await["items"][0];
        assert_eq!(silence["matchers"]["monitors"], json!(["blog"]));
        assert!(silence["incident_id"].is_null() && !silence.to_string().contains("checkout"));
    })
    .await;
}

#[tokio::test]
async fn editor_sees_and_acknowledges_whole_group() {
    on_both_databases(async |store| {
        let mut api = two_teams(store).await;
        api.add_failing_monitor("blog", writers()).await;
        api.add_failing_monitor("checkout", payments()).await;
        api.notifications_after(TimeDelta::ZERO).await;

        let id = api.env.incident_for("blog").await.id;
        let follow_ups = api.get(&format!("incidents/{id}/follow-ups")).await;
        assert_eq!(follow_ups["subjects"], json!(["blog", "checkout"]));
        assert_eq!(follow_ups["alerted_channels"], json!(["payments", "writers"]));
        api.call(&format!("POST incidents/{id}/acknowledge"), 200).await;
        assert_eq!(api.notifications_after(10 * MINUTE).await, NO_NOTIFICATIONS);
    })
    .await;
}

#[tokio::test]
async fn acknowledgement_covers_later_member_unless_it_passed_a_check() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        api.add_failing_monitor("cart", json!({})).await;
        api.notifications_after(TimeDelta::ZERO).await;
        api.use_link("hook", "acknowledge").await;

        let shop = api.add_failing_monitor("shop", json!({})).await;
        api.store_passed_check(shop, 0, 5 * MINUTE).await;
        let wiki = api.env.create_monitor("wiki", "edge.example", json!({})).await;
        api.store_passed_check(wiki, 2, TimeDelta::ZERO).await;
        api.env.set_failing_regions(&[wiki], &[0, 1]).await;
        let search = api.add_failing_monitor("search", json!({})).await;
        api.store_passed_check(search, 0, TimeDelta::ZERO).await;
        assert_eq!(api.notifications_after(MINUTE).await, ["hook widened cart"]);

        assert!(api.is_acknowledged("shop").await, "it only passed before the outage");
        assert!(api.is_acknowledged("wiki").await, "it only passed in an unaffected region");
        assert!(!api.is_acknowledged("search").await);
        assert_eq!(api.notifications_after(10 * MINUTE).await, ["lead opened search"]);

        let id = api.env.incident_for("shop").await.id;
        api.call(&format!("DELETE incidents/{id}/acknowledge"), 200).await;
        api.notifications_after(TimeDelta::ZERO).await;
        assert!(!api.is_acknowledged("shop").await, "the acknowledgement can be undone");
    })
    .await;
}

#[tokio::test]
async fn acknowledgement_does_not_cover_other_teams_later_member() {
    for is_by_link in [true, false] {
        on_both_databases(async |store| {
            let mut api = two_teams(store).await;
            api.post("routes", json!({ "name": "everything", "channels": ["hook"] })).await;
            api.add_failing_monitor("blog", writers()).await;
            api.notifications_after(TimeDelta::ZERO).await;
            if is_by_link {
                api.use_link("writers", "acknowledge").await;
            } else {
                api.acknowledge(api.env.incident_for("blog").await.id).await;
            }

            api.add_failing_monitor("checkout", payments()).await;
            api.add_failing_monitor("wiki", writers()).await;
            api.notifications_after(MINUTE).await;
            assert!(api.is_acknowledged("wiki").await);
            assert_eq!(api.notifications_after(10 * MINUTE).await, ["boss opened checkout"]);
        })
        .await;
    }
}

#[tokio::test]
async fn team_editors_acknowledgement_does_not_cover_other_team_on_shared_channel() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        api.execute(r#"UPDATE users SET role = 'viewer', teams = '["payments"]'"#).await;
        api.add_failing_monitor("cart", payments()).await;
        api.notifications_after(TimeDelta::ZERO).await;
        let id = api.env.incident_for("cart").await.id;
        api.call(&format!("POST incidents/{id}/acknowledge"), 200).await;

        api.add_failing_monitor("checkout", payments()).await;
        api.add_failing_monitor("index", json!({ "labels": { "team": "search" } })).await;
        api.notifications_after(MINUTE).await;
        assert!(api.is_acknowledged("checkout").await);
        assert_eq!(api.notifications_after(10 * MINUTE).await, ["lead opened index"]);
    })
    .await;
}

#[tokio::test]
async fn silence_covers_later_member_unless_it_passed_a_check() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        api.add_failing_monitor("cart", json!({})).await;
        api.add_failing_monitor("checkout", json!({})).await;
        api.notifications_after(TimeDelta::ZERO).await;
        let lead = api.env.incident_for("cart").await.id;
        api.silence_incident(lead, 120).await;

        api.add_failing_monitor("shop", json!({})).await;
        let search = api.add_failing_monitor("search", json!({})).await;
        api.store_passed_check(search, 0, TimeDelta::ZERO).await;
        api.notifications_after(MINUTE).await;
        // The decision must survive a change to the incident.
        api.env.set_failing_regions(&[search], &[0, 1]).await;
        let dashboard = api.get("board").await;
        for item in dashboard["items"].as_array().unwrap() {
            assert_eq!(item["held_until"].is_null(), item["name"] == "search", "{item}");
        }
        assert_eq!(api.notifications_after(10 * MINUTE).await, ["lead opened search"]);

        api.silence_incident(lead, 180).await;
        assert_eq!(api.notifications_after(60 * MINUTE).await, NO_NOTIFICATIONS);
    })
    .await;
}

#[tokio::test]
async fn silence_of_a_single_alert_does_not_cover_a_later_failure() {
    on_both_databases(async |store| {
        let mut api = fixture_with_escalation(store).await;
        api.add_failing_monitor("cart", json!({})).await;
        api.notifications_after(TimeDelta::ZERO).await;
        api.silence_incident(api.env.incident_for("cart").await.id, 120).await;

        api.add_failing_monitor("shop", json!({})).await;
        assert_eq!(api.notifications_after(MINUTE).await, ["hook opened shop"]);
    })
    .await;
}

#[tokio::test]
async fn silence_does_not_cover_other_teams_later_member() {
    on_both_databases(async |store| {
        let mut api = two_teams(store).await;
        api.add_failing_monitor("blog", writers()).await;
        api.notifications_after(TimeDelta::ZERO).await;
        api.silence_incident(api.env.incident_for("blog").await.id, 120).await;

        api.add_failing_monitor("checkout", payments()).await;
        assert_eq!(api.notifications_after(MINUTE).await, ["payments opened checkout"]);
        assert_eq!(api.notifications_after(10 * MINUTE).await, ["boss opened checkout"]);
    })
    .await;
}
