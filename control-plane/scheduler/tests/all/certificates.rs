//! Tests for automatic certificate expiry warnings.

use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp, TimestampMicros};
use hyperverge_control_scheduler::certificates;
use hyperverge_control_store::incidents::counts;
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_control_store::{certificates as watched, states};
use hyperverge_protocol::wire::{Details, Outcome, TlsDetails};
use hyperverge_test_fixtures::multi_region::MultiRegionFixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use prost::Message;
use serde_json::json;

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;
const NO_NOTIFICATIONS: [&str; 0] = [];

/// Stores three checks of a certificate that expires in `remaining_s` seconds, and returns the
/// resulting notifications.
async fn observe_certificate(
    env: &mut MultiRegionFixture,
    monitors: &[MonitorId],
    remaining_s: i64,
    lifetime_s: i64,
) -> Vec<String> {
    observe_chain(env, monitors, [remaining_s; 2], lifetime_s).await
}

/// Like [`observe_certificate`], with the remaining times of both the leaf and its chain.
async fn observe_chain(
    env: &mut MultiRegionFixture,
    monitors: &[MonitorId],
    [remaining_s, chain_remaining_s]: [i64; 2],
    lifetime_s: i64,
) -> Vec<String> {
    let sent_before = env.outbox().await.len();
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

    let details = |monitor_id: MonitorId| {
        // Monitors whose intermediate expires first have different leaves.
        let leaf = if chain_remaining_s < remaining_s { monitor_id } else { MonitorId::nil() };
        let tls = TlsDetails {
            fingerprint: leaf.as_uuid().as_bytes().repeat(2).into(),
            lifetime_s,
            leaf_expires_s: now.as_secs() + remaining_s,
            chain_expires_s: now.as_secs() + chain_remaining_s,
            ..TlsDetails::default()
        };
        Details { tls: Some(tls), ..Details::default() }.encode_to_vec()
    };
    let result = |monitor_id, slot: i64| NewResult {
        monitor_id,
        revision: 1,
        slot,
        due: TimestampMicros::from_micros(slot),
        started: TimestampMicros::from_micros(slot),
        ended: TimestampMicros::from_micros(slot),
        outcome: Outcome::Ok as i64,
        certificate_expires_s: Some(now.as_secs() + remaining_s),
        details: Some(details(monitor_id)),
        ..NewResult::default()
    };

    let rows: Vec<_> = monitors
        .iter()
        .flat_map(|id| (0..3).map(|n| result(*id, now.as_millis() * 1_000 + n)))
        .collect();
    results::insert(&mut tx, &origin, &rows).await.unwrap();
    watched::track_expiring(&mut tx, env.organisation(), &rows, now).await.unwrap();
    tx.commit().await.unwrap();

    for _ in 0..2 {
        certificates::run_once(&env.base.shared, &mut Default::default()).await.unwrap();
        env.make_notifications_due().await;
        env.run_correlator().await;
    }
    let notifications = env.notifications_since(sent_before).await;
    env.deliver_and_advance(TimeDelta::from_mins(10)).await;
    notifications
}

#[tokio::test]
async fn shared_expiring_certificate_warns_twice_and_resolves_on_renewal() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 1).await;
        let custom_threshold = json!({ "warn": { "certificate_days": 3 } });
        let ids = [
            env.create_monitor("shop", "shop.example", json!({})).await,
            env.create_monitor("blog", "blog.example", json!({})).await,
            env.create_monitor("own", "own.example", custom_threshold).await,
        ];
        env.set_failing_regions(&ids, &[]).await;

        assert_eq!(observe_certificate(&mut env, &ids, 10 * DAY, 90 * DAY).await, NO_NOTIFICATIONS);
        assert_eq!(
            observe_certificate(&mut env, &ids, 8 * DAY, 90 * DAY).await,
            ["hook opened shop"]
        );
        let (_, warning) = env.outbox().await.remove(0);
        assert_eq!((&*warning.severity, &*warning.verdict), ("warning", "degraded"));
        assert_eq!(warning.group.unwrap().members, ["shop", "blog"]);
        let verdicts =
            states::load_verdicts(&mut env.begin().await, env.organisation(), ids.to_vec()).await;
        assert!(verdicts.unwrap().values().all(|state| state.verdict == Verdict::Up));

        assert_eq!(observe_certificate(&mut env, &ids, 3 * DAY, 90 * DAY).await, NO_NOTIFICATIONS);
        assert_eq!(
            observe_certificate(&mut env, &ids, 36 * HOUR, 90 * DAY).await,
            ["hook widened shop"]
        );
        assert_eq!(observe_certificate(&mut env, &ids, HOUR, 90 * DAY).await, NO_NOTIFICATIONS);
        assert_eq!(
            observe_certificate(&mut env, &ids, 90 * DAY, 90 * DAY).await,
            ["hook resolved shop"]
        );
    })
    .await;
}

#[tokio::test]
async fn expiring_intermediate_warns_despite_a_threshold_for_the_leaf() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 1).await;
        let leaf_threshold = json!({ "warn": { "certificate_days": 21 } });
        let shop = [env.create_monitor("shop", "shop.example", leaf_threshold).await];
        env.set_failing_regions(&shop, &[]).await;
        let sent = observe_chain(&mut env, &shop, [60 * DAY, 8 * DAY], 90 * DAY).await;
        assert_eq!(sent, ["hook opened shop"]);
        let (_, warning) = env.outbox().await.remove(0);
        assert!(warning.summary.contains("intermediate certificate expires"), "{warning:?}");
        let sent = observe_chain(&mut env, &shop, [60 * DAY; 2], 90 * DAY).await;
        assert_eq!(sent, ["hook resolved shop"]);
    })
    .await;
}

