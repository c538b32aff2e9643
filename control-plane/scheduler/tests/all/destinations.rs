//! Tests that open alerts are resent when a channel's destination or recipients change.

use crate::replay::ApiFixture;
use http::Method;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::deliveries;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

const NO_NOTIFICATIONS: [&str; 0] = [];

impl ApiFixture {
    /// Creates the channel `team`, and a failing monitor `shop` whose alert is queued for it.
    async fn alert_team(&mut self, kind: &str, config: Value) {
        let channel = json!({ "name": "team", "kind": kind, "config": config, "default": false });
        self.post("channels", channel).await;
        self.add_failing_monitor("shop", json!({ "notify": ["team"] })).await;
        assert_eq!(self.notifications_after(TimeDelta::ZERO).await, ["team opened shop"]);
    }

    /// Changes the configuration of `team`, and returns the resulting notifications.
    async fn reconfigure_team(&mut self, config: Value) -> Vec<String> {
        let channels = self.get("channels").await;
        let mut channels = channels["items"].as_array().unwrap().iter();
        let id =
            channels.find(|channel| channel["name"] == "team").unwrap()["id"].as_str().unwrap();
        let path = format!("/api/v1/channels/{id}");
        let change = json!({ "config": config });
        self.app.request(Method::PATCH, &path, &self.token, change).await.assert_status(200);
        self.notifications_after(TimeDelta::ZERO).await
    }
}

#[tokio::test]
async fn new_routing_key_receives_unacknowledged_alert_once() {
    on_both_databases(async |store| {
        let config = |key: &str| json!({ "routing_key": key, "url": "https://pager.example.com" });
        let mut api = ApiFixture::new(store, 3).await;
        api.alert_team("pagerduty", config("first")).await;
        api.env.deliver_all().await;

        assert_eq!(api.reconfigure_team(config("second")).await, ["team opened shop"]);
        let id = api.env.incident_for("shop").await.id;
        assert!(api.env.outbox().await.iter().all(|(_, notice)| notice.incident_id == id));
        api.env.make_notifications_due().await;
        assert_eq!(api.notifications_after(TimeDelta::from_mins(10)).await, NO_NOTIFICATIONS);

        api.acknowledge(id).await;
        assert_eq!(api.reconfigure_team(config("third")).await, NO_NOTIFICATIONS);
        api.call(&format!("DELETE incidents/{id}/acknowledge"), 200).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["team opened shop"]);
    })
    .await;
}

#[tokio::test]
async fn waiting_delivery_is_not_duplicated_by_new_url() {
    on_both_databases(async |store| {
        let config = |path: &str| json!({ "url": format!("https://example.com/{path}") });
        let mut api = ApiFixture::new(store, 3).await;
        api.alert_team("webhook", config("first")).await;
        assert_eq!(api.reconfigure_team(config("second")).await, NO_NOTIFICATIONS);
    })
    .await;
}

#[tokio::test]
async fn dead_letter_is_replaced_by_resent_alert() {
    on_both_databases(async |store| {
        let config = |path: &str| json!({ "url": format!("https://example.com/{path}") });
        let mut api = ApiFixture::new(store, 3).await;
        api.alert_team("webhook", config("first")).await;
        api.execute("UPDATE deliveries SET state = 'dead', settled_at = created_at").await;
        assert_eq!(api.reconfigure_team(config("second")).await, ["team opened shop"]);

        api.execute("UPDATE deliveries SET state = 'dead', settled_at = created_at").await;
        let mut tx = api.env.begin().await;
        assert_eq!(deliveries::auto_replay(&mut tx).await.unwrap(), 1);
    })
    .await;
}

#[tokio::test]
async fn new_slack_channel_gets_new_thread_but_new_token_sends_nothing() {
    on_both_databases(async |store| {
        let config = |token: &str, channel: &str| {
            json!({ "token": token, "channel": channel, "url": "https://slack.example.com/api" })
        };
        let mut api = ApiFixture::new(store, 3).await;
        api.alert_team("slack", config("xoxb-1", "C1")).await;
        api.env.deliver_all().await;
        api.execute(r#"UPDATE deliveries SET reference = '{"channel": "C1", "ts": "1"}'"#).await;

        assert_eq!(api.reconfigure_team(config("xoxb-2", "C1")).await, NO_NOTIFICATIONS);
        assert_eq!(api.reconfigure_team(config("xoxb-2", "C2")).await, ["team opened shop"]);
        let id = api.env.incident_for("shop").await.id;
        let mut tx = api.env.begin().await;
        let sent = deliveries::list_for_incident(&mut tx, api.env.organisation(), id).await.unwrap();
        assert_eq!(deliveries::find_provider_reference(&mut tx, &sent[1]).await.unwrap(), None);
    })
    .await;
}

#[tokio::test]
async fn only_added_recipient_receives_open_alert() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.alert_team("email", json!({ "to": ["ann@example.com"] })).await;
        api.env.deliver_all().await;
        let config = json!({ "to": ["ann@example.com", "ben@example.com"] });
        assert_eq!(api.reconfigure_team(config).await, ["team opened shop"]);

        let id = api.env.incident_for("shop").await.id;
        let mut tx = api.env.begin().await;
        let sent =
            deliveries::list_for_incident(&mut tx, api.env.organisation(), id).await.unwrap();
        let recipients: Vec<&str> =
            sent.iter().map(|delivery| delivery.recipient.as_str()).collect();
        assert_eq!(recipients, ["ann@example.com", "ben@example.com"]);
    })
    .await;
}
