//! Tests for notifications about unusual latency.

use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::regions;
use hyperverge_test_fixtures::checked::Checked;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

const NOTHING: [&str; 0] = [];

async fn ask(checked: &Checked, name: &str, labels: Value) {
    let matches = json!({ "subject": ["latency"], "labels": labels });
    checked.scene.route(name, serde_json::from_value(matches).unwrap()).await;
}

async fn newest_summary(checked: &Checked) -> String {
    checked.scene.outbox().await.pop().unwrap().1.summary
}

#[tokio::test]
async fn slow_region_notifies_each_asking_team_once() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        assert_eq!(checked.slow(5, &[0], &[0]).await, NOTHING);
        assert_eq!(checked.scene.incidents().await, []);

        ask(&checked, "all", json!({})).await;
        ask(&checked, "docs", json!({ "team": "docs" })).await;
        let test = json!({ "subject": "latency", "monitor": "wiki" });
        let tested = checked.app.post("/api/v1/routes/test", &checked.token, test).await.json();
        assert_eq!(tested["channels"], json!(["all", "docs"]));

        assert_eq!(checked.slow(1, &[0], &[0]).await, ["all opened eu-west"]);
        assert_eq!(checked.slow(5, &[0, 1, 2], &[0]).await, ["docs opened eu-west"]);
        assert!(!newest_summary(&checked).await.contains("cart"));
        assert_eq!(checked.slow(3, &[1], &[0]).await, ["docs resolved eu-west"]);
        assert_eq!(checked.slow(3, &[], &[]).await, ["all resolved eu-west"]);
        assert_eq!(newest_summary(&checked).await, "the unusual latency in eu-west is over");
    })
    .await;
}

#[tokio::test]
async fn slow_target_is_one_incident_although_regions_follow_each_other() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        ask(&checked, "all", json!({})).await;
        checked.slow(1, &[0], &[0]).await;
        assert_eq!(checked.slow(4, &[0], &[0, 1, 2]).await, NOTHING);
        assert_eq!(checked.slow(1, &[0], &[0, 1, 2]).await, ["all opened all regions"]);
        checked.slow(1, &[0], &[2]).await;
        assert_eq!(checked.slow(2, &[], &[]).await, ["all resolved all regions"]);
        assert_eq!(checked.scene.incidents().await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn silenced_monitor_opens_nothing() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        ask(&checked, "all", json!({})).await;
        let ends_at = hyperverge_test_fixtures::editor::time(checked.next_at + TimeDelta::from_hours(2));
        let silence = json!({ "matchers": { "monitors": ["cart"] }, "comment": "deploy", "ends_at": ends_at });
        checked.app.post("/api/v1/silences", &checked.token, silence).await.expect(201);
        assert_eq!(checked.slow(5, &[0], &[0]).await, NOTHING);
        assert_eq!(checked.slow(5, &[0, 1], &[0]).await, ["all opened eu-west"]);
    })
    .await;
}

#[tokio::test]
async fn end_of_learning_is_no_recovery() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        ask(&checked, "all", json!({})).await;
        checked.slow(5, &[0], &[0]).await;
        let mut settings = Settings::default();
        settings.latency.learn = false;
        checked.scene.fixture.shared.set_settings(settings);
        assert_eq!(checked.slow(1, &[0], &[0]).await, ["all resolved eu-west"]);
        assert!(newest_summary(&checked).await.contains("cannot be followed"));
    })
    .await;
}

#[tokio::test]
async fn open_incident_follows_a_rename_and_the_other_regions() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        ask(&checked, "all", json!({})).await;
        checked.slow(5, &[0], &[0]).await;

        let (mut tx, organisation) = (checked.scene.begin().await, checked.scene.organisation());
        let region = regions::find_by_name(&mut tx, organisation, "eu-west").await.unwrap().unwrap();
        regions::rename(&mut tx, organisation, &region, "dublin", checked.next_at).await.unwrap();
        tx.commit().await.unwrap();

        checked.slow(5, &[0], &[0, 1]).await;
        let summary = checked.scene.incident("dublin").await.summary;
        assert!(summary.starts_with("dublin:") && summary.contains("Another region"), "{summary}");
        let end = checked.next_at;
        checked.slow(3, &[], &[]).await;
        assert_eq!(checked.scene.incident("dublin").await.recovered_at, Some(end));
    })
    .await;
}
