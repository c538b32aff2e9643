//! Tests for grouping incidents by the common causes found in their latest results.

use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{Micros, TimeDelta};
use hyperverge_control_store::params;
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_protocol::wire;
use hyperverge_test_fixtures::multi_region::MultiRegionFixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use prost::Message;
use serde_json::json;

/// Stores results in which each region most recently reached `address` and was served the
/// certificate `leaf`.
pub(crate) async fn store_results(
    env: &MultiRegionFixture,
    monitor: MonitorId,
    address: &str,
    leaf: Option<u8>,
) {
    let mut tx = env.begin().await;
    let now = tx.now().await.unwrap();
    let details = leaf.map(|leaf| {
        let tls =
            wire::TlsDetails { fingerprint: vec![leaf; 32].into(), ..wire::TlsDetails::default() };
        wire::Details { tls: Some(tls), ..wire::Details::default() }.encode_to_vec()
    });

    for index in 0..2 {
        let (region_id, agent) = env.region_agent(index);
        let origin = Origin {
            organisation_id: env.organisation(),
            region_id,
            agent_id: agent.to_owned(),
            undated: false,
            received_at: now,
            complete_through: None,
        };

        // The older result has a different address, which grouping must ignore.
        let result = |minutes_ago: i64, address: &str| NewResult {
            monitor_id: monitor,
            revision: 1,
            slot: now.as_millis() / 60_000 - minutes_ago,
            due: (now - TimeDelta::from_mins(minutes_ago)).to_micros(),
            started: (now - TimeDelta::from_mins(minutes_ago)).to_micros(),
            ended: (now - TimeDelta::from_mins(minutes_ago)).to_micros() + Micros::MICROSECOND,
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

/// Adds an outage in three regions that shares neither its host nor its error with any other.
pub(crate) async fn add_unrelated_outage(env: &MultiRegionFixture, name: &str) {
    let ids = add_monitors(env, [name]).await;
    let mut tx = env.begin().await;
    env.set_failing_regions_with_reason(&mut tx, &ids, &[0, 1, 2], &format!("{name}_error")).await;
    tx.commit().await.unwrap();
}

async fn add_monitors<const N: usize>(
    env: &MultiRegionFixture,
    sites: [&str; N],
) -> [MonitorId; N] {
    let mut ids = [MonitorId::nil(); N];
    for (id, site) in ids.iter_mut().zip(sites) {
        *id = env.create_monitor(site, &format!("www.{site}.example"), json!({})).await;
    }
    ids
}

async fn notification_titles(env: &MultiRegionFixture) -> Vec<String> {
    let outbox = env.outbox().await.into_iter();
    let title = |notice: hyperverge_control_core::notification::Notice| match notice.group {
        Some(group) => group.title,
        None => notice.subject.name,
    };
    let mut titles: Vec<String> = outbox.map(|(_, notice)| title(notice)).collect();
    titles.sort_unstable();
    titles
}

#[tokio::test]
async fn monitors_are_grouped_by_shared_address_or_network() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 2).await;
        let [a, b, c, d, e] = add_monitors(&env, ["a", "b", "c", "d", "e"]).await;
        for (monitor, address) in [
            (a, "192.0.2.7:443"),
            (b, "192.0.2.7:443"),
            (c, "[2001:db8:1:2::3]:443"),
            (d, "[2001:db8:1:9::4]:443"),
            (e, "198.51.100.1:443"),
        ] {
            store_results(&env, monitor, address, None).await;
        }

        let mut tx = env.begin().await;
        env.set_failing_regions_in_tx(&mut tx, &[a, b, c, d], &[0, 1]).await;
        // A third alert with the same error would merge all three.
        env.set_failing_regions_with_reason(&mut tx, &[e], &[0, 1], "tls_expired").await;
        tx.commit().await.unwrap();
        env.run_correlator().await;
        let expected = [
            "2 monitors at IP address 192.0.2.7:443",
            "2 monitors in the network 2001:db8:1::/48",
            "e",
        ];
        assert_eq!(notification_titles(&env).await, expected);
    })
    .await;
}

#[tokio::test]
async fn shared_proxy_is_not_a_common_cause() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 2).await;
        let ids = add_monitors(&env, ["a", "b"]).await;
        for monitor in ids {
            store_results(&env, monitor, "10.0.0.1:3128", None).await;
        }
        env.set_failing_regions(&ids, &[0, 1]).await;
        env.run_correlator().await;
        assert_eq!(notification_titles(&env).await, ["a", "b"]);
    })
    .await;
}

#[tokio::test]
async fn single_region_failures_are_grouped_by_region() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 1).await;
        let ids = add_monitors(&env, ["a", "b", "c", "d"]).await;
        env.set_failing_regions(&ids, &[0]).await;
        env.run_correlator().await;
        assert_eq!(notification_titles(&env).await, ["4 monitors checked from eu-west"]);
    })
    .await;
}

