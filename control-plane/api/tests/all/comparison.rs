//! Tests for the region comparison and region differences endpoints.

use hyperverge_control_core::time::Micros;
use hyperverge_control_core::time_text::format_utc;
use hyperverge_protocol::wire;
use hyperverge_test_fixtures::editor::timestamp_json;
use hyperverge_test_fixtures::latency_fixture::{CHECK_INTERVAL, LatencyFixture};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn regional_slowdown_reports_slow_request_phase_and_time_range() {
    on_both_databases(async |store| {
        let mut fixture = LatencyFixture::new(store).await;
        assert_eq!(fixture.get("region-differences").await["items"], json!([]));
        let start = fixture.next_check_at;
        fixture.run_slow_checks(5, &[0, 1], &[0]).await;
        let expected = format!(
            "eu-west: TLS handshake time is 2.6 s (normally 80 ms) since {}, affecting 2 monitors. Other regions are normal.",
            format_utc(start)
        );
        assert_eq!(fixture.get("region-differences").await["items"][0]["summary"], expected);
        for filter in ["region=region-1", "label=team:docs", "monitor=wiki"] {
            assert_eq!(fixture.get(&format!("region-differences?{filter}")).await["items"], json!([]));
        }

        fixture.run_slow_checks(3, &[], &[]).await;
        assert_eq!(fixture.get("region-differences").await["items"], json!([]));
        let region_stats = &fixture.get("region-comparison?monitor=cart").await["items"][0]["regions"][0];
        assert_eq!(region_stats["slowdowns"][0]["ended_at"], timestamp_json(start + 5 * CHECK_INTERVAL));
        assert_eq!((&region_stats["checks"], &region_stats["change"]), (&json!(28), &json!(26.2)));
        assert_eq!(region_stats["band"]["usual"], 100.0);
    })
    .await;
}

#[tokio::test]
async fn pagination_is_stable_while_monitors_change() {
    on_both_databases(async |store| {
        let mut fixture = LatencyFixture::new(store).await;
        fixture.run_slow_checks(5, &[2], &[1]).await;
        let first_page = fixture.get("region-comparison?limit=1").await;
        assert_eq!(first_page["items"][0]["monitor"], "wiki");
        fixture.run_slow_checks(5, &[1], &[1]).await;
        let cursor = first_page["next_cursor"].as_str().unwrap();
        let second_page = fixture.get(&format!("region-comparison?cursor={cursor}")).await;
        let names: Vec<_> =
            second_page["items"].as_array().unwrap().iter().map(|item| &item["monitor"]).collect();
        assert_eq!(names, ["cart", "login"]);
    })
    .await;
}

#[tokio::test]
async fn outdated_certificate_is_reported_as_region_difference() {
    on_both_databases(async |store| {
        let mut fixture = LatencyFixture::new(store).await;
        let start = fixture.next_check_at;
        let expiry = [4_000_000_000, 4_005_000_000, 4_005_000_000];
        fixture
            .run_checks(2, |_, region, row| row.certificate_expires_s = Some(expiry[region]))
            .await;
        let differences = &fixture.get("region-differences").await["items"];
        let actual = json!([
            differences[0]["region"],
            differences[0]["kind"],
            differences[0]["since"],
            differences[1]
        ]);
        assert_eq!(actual, json!(["eu-west", "certificate", timestamp_json(start), null]));
    })
    .await;
}

#[tokio::test]
async fn global_outage_is_not_listed_as_regional_difference() {
    on_both_databases(async |store| {
        let mut fixture = LatencyFixture::new(store).await;
        let hosts = [66, 1, 1];
        fixture.regions.set_failing_regions(&fixture.monitors[..1], &[0]).await;
        fixture.next_check_at = fixture.regions.begin().await.now().await.unwrap();
        fixture
            .run_checks(1, |monitor, region, row| {
                row.address = Some(format!("192.0.2.{}:443", hosts[region]));
                if (monitor, region) == (0, 0) {
                    row.outcome = (wire::Outcome::Fail as i32).into();
                }
            })
            .await;
        assert_eq!(
            fixture.get("region-differences").await["items"][0]["monitors"][0]["what"],
            "connection refused at 192.0.2.66:443; another region connects successfully to 192.0.2.1:443"
        );
        fixture.regions.set_failing_regions(&fixture.monitors[..1], &[0, 1, 2]).await;
        assert_eq!(fixture.get("region-differences").await["items"], json!([]));
    })
    .await;
}

#[tokio::test]
async fn response_time_excludes_agent_overhead() {
    on_both_databases(async |store| {
        let mut fixture = LatencyFixture::new(store).await;
        fixture.run_checks(30, |_, _, row| row.ended += Micros::from_micros(2_000_000)).await;
        let region_stats = &fixture.get("region-comparison").await["items"][0]["regions"][0];
        assert!((98.0..102.0).contains(&region_stats["p99"].as_f64().unwrap()), "{region_stats}");
        assert_eq!(region_stats["slowdowns"], json!([]));
    })
    .await;
}

#[tokio::test]
async fn dashboard_lists_latest_checks_from_all_regions() {
    on_both_databases(async |store| {
        let mut fixture = LatencyFixture::new(store).await;
        fixture.run_slow_checks(1, &[0], &[0]).await;
        let path = format!("board/checks?monitor={}", fixture.monitors[0]);
        let response = fixture.get(&path).await;
        let checks = response["items"][0]["checks"].as_array().unwrap();
        assert_eq!(checks.len(), 30);
        let slow_checks: Vec<_> =
            checks[..3].iter().filter(|check| check["duration"] == 2_620.0).collect();
        assert_eq!((slow_checks.len(), &slow_checks[0]["region"]), (1, &json!("eu-west")));

        let (_, other_token) = fixture.app.create_organisation().await;
        let other_response = fixture.app.get(&format!("/api/v1/{path}"), &other_token).await;
        assert_eq!(other_response.assert_status(200).json(), json!({ "items": [] }));
    })
    .await;
}

#[tokio::test]
async fn outlier_is_listed_without_alerting_until_it_is_repaired() {
    // The connect, TLS, processing and transfer times of a slow backend, a distant server, and a
    // large download through a CDN with a distant origin.
    const PHASES: [[i64; 4]; 3] =
        [[10, 10, 2_030, 0], [300, 600, 320, 1_500], [10, 10, 930, 1_500]];
    on_both_databases(async |store| {
        let mut fixture = LatencyFixture::without_checks(store).await;
        let start = fixture.next_check_at;
        let notifications = fixture
            .run_checks(20, |monitor, region, row| {
                if region == 0 {
                    [row.connect, row.tls, row.processing, row.transfer] =
                        PHASES[monitor].map(|millis| Some(Micros::from_millis(millis)));
                }
            })
            .await;
        assert!(notifications.is_empty(), "{notifications:?}");

        let items = &fixture.get("region-differences").await["items"];
        let fields =
            ["region", "kind", "cause", "since", "monitor_count"].map(|name| &items[0][name]);
        assert_eq!(json!(fields), json!(["eu-west", "outlier", "wait", timestamp_json(start), 1]));
        assert!(items[1].is_null(), "{items}");

        fixture.run_slow_checks(1, &[], &[]).await;
        assert_eq!(fixture.get("region-differences").await["items"], json!([]));
    })
    .await;
}
