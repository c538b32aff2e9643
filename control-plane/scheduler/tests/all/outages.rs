//! Tests that an outage opens and resolves its own incident, independently of any warning.

use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::history::MonitorSpan;
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_control_store::{params, uptime};
use hyperverge_protocol::wire::Outcome;
use hyperverge_test_fixtures::multi_region::MultiRegionFixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

async fn report_degraded(env: &mut MultiRegionFixture, monitors: &[MonitorId]) {
    let mut tx = env.begin().await;
    env.set_degraded(&mut tx, monitors).await;
    tx.commit().await.unwrap();
    env.run_correlator().await;
}

async fn report_and_correlate(
    env: &mut MultiRegionFixture,
    monitor: MonitorId,
    failing_regions: &[usize],
) {
    env.set_failing_regions(&[monitor], failing_regions).await;
    env.run_correlator().await;
}

#[tokio::test]
async fn outage_during_warning_gets_separate_incident() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let shop = env.create_monitor("shop", "shop.example", json!({})).await;
        report_degraded(&mut env, &[shop]).await;
        report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
        let [outage, warning] = env.incidents().await.try_into().unwrap();
        assert_eq!((outage.verdict, warning.verdict), (Verdict::Down, Verdict::Degraded));

        report_degraded(&mut env, &[shop]).await;
        report_and_correlate(&mut env, shop, &[]).await;
        let outbox = env.outbox().await;
        let notifications: Vec<_> = outbox
            .iter()
            .map(|(_, notice)| (notice.kind, notice.incident_id, &*notice.severity))
            .collect();
        let expected = [
            (NoticeKind::Opened, warning.id, "warning"),
            (NoticeKind::Opened, outage.id, "critical"),
            (NoticeKind::Resolved, outage.id, "critical"),
            (NoticeKind::Resolved, warning.id, "warning"),
        ];
        assert_eq!(notifications, expected);
        let summary = &outbox[2].1.summary;
        assert!(summary.contains("(connection refused). It is still degraded"), "{summary}");
    })
    .await;
}

#[tokio::test]
async fn full_recovery_resolves_outage_and_warning() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let shop = env.create_monitor("shop", "shop.example", json!({})).await;
        report_degraded(&mut env, &[shop]).await;
        report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
        report_and_correlate(&mut env, shop, &[]).await;
        let incidents = env.incidents().await;
        assert!(
            incidents.iter().all(|incident| incident.resolved_at.is_some() && !incident.flaps),
            "{incidents:?}"
        );
        assert_eq!(env.notifications_since(2).await, ["hook resolved shop", "hook resolved shop"]);
    })
    .await;
}

#[tokio::test]
async fn outage_resolves_while_one_region_keeps_failing() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let shop = env.create_monitor("shop", "shop.example", json!({})).await;
        report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
        report_and_correlate(&mut env, shop, &[0]).await;
        assert_eq!(env.notifications_since(1).await, [""; 0], "the last region may still recover");

        env.deliver_and_advance(TimeDelta::from_secs(140)).await;
        report_and_correlate(&mut env, shop, &[0]).await;
        assert_eq!(env.notifications_since(1).await, ["hook resolved shop"]);
        let [local_incident, outage] = env.incidents().await.try_into().unwrap();
        assert!(outage.summary.contains("is still failing in eu-west"), "{}", outage.summary);
        assert_eq!(outage.details.recovery.unwrap().failing_regions, ["eu-west"]);
        assert_eq!((local_incident.scope, local_incident.resolved_at), (Scope::Local, None));
    })
    .await;
}

#[tokio::test]
async fn duration_is_an_estimate_if_checks_are_missing_before_the_recovery() {
    for (last_failed_minutes_ago, is_estimate) in [(15, true), (1, false)] {
        on_both_databases(async |store| {
            let mut env = MultiRegionFixture::new(store, 3).await;
            let shop = env.create_monitor("shop", "shop.example", json!({})).await;
            report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
            env.deliver_and_advance(TimeDelta::from_mins(20)).await;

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
            let failed_at = (now - TimeDelta::from_mins(last_failed_minutes_ago)).to_micros();
            let failure = NewResult {
                monitor_id: shop,
                revision: 1,
                due: failed_at,
                started: failed_at,
                ended: failed_at,
                outcome: i32::from(Outcome::Fail).into(),
                ..NewResult::default()
            };
            results::insert(&mut tx, &origin, &[failure]).await.unwrap();
            tx.commit().await.unwrap();

            report_and_correlate(&mut env, shop, &[]).await;
            let (_, recovery) = env.outbox().await.pop().unwrap();
            assert_eq!(recovery.kind, NoticeKind::Resolved);
            assert_eq!(recovery.is_duration_uncertain(), is_estimate);
            assert_eq!(
                recovery.summary.contains("after about"),
                is_estimate,
                "{}",
                recovery.summary
            );
        })
        .await;
    }
}