#[tokio::test]
async fn monitors_that_share_an_expiring_intermediate_share_its_warning() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 1).await;
        let ids = [
            env.create_monitor("shop", "shop.example", json!({})).await,
            env.create_monitor("blog", "blog.example", json!({})).await,
        ];
        env.set_failing_regions(&ids, &[]).await;
        let sent = observe_chain(&mut env, &ids, [60 * DAY, 8 * DAY], 90 * DAY).await;
        assert_eq!(sent.len(), 1, "{sent:?}");
    })
    .await;
}

#[tokio::test]
async fn certificate_that_was_replaced_to_end_an_outage_is_not_called_expired() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 1).await;
        let shop = [env.create_monitor("shop", "shop.example", json!({})).await];
        env.set_failing_regions(&shop, &[0]).await;
        observe_certificate(&mut env, &shop, -HOUR, 90 * DAY).await;
        env.set_failing_regions(&shop, &[]).await;
        certificates::run_once(&env.base.shared, &mut Default::default()).await.unwrap();
        assert_eq!(env.incidents().await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn outage_does_not_resolve_certificate_warning() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let shop = [env.create_monitor("shop", "shop.example", json!({})).await];
        env.set_failing_regions(&shop, &[0]).await;
        assert_eq!(
            observe_certificate(&mut env, &shop, 13 * DAY, 365 * DAY).await,
            ["hook opened shop"]
        );
        env.set_failing_regions(&shop, &[0, 1, 2]).await;
        assert_eq!(env.incident_for("shop").await.verdict, Verdict::Down);
        env.set_failing_regions(&shop, &[]).await;
        let open_incidents =
            env.incidents().await.into_iter().filter(|incident| incident.resolved_at.is_none());
        assert_eq!(
            open_incidents.map(|incident| incident.cause.unwrap()).collect::<Vec<_>>(),
            ["certificate_days"]
        );
    })
    .await;
}

#[tokio::test]
async fn open_outage_defers_certificate_warning_while_the_verdict_is_unknown() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 2).await;
        let shop = [env.create_monitor("shop", "shop.example", json!({})).await];
        env.set_failing_regions(&shop, &[0, 1]).await;
        let mut tx = env.begin().await;
        let sql = "UPDATE monitor_states SET verdict = 'unknown'";
        assert_eq!(tx.execute(sql, Vec::new()).await.unwrap(), 1);
        tx.commit().await.unwrap();

        observe_certificate(&mut env, &shop, DAY, 365 * DAY).await;
        assert_eq!(env.incidents().await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn alert_counts_skip_overlaps_and_undelivered_alerts() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 2).await;
        let shop = [env.create_monitor("shop", "shop.example", json!({})).await];
        env.set_failing_regions(&shop, &[]).await;
        observe_certificate(&mut env, &shop, DAY, 365 * DAY).await;
        env.set_failing_regions(&shop, &[0, 1]).await;
        env.make_notifications_due().await;
        env.run_correlator().await;

        let mut tx = env.begin().await;
        for sql in [
            "UPDATE deliveries SET state = 'dead' WHERE state = 'pending'",
            "UPDATE incidents SET started_at = CASE WHEN track = 'certificate' THEN 1000 ELSE 4000 END",
        ] {
            assert_ne!(tx.execute(sql, Vec::new()).await.unwrap(), 0);
        }
        let period = Timestamp::UNIX_EPOCH..Timestamp::from_secs(10);
        let counts = counts::count_by_monitor(&mut tx, env.organisation(), period).await.unwrap();
        assert_eq!((counts[0].incidents, counts[0].alerts, counts[0].duration_ms), (2, 1, 9_000));
    })
    .await;
}

#[tokio::test]
async fn certificate_warnings_require_opt_in_after_upgrade() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 1).await;
        let mut tx = env.begin().await;
        tx.execute("INSERT INTO upgrades VALUES ('certificate-warnings', 1)", Vec::new())
            .await
            .unwrap();
        tx.commit().await.unwrap();

        let shop = [env.create_monitor("shop", "shop.example", json!({})).await];
        assert_eq!(observe_certificate(&mut env, &shop, DAY, 90 * DAY).await, NO_NOTIFICATIONS);

        let mut settings = Settings::default();
        settings.certificates.is_explicitly_set = true;
        env.base.shared.set_settings(settings);
        assert_eq!(observe_certificate(&mut env, &shop, DAY, 90 * DAY).await, ["hook opened shop"]);
    })
    .await;
}

#[tokio::test]
async fn monitors_that_see_certificate_later_join_its_warning() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 1).await;
        let mut ids = Vec::new();
        for (name, kind) in [("shop", "opened"), ("blog", "widened"), ("wiki", "widened")] {
            let id = env.create_monitor(name, &format!("{name}.example"), json!({})).await;
            ids.push(id);
            env.set_failing_regions(&ids, &[]).await;
            let notifications = observe_certificate(&mut env, &[id], 8 * DAY, 90 * DAY).await;
            assert_eq!(notifications, [format!("hook {kind} shop")]);
        }
        assert_eq!(
            observe_certificate(&mut env, &ids, 90 * DAY, 90 * DAY).await,
            ["hook resolved shop"]
        );
    })
    .await;
}
