//! Tests for the region comparison and region differences endpoints.

use hyperverge_control_core::time::Micros;
use hyperverge_control_core::time_text::format_utc;
use hyperverge_test_fixtures::checked::{Checked, STEP_MS};
use hyperverge_test_fixtures::editor::time;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

#[tokio::test]
async fn slow_region_has_phase_start_and_end() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        assert_eq!(checked.get("region-differences").await["items"], json!([]));
        let start = checked.next_at;
        checked.slow(5, &[0, 1], &[0]).await;
        let expected = format!(
            "eu-west: TLS takes 2.6 s instead of 80 ms since {}, for 2 monitors. Other regions are as usual.",
            format_utc(start)
        );
        assert_eq!(checked.get("region-differences").await["items"][0]["summary"], expected);
        for filter in ["region=region-1", "label=team:docs", "monitor=wiki"] {
            assert_eq!(checked.get(&format!("region-differences?{filter}")).await["items"], json!([]));
        }

        checked.slow(3, &[], &[]).await;
        assert_eq!(checked.get("region-differences").await["items"], json!([]));
        let cell = &checked.get("region-comparison?monitor=cart").await["items"][0]["regions"][0];
        assert_eq!(cell["slowdowns"][0]["ended_at"], time(start + 5 * STEP_MS));
        assert_eq!((&cell["checks"], &cell["change"]), (&json!(28), &json!(26.2)));
        assert_eq!(cell["band"]["usual"], 100.0);
    })
    .await;
}

#[tokio::test]
async fn pages_keep_their_order_while_monitors_change() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        checked.slow(5, &[2], &[1]).await;
        let first = checked.get("region-comparison?limit=1").await;
        assert_eq!(first["items"][0]["monitor"], "wiki");
        checked.slow(5, &[1], &[1]).await;
        let cursor = first["next_cursor"].as_str().unwrap();
        let rest = checked.get(&format!("region-comparison?cursor={cursor}")).await;
        let names: Vec<_> =
            rest["items"].as_array().unwrap().iter().map(|it| &it["monitor"]).collect();
        assert_eq!(names, ["cart", "login"]);
    })
    .await;
}

#[tokio::test]
async fn region_that_misses_a_renewal_differs_since_then() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        let start = checked.next_at;
        let expiry = [4_000_000_000, 4_005_000_000, 4_005_000_000];
        checked.check(2, |_, region, row| row.certificate_expires_s = Some(expiry[region])).await;
        let found = &checked.get("region-differences").await["items"];
        let seen = json!([found[0]["region"], found[0]["kind"], found[0]["since"], found[1]]);
        assert_eq!(seen, json!(["eu-west", "certificate", time(start), null]));
    })
    .await;
}

#[tokio::test]
async fn failure_differs_until_all_regions_have_it() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        let hosts = [66, 1, 1];
        checked
            .check(1, |_, region, row| row.address = Some(format!("192.0.2.{}:443", hosts[region])))
            .await;
        checked.scene.see(&checked.monitors[..1], &[0]).await;
        assert_eq!(
            checked.get("region-differences").await["items"][0]["monitors"][0]["what"],
            "connection refused at 192.0.2.66:443; another region reaches 192.0.2.1:443"
        );
        checked.scene.see(&checked.monitors[..1], &[0, 1, 2]).await;
        assert_eq!(checked.get("region-differences").await["items"], json!([]));
    })
    .await;
}

#[tokio::test]
async fn time_outside_the_phases_is_no_latency() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        checked.check(30, |_, _, row| row.ended += Micros::from_micros(2_000_000)).await;
        let cell = &checked.get("region-comparison").await["items"][0]["regions"][0];
        assert!((98.0..102.0).contains(&cell["p99"].as_f64().unwrap()), "{cell}");
        assert_eq!(cell["slowdowns"], json!([]));
    })
    .await;
}

#[tokio::test]
async fn board_lists_the_newest_checks_of_all_regions() {
    on_both(async |store| {
        let mut checked = Checked::new(store).await;
        checked.slow(1, &[0], &[0]).await;
        let path = format!("board/checks?monitor={}", checked.monitors[0]);
        let answer = checked.get(&path).await;
        let checks = answer["items"][0]["checks"].as_array().unwrap();
        assert_eq!(checks.len(), 30);
        let slow: Vec<_> = checks[..3].iter().filter(|it| it["duration"] == 2_620.0).collect();
        assert_eq!((slow.len(), &slow[0]["region"]), (1, &json!("eu-west")));

        let (_, other) = checked.app.organisation().await;
        let foreign = checked.app.get(&format!("/api/v1/{path}"), &other).await;
        assert_eq!(foreign.expect(200).json(), json!({ "items": [] }));
    })
    .await;
}