#[tokio::test]
async fn duration_is_an_estimate_if_checks_are_missing_before_the_outage() {
    for (gap_minutes, is_estimate) in [(6, true), (1, false)] {
        on_both_databases(async |store| {
            let mut env = MultiRegionFixture::new(store, 3).await;
            let shop = env.create_monitor("shop", "shop.example", json!({})).await;
            report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
            env.deliver_and_advance(TimeDelta::from_mins(2)).await;

            let started_at = env.incident_for("shop").await.started_at;
            let gap_start = started_at - TimeDelta::from_mins(gap_minutes);
            let from = gap_start - TimeDelta::from_mins(10);
            let changes = [
                (from, Some(Verdict::Up)),
                (gap_start, Some(Verdict::Unknown)),
                (started_at, Some(Verdict::Down)),
            ];
            let organisation_id = env.organisation();
            let mut tx = env.begin().await;
            let until = tx.now().await.unwrap();
            let span = MonitorSpan { organisation_id, monitor_id: shop, from, until };
            uptime::replace(&mut tx, organisation_id, &[(span, &changes)]).await.unwrap();
            tx.commit().await.unwrap();

            report_and_correlate(&mut env, shop, &[]).await;
            let (_, recovery) = env.outbox().await.pop().unwrap();
            assert_eq!(recovery.kind, NoticeKind::Resolved);
            assert_eq!(recovery.is_duration_uncertain(), is_estimate);
            assert_eq!(
                recovery.summary.contains("after about"),
                is_estimate,
                "{}",
                recovery.summary
            );
        })
        .await;
    }
}

#[tokio::test]
async fn lagging_region_is_not_reported_as_still_failing() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let shop = env.create_monitor("shop", "shop.example", json!({})).await;
        report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
        report_and_correlate(&mut env, shop, &[0]).await;
        env.deliver_and_advance(TimeDelta::from_secs(140)).await;

        let mut tx = env.begin().await;
        let sql = "UPDATE region_states SET observed_at = observed_at - 141000";
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
        env.run_correlator().await;
        assert_eq!(env.notifications_since(1).await, [""; 0]);

        report_and_correlate(&mut env, shop, &[]).await;
        assert_eq!(env.notifications_since(1).await, ["hook resolved shop"]);
        assert_eq!(env.incidents().await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn outages_shorter_than_notification_delay_do_not_notify() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let policy = json!({ "policy": { "notify_after": "5m" } });
        let shop = env.create_monitor("shop", "shop.example", policy).await;
        report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
        env.deliver_and_advance(TimeDelta::from_secs(290)).await;
        env.run_correlator().await;
        report_and_correlate(&mut env, shop, &[]).await;
        assert_eq!(env.notifications_since(0).await, [""; 0]);

        report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
        env.deliver_and_advance(TimeDelta::from_mins(5)).await;
        env.run_correlator().await;
        report_and_correlate(&mut env, shop, &[]).await;
        assert_eq!(env.notifications_since(0).await, ["hook opened shop", "hook resolved shop"]);
    })
    .await;
}

#[tokio::test]
async fn outages_shorter_than_notification_delay_do_not_cause_flapping() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let policy = json!({ "policy": { "notify_after": "5m" } });
        let shop = env.create_monitor("shop", "shop.example", policy).await;
        report_degraded(&mut env, &[shop]).await;
        env.deliver_and_advance(TimeDelta::from_secs(400)).await;
        report_degraded(&mut env, &[shop]).await;
        for _ in 0..6 {
            report_and_correlate(&mut env, shop, &[0, 1, 2]).await;
            report_and_correlate(&mut env, shop, &[]).await;
            assert!(env.incidents().await.iter().all(|incident| incident.resolved_at.is_some()));
        }
        assert_eq!(
            env.notifications_since(0).await,
            ["hook opened shop", "hook resolved shop"],
            "the warning"
        );
    })
    .await;
}

#[tokio::test]
async fn severity_override_does_not_affect_other_monitors() {
    on_both_databases(async |store| {
        let mut env = MultiRegionFixture::new(store, 3).await;
        let info_severity = json!({ "labels": { "severity": "info" } });
        let monitors = [
            env.create_monitor("blog", "edge.example", info_severity).await,
            env.create_monitor("shop", "edge.example", json!({})).await,
        ];
        env.set_failing_regions(&monitors, &[0, 1, 2]).await;
        env.run_correlator().await;
        let outbox = env.outbox().await;
        let notifications: Vec<_> =
            outbox.iter().map(|(_, notice)| (&*notice.subject.name, &*notice.severity)).collect();
        assert_eq!(notifications, [("blog", "info"), ("shop", "critical")]);
    })
    .await;
}