#[tokio::test]
async fn failures_are_not_grouped_by_mostly_healthy_network() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 2).await;
        let ids = add_monitors(&env, ["a", "b", "c", "d", "e"]).await;
        for (number, monitor) in ids.iter().enumerate() {
            store_results(&env, *monitor, &format!("192.0.2.{number}"), None).await;
        }

        let mut tx = env.begin().await;
        env.set_failing_regions_in_tx(&mut tx, &ids[2..], &[]).await;
        env.set_failing_regions_in_tx(&mut tx, &ids[..2], &[0, 1]).await;
        // Backdate the incidents, so that every region has checked the healthy monitors since the
        // failures started.
        let sql = "UPDATE incidents SET started_at = started_at - 120000";
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();

        env.run_correlator().await;
        assert_eq!(notification_titles(&env).await, ["a", "b"]);
    })
    .await;
}

#[tokio::test]
async fn only_certificate_failures_are_grouped_by_certificate() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 2).await;
        let [a, b, c, d] = add_monitors(&env, ["a", "b", "c", "d"]).await;
        for (number, monitor) in [a, b, c, d].into_iter().enumerate() {
            store_results(&env, monitor, &format!("192.0.{number}.7"), Some(0xab)).await;
        }

        let mut tx = env.begin().await;
        env.set_failing_regions_with_reason(&mut tx, &[a, b], &[0, 1], "tls_expired").await;
        env.set_failing_regions_with_reason(&mut tx, &[c, d], &[0, 1], "connect_refused").await;
        tx.commit().await.unwrap();

        env.run_correlator().await;
        let expected = ["2 monitors that share a certificate", "c", "d"];
        assert_eq!(notification_titles(&env).await, expected);
        let outbox = env.outbox().await;
        let group = outbox.iter().find_map(|(_, notice)| notice.group.clone()).unwrap();
        assert_eq!(group.cause, format!("certificate {}", "ab".repeat(32)));
    })
    .await;
}

/// Stores a failed check that has failure details but saw no certificate.
async fn store_failure(
    env: &MultiRegionFixture,
    monitor_id: MonitorId,
    message: &str,
    trace_seed: u64,
) {
    let mut tx = env.begin().await;
    let now = tx.now().await.unwrap();
    let (region_id, agent) = env.region_agent(0);
    let origin = Origin {
        organisation_id: env.organisation(),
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
        slot: now.as_millis() / 60_000,
        due: now.to_micros(),
        started: now.to_micros(),
        ended: now.to_micros() + Micros::MICROSECOND,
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
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 2).await;
        let [a, b] = add_monitors(&env, ["a", "b"]).await;
        store_results(&env, a, "192.0.2.7", Some(0xab)).await;
        store_results(&env, b, "198.51.100.7", Some(0xab)).await;
        store_failure(&env, a, "the certificate has expired", 0).await;
        store_failure(&env, b, "Expired TLS certificate", 7).await;

        let mut tx = env.begin().await;
        env.set_failing_regions_with_reason(&mut tx, &[a, b], &[0, 1], "tls_expired").await;
        tx.commit().await.unwrap();
        env.run_correlator().await;

        let expected = ["2 monitors that share a certificate"];
        assert_eq!(notification_titles(&env).await, expected);
    })
    .await;
}

#[tokio::test]
async fn third_alert_with_same_error_collects_outages_for_a_fixed_time() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 2).await;
        env.create_channel("payments", false).await;
        let [a, b, c, d, e] = add_monitors(&env, ["a", "b", "c", "d", "e"]).await;
        let pay = env.create_monitor("pay", "pay.example", json!({ "notify": ["payments"] })).await;

        for (monitor, delay_secs, expected) in [
            (a, 0, "hook opened a"),
            (b, 0, "hook opened b"),
            (c, 0, "hook opened c"),
            (d, 61, "hook widened c"),
            (pay, 0, "payments opened pay"),
            (e, 61, "hook opened e"),
        ] {
            let sent_before = env.outbox().await.len();
            let delay = TimeDelta::from_secs(delay_secs);
            env.deliver_and_advance(delay).await;
            let mut tx = env.begin().await;
            let sql = "UPDATE incident_groups SET newest_started_at = newest_started_at - $1";
            tx.execute(sql, params![delay]).await.unwrap();
            tx.commit().await.unwrap();

            env.set_failing_regions(&[monitor], &[0, 1]).await;
            env.run_correlator().await;
            assert_eq!(env.notifications_since(sent_before).await, [expected]);
        }

        let group_id = env.incident_for("c").await.group_id;
        assert!(group_id.is_some() && env.incident_for("d").await.group_id == group_id);
        assert_eq!(env.incident_for("pay").await.group_id, None, "it has other recipients");
    })
    .await;
}
