//! Tests for grouping incidents by the common causes found in their latest results.

use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{Micros, TimeDelta};
use hyperverge_control_store::params;
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_protocol::wire;
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use prost::Message;
use serde_json::json;

/// Stores results in which each region most recently reached `address` and was served the
/// certificate `leaf`.
async fn reached(scene: &Scene, monitor: MonitorId, address: &str, leaf: Option<u8>) {
    let mut tx = scene.begin().await;
    let now = tx.now().await.unwrap();
    let details = leaf.map(|leaf| {
        let tls =
            wire::TlsDetails { fingerprint: vec![leaf; 32].into(), ..wire::TlsDetails::default() };
        wire::Details { tls: Some(tls), ..wire::Details::default() }.encode_to_vec()
    });

    for index in 0..2 {
        let (region_id, agent) = scene.seat(index);
        let origin = Origin {
            organisation_id: scene.organisation(),
            region_id,
            agent_id: agent.to_owned(),
            undated: false,
            received_at: now,
            complete_through: None,
        };

        // The older result has a different address, which grouping must ignore.
        let result = |ago: i64, address: &str| NewResult {
            monitor_id: monitor,
            revision: 1,
            slot: now.as_millis() / 60_000 - ago,
            due: (now - TimeDelta::from_mins(ago)).to_micros(),
            started: (now - TimeDelta::from_mins(ago)).to_micros(),
            ended: (now - TimeDelta::from_mins(ago)).to_micros() + Micros::MICROSECOND,
            outcome: 1,
            address: Some(address.to_owned()),
            details: details.clone(),
            ..NewResult::default()
        };
        let rows = [result(2, "203.0.113.99"), result(1, address)];
        assert_eq!(results::insert(&mut tx, &origin, &rows).await.unwrap(), 2);
    }
    tx.commit().await.unwrap();
}

async fn monitors<const N: usize>(scene: &Scene, sites: [&str; N]) -> [MonitorId; N] {
    let mut all = [MonitorId::nil(); N];
    for (id, site) in all.iter_mut().zip(sites) {
        *id = scene.monitor(site, &format!("www.{site}.example"), json!({})).await;
    }
    all
}

async fn titles(scene: &Scene) -> Vec<String> {
    let notified = scene.outbox().await.into_iter();
    let title = |notice: hyperverge_control_core::notification::Notice| match notice.group {
        Some(group) => group.title,
        None => notice.subject.name,
    };
    let mut titles: Vec<String> = notified.map(|(_, notice)| title(notice)).collect();
    titles.sort_unstable();
    titles
}

#[tokio::test]
async fn one_address_or_one_network_behind_several_names_is_one_cause() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 2).await;
        let [a, b, c, d, e] = monitors(&scene, ["a", "b", "c", "d", "e"]).await;
        for (monitor, address) in [
            (a, "192.0.2.7"),
            (b, "192.0.2.7"),
            (c, "2001:db8:1:2::3"),
            (d, "2001:db8:1:9::4"),
            (e, "198.51.100.1"),
        ] {
            reached(&scene, monitor, address, None).await;
        }

        scene.see(&[a, b, c, d, e], &[0, 1]).await;
        scene.round().await;
        let expected = [
            "2 monitors at the address 192.0.2.7",
            "2 monitors in the network 2001:db8:1::/48",
            "e",
        ];
        assert_eq!(titles(&scene).await, expected);
    })
    .await;
}

#[tokio::test]
async fn what_a_single_region_sees_fail_together_is_seen_from_there() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let all = monitors(&scene, ["a", "b", "c", "d"]).await;
        scene.see(&all, &[0]).await;
        scene.round().await;
        assert_eq!(titles(&scene).await, ["4 monitors seen from eu-west"]);
    })
    .await;
}

#[tokio::test]
async fn a_network_of_which_most_is_seen_well_is_no_cause() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 2).await;
        let all = monitors(&scene, ["a", "b", "c", "d", "e"]).await;
        for (number, monitor) in all.iter().enumerate() {
            reached(&scene, *monitor, &format!("192.0.2.{number}"), None).await;
        }

        let mut tx = scene.begin().await;
        scene.saw(&mut tx, &all[2..], &[]).await;
        scene.saw(&mut tx, &all[..2], &[0, 1]).await;
        // Backdate the incidents, so that every region has checked the healthy monitors since the
        // failures started.
        let sql = "UPDATE incidents SET started_at = started_at - 120000";
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();

        scene.round().await;
        assert_eq!(titles(&scene).await, ["a", "b"]);
    })
    .await;
}

#[tokio::test]
async fn one_certificate_is_a_cause_where_the_failure_is_about_it() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 2).await;
        let [a, b, c, d] = monitors(&scene, ["a", "b", "c", "d"]).await;
        for (number, monitor) in [a, b, c, d].into_iter().enumerate() {
            reached(&scene, monitor, &format!("192.0.{number}.7"), Some(0xab)).await;
        }

        let mut tx = scene.begin().await;
        scene.saw_fail(&mut tx, &[a, b], &[0, 1], "tls_expired").await;
        scene.saw_fail(&mut tx, &[c, d], &[0, 1], "connect_refused").await;
        tx.commit().await.unwrap();

        scene.round().await;
        let expected = ["2 monitors that serve the certificate abababababababab…", "c", "d"];
        assert_eq!(titles(&scene).await, expected);
        let notified = scene.outbox().await;
        let group = notified.iter().find_map(|(_, notice)| notice.group.clone()).unwrap();
        assert_eq!(group.cause, format!("certificate {}", "ab".repeat(32)));
    })
    .await;
}

/// Stores a failed check that has failure details but saw no certificate.
async fn store_failure(scene: &Scene, monitor_id: Uuid, message: &str, trace_seed: u64) {
    let mut tx = scene.begin().await;
    let now = tx.now().await.unwrap();
    let (region_id, agent) = scene.seat(0);
    let origin = Origin {
        organisation_id: scene.organisation(),
        region_id,
        agent_id: agent.to_owned(),
        undated: false,
        received_at: now,
        complete_through: None,
    };
    let details = wire::Details { failure_json: "{}".into(), trace_seed, ..Default::default() };
    let result = NewResult {
        monitor_id,
        revision: 1,
        slot: now / 60_000,
        due: now * 1_000,
        started: now * 1_000,
        ended: now * 1_000 + 1,
        outcome: wire::Outcome::Fail as i64,
        reason: Some("tls_expired".to_owned()),
        message: Some(message.to_owned()),
        details: Some(details.encode_to_vec()),
        ..NewResult::default()
    };
    results::insert(&mut tx, &origin, &[result]).await.unwrap();
    tx.commit().await.unwrap();
}

#[tokio::test]
async fn differently_worded_failures_are_grouped_by_certificate() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 2).await;
        let [a, b] = monitors(&scene, ["a", "b"]).await;
        reached(&scene, a, "192.0.2.7", Some(0xab)).await;
        reached(&scene, b, "198.51.100.7", Some(0xab)).await;
        store_failure(&scene, a, "the certificate has expired", 0).await;
        store_failure(&scene, b, "Expired TLS certificate", 7).await;

        let mut tx = scene.begin().await;
        scene.saw_fail(&mut tx, &[a, b], &[0, 1], "tls_expired").await;
        tx.commit().await.unwrap();
        scene.round().await;

        let expected = ["2 monitors that serve the certificate abababababababab…"];
        assert_eq!(titles(&scene).await, expected);
    })
    .await;
}
