//! Tests that a failure is only attributed to a region once other regions have passed a check, and
//! that unconfirmed failures are visible.

use crate::replay::ApiFixture;
use hyperverge_control_core::correlation::{RegionState, StateRow};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::{Store, params, states};
use hyperverge_protocol::wire::Outcome;
use hyperverge_test_fixtures::multi_region::down_state_row;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

/// Creates three monitors on different hosts, which are down in the first of three regions. They
/// share a domain, because failures of unrelated targets would get the agent distrusted.
async fn fail_in_first_region(store: Store) -> (ApiFixture, Vec<MonitorId>) {
    let api = ApiFixture::new(store, 3).await;
    let mut ids = Vec::new();
    for name in ["a", "b", "c"] {
        ids.push(create_monitor(&api, name).await);
    }
    api.env.set_failing_regions(&ids, &[0]).await;
    (api, ids)
}

async fn create_monitor(api: &ApiFixture, name: &str) -> MonitorId {
    let policy = json!({ "policy": { "quorum": "any" } });
    api.env.create_monitor(name, &format!("{name}.site.example"), policy).await
}

/// Stores a first failed check in the first region, which leaves the region up.
async fn fail_once(api: &ApiFixture, monitor: MonitorId, reason: &str) {
    let mut tx = api.env.begin().await;
    let now = tx.now().await.unwrap();
    let row = StateRow {
        state: RegionState::Up,
        failures: 1,
        streak_started_at: Some(now),
        observed_at: Some(now),
        ..down_state_row(now, reason)
    };
    let (region, _) = api.env.region_agent(0);
    states::upsert_region_state(&mut tx, api.env.organisation(), monitor, region, &row)
        .await
        .unwrap();
    tx.commit().await.unwrap();
}

async fn regional_differences(api: &ApiFixture) -> Vec<Value> {
    let page = api.get("region-differences").await;
    page["items"].as_array().unwrap().iter().map(|item| item["elsewhere"].clone()).collect()
}

#[tokio::test]
async fn region_differs_only_once_another_region_has_passed() {
    on_both_databases(async |store| {
        let (api, ids) = fail_in_first_region(store).await;
        assert_eq!(regional_differences(&api).await, Vec::<Value>::new());

        api.env.store_checks(&ids, &[1], Outcome::Ok).await;
        assert_eq!(regional_differences(&api).await, ["Some other regions have no recent data."]);
        api.env.store_checks(&ids, &[2], Outcome::Ok).await;
        assert_eq!(regional_differences(&api).await, ["Other regions are up."]);
    })
    .await;
}

#[tokio::test]
async fn failure_shared_by_every_latest_check_blames_no_region() {
    on_both_databases(async |store| {
        let (mut api, ids) = fail_in_first_region(store).await;
        api.env.store_checks(&ids, &[1, 2], Outcome::Fail).await;
        assert_eq!(regional_differences(&api).await, Vec::<Value>::new());

        api.flush_notifications().await;
        let outbox = api.env.outbox().await;
        assert_eq!(outbox.len(), 1, "{outbox:?}");
        for (_, notice) in outbox {
            assert_eq!(notice.group.unwrap().summary, "3 monitors with the same error are down");
            let up_regions = notice.regions.iter().filter(|region| region.state == "up");
            let reasons = Vec::from_iter(up_regions.map(|region| region.reason.as_deref()));
            assert_eq!(reasons, [Some("failing_unconfirmed"); 2]);
        }
    })
    .await;
}

#[tokio::test]
async fn network_is_not_blamed_while_other_regions_are_unchecked() {
    on_both_databases(async |store| {
        let (mut api, _) = fail_in_first_region(store).await;
        api.flush_notifications().await;
        let outbox = api.env.outbox().await;
        let [(_, notice)] = &outbox[..] else { panic!("expected one message: {outbox:?}") };
        assert_eq!(
            notice.group.as_ref().unwrap().summary,
            "3 monitors checked from eu-west are down"
        );
    })
    .await;
}

#[tokio::test]
async fn unverified_failure_joins_an_established_regional_group() {
    on_both_databases(async |store| {
        let (mut api, ids) = fail_in_first_region(store).await;
        api.env.store_checks(&ids, &[1, 2], Outcome::Ok).await;
        api.flush_notifications().await;
        let group_id = api.env.incident_for("a").await.group_id;
        assert!(group_id.is_some());

        let late_monitor = create_monitor(&api, "late").await;
        api.env.set_failing_regions(&[late_monitor], &[0]).await;
        api.flush_notifications().await;
        assert_eq!(api.env.incident_for("late").await.group_id, group_id);
    })
    .await;
}

#[tokio::test]
async fn unconfirmed_failure_is_reported_without_changing_the_verdict() {
    on_both_databases(async |store| {
        let api = ApiFixture::new(store, 2).await;
        let mut ids = Vec::new();
        for name in ["healthy", "blocked", "failing"] {
            ids.push(api.env.create_monitor(name, "shop.example", json!({})).await);
        }
        api.env.set_failing_regions(&ids, &[]).await;
        fail_once(&api, ids[1], "policy_address").await;
        fail_once(&api, ids[2], "status").await;

        let monitor_path = format!("monitors/{}", ids[2]);
        assert_eq!(
            api.get(&monitor_path).await["state"],
            json!({ "verdict": "up", "scope": null, "failing_unconfirmed": true })
        );
        let regions = api.get(&format!("{monitor_path}/regions")).await;
        let items = regions["items"].as_array().unwrap();
        let count = |field: &str| items.iter().filter(|item| item[field] == true).count();
        assert_eq!((count("failing_unconfirmed"), count("awaiting_check")), (1, 1), "{regions}");
        for path in ["board", "board/page"] {
            let counts = &api.get(path).await["counts"];
            assert_eq!([&counts["up"], &counts["failing_unconfirmed"]], [3, 1], "{path}");
        }
        assert_eq!(api.get("board/page").await["items"][0]["name"], "failing");

        // A failure that has gone stale is missing data.
        let mut tx = api.env.begin().await;
        tx.execute("UPDATE region_states SET observed_at = 1", params![]).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(api.get("board/page").await["counts"]["failing_unconfirmed"], 0);
    })
    .await;
}

#[tokio::test]
async fn unconfirmed_failures_span_dashboard_pages_in_order() {
    on_both_databases(async |store| {
        let api = ApiFixture::new(store, 2).await;
        let mut ids = Vec::new();
        for name in ["a", "b", "c", "d", "e", "f", "g"] {
            ids.push(api.env.create_monitor(name, "shop.example", json!({})).await);
        }
        api.env.set_failing_regions(&ids, &[]).await;
        for index in [1, 2, 4, 6] {
            fail_once(&api, ids[index], "status").await;
        }

        let mut names = String::new();
        let mut path = Some("board/page?limit=1".to_owned());
        while let Some(page_path) = path {
            let page = api.get(&page_path).await;
            names.push_str(page["items"][0]["name"].as_str().unwrap());
            path = page["next_cursor"]
                .as_str()
                .map(|cursor| format!("board/page?limit=1&cursor={cursor}"));
        }
        assert_eq!(names, "bcegadf");
    })
    .await;
}
