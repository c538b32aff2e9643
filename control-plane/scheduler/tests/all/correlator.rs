//! Tests that the correlator turns pending intents into notifications, storing each planned action
//! exactly once.

use hyperverge_control_base::clock;
use hyperverge_control_core::notification::NoticeKind::{self, Opened, Resolved, Widened};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::paging::{self, Plan};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::correlator;
use hyperverge_control_store::suppressions::{SILENCES, StoredSuppression};
use hyperverge_control_store::{groups, leases, params};
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

fn kinds(
    outbox: &[(String, hyperverge_control_core::notification::Notice)],
) -> Vec<(&str, NoticeKind)> {
    outbox.iter().map(|(channel, notice)| (channel.as_str(), notice.kind)).collect()
}

#[tokio::test]
async fn unrelated_incidents_notify_one_by_one_until_resolved() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 2).await;
        scene.channel("payments", false).await;
        let own = json!({ "notify": ["payments"], "policy": { "quorum": "any" } });
        let one = scene.monitor("one", "one.example", own).await;
        let two = scene.monitor("two", "two.example", json!({})).await;

        scene.see(&[one], &[0]).await;
        scene.see(&[two], &[0, 1]).await;
        scene.round().await;
        scene.round().await;
        assert_eq!(kinds(&scene.outbox().await), [("payments", Opened), ("hook", Opened)]);
        let notified = scene.incident("one").await;
        assert!(notified.paged && notified.group_id.is_none());
        let notice = &scene.outbox().await[0].1;
        assert_eq!(notice.target.as_deref(), Some("https://one.example/"));
        assert!(notice.incident_url.ends_with(&notified.id.to_string()));

        scene.see(&[one], &[0, 1]).await;
        scene.round().await;
        scene.see(&[one, two], &[]).await;
        scene.round().await;
        scene.round().await;
        let after = &scene.outbox().await[2..];
        let expected = [("payments", Widened), ("payments", Resolved), ("hook", Resolved)];
        let mut found = kinds(after);
        found[1..].sort_by_key(|(channel, _)| *channel != "payments");
        assert_eq!(found, expected);
    })
    .await;
}

#[tokio::test]
async fn an_end_that_overtakes_its_beginning_tells_both_and_nobody_else_hears_of_an_end() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let brief = scene.monitor("brief", "brief.example", json!({})).await;
        let local = scene.monitor("local", "local.example", json!({})).await;
        scene.see(&[local], &[0]).await;
        scene.see(&[brief], &[0, 1]).await;
        scene.see(&[brief, local], &[]).await;
        scene.round().await;
        let notified = scene.outbox().await;
        assert_eq!(notified.len(), 1);
        assert_eq!((notified[0].1.kind, notified[0].1.opening_included), (Resolved, true));
        assert_eq!(notified[0].1.subject.name, "brief");
    })
    .await;
}

#[tokio::test]
async fn alert_without_quorum_is_suppressed_and_noted_in_timeline() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let narrow = scene.monitor("narrow", "narrow.example", json!({})).await;
        scene.see(&[narrow], &[0, 1]).await;
        scene.see(&[narrow], &[0]).await;
        scene.round().await;
        assert!(scene.outbox().await.is_empty());
        let incident = scene.incident("narrow").await;
        assert!(!incident.paged);
        let timeline = scene.timeline(incident.id).await;
        let (kind, summary, _) = timeline.last().unwrap();
        assert_eq!(kind, "held");
        assert!(summary.contains("it fell below its quorum"), "{summary}");
    })
    .await;
}

#[tokio::test]
async fn outage_that_narrows_just_after_an_edit_is_notified_with_its_end() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let edited = scene.monitor("edited", "edited.example", json!({})).await;
        scene.see(&[edited], &[0, 1]).await;
        scene.see(&[edited], &[0]).await;
        let mut tx = scene.begin().await;
        for table in ["monitors", "monitor_revisions", "assignments", "region_states"] {
            tx.execute(format!("UPDATE {table} SET revision = 2").leak(), params![]).await.unwrap();
        }
        tx.commit().await.unwrap();
        scene.round().await;
        let timeline = scene.timeline(scene.incident("edited").await.id).await;
        assert_eq!(timeline.last().unwrap().1, "No notification yet: its regions are recovering");
    })
    .await;
}

#[tokio::test]
async fn one_cause_is_one_notice_to_everybody_concerned_and_one_end() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        scene.channel("shop", false).await;
        let shop = json!({ "notify": ["shop"] });
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", shop.clone()).await;
        scene.see(&[one, two], &[0]).await;
        scene.round().await;

        let notified = scene.outbox().await;
        let mut channels: Vec<&str> =
            notified.iter().map(|(channel, _)| channel.as_str()).collect();
        channels.sort_unstable();
        assert_eq!(channels, ["hook", "shop"]);
        let group = notified[0].1.group.clone().unwrap();
        assert_eq!(group.summary, "2 monitors on the host edge.example are down");
        assert_eq!((group.count, group.members.len()), (2, 2));
        let lead = scene.incident("one").await;
        let member = scene.incident("two").await;
        assert_eq!((lead.group_id, member.group_id), (Some(group.id), Some(group.id)));
        assert!(lead.paged && member.paged);

        // When a member joins later, its new channel is notified immediately. Channels that were
        // already notified get an update after a minute.
        scene.channel("late", false).await;
        let late = json!({ "notify": ["late", "hook"] });
        let three = scene.monitor("three", "edge.example", late).await;
        scene.see(&[three], &[0]).await;
        scene.round().await;
        let notified = scene.outbox().await;
        assert_eq!(kinds(&notified[2..]), [("late", Opened)]);
        scene.a_minute_passes().await;
        scene.round().await;
        let notified = scene.outbox().await;
        assert_eq!(kinds(&notified[3..]), [("hook", Widened)]);
        assert_eq!(notified[3].1.group.as_ref().unwrap().new_members, ["three"]);
        let grown = notified[2].1.group.clone().unwrap();
        assert_eq!((notified[2].1.incident_id, grown.count), (lead.id, 3));
        assert_eq!(grown.title, "3 monitors on the host edge.example");

        // The lead incident resolves first, but the recovery is only notified once all members have
        // resolved.
        scene.see(&[one], &[]).await;
        scene.round().await;
        assert_eq!(scene.outbox().await.len(), 4);
        scene.see(&[two, three], &[]).await;
        scene.round().await;
        scene.everything_is_due().await;
        scene.round().await;
        let notified = scene.outbox().await;
        let mut ends: Vec<_> = kinds(&notified[4..]);
        ends.sort_unstable();
        assert_eq!(ends, [("hook", Resolved), ("late", Resolved), ("shop", Resolved)]);
        assert_eq!(notified[4].1.group.as_ref().unwrap().count, 3);
        let mut tx = scene.begin().await;
        let stored = groups::get(&mut tx, scene.organisation(), group.id).await.unwrap().unwrap();
        assert!(stored.resolved_at.is_some() && stored.paged);
    })
    .await;
}

#[tokio::test]
async fn the_evidence_of_a_notice_decides_the_same_again() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 2).await;
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        let other = scene.monitor("other", "other.example", json!({})).await;
        scene.see(&[one, two, other], &[0, 1]).await;
        scene.round().await;

        let lead = scene.incident("one").await;
        let timeline = scene.timeline(lead.id).await;
        let evidence = &timeline.iter().find(|(kind, ..)| kind == "paged").unwrap().2;
        let input: paging::Input = serde_json::from_value(evidence["input"].clone()).unwrap();
        assert_eq!(input.candidates.len(), 2, "the third shares nothing");
        let then: Plan = serde_json::from_value(evidence["plan"].clone()).unwrap();
        let again = paging::plan(&input, Timestamp::from_millis(evidence["now"].as_i64().unwrap()));
        assert_eq!(again.for_incident(lead.id), then);
    })
    .await;
}

#[tokio::test]
async fn child_is_suppressed_by_parent_and_notifies_if_still_failing() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let quick = json!({ "depends_on": ["gateway"], "interval": "1s", "timeout": "1s",
            "policy": { "recover_after": 1 } });
        let gateway = scene.monitor("gateway", "gateway.example", json!({})).await;
        let child = scene.monitor("child", "child.example", quick).await;

        scene.see(&[gateway, child], &[0]).await;
        scene.round().await;
        let notified = scene.outbox().await;
        assert_eq!(kinds(&notified), [("hook", Opened)]);
        assert_eq!(notified[0].1.subject.name, "gateway");
        let held = scene.incident("child").await;
        assert!(!held.paged && held.group_id.is_some(), "listed with its parent");
        let reasons = || async {
            let timeline = scene.timeline(held.id).await;
            let held = timeline.into_iter().filter(|(kind, ..)| kind == "held");
            held.map(|(_, summary, _)| summary).collect::<Vec<_>>()
        };
        assert_eq!(reasons().await.len(), 1);

        scene.see(&[gateway], &[]).await;
        let mut tx = scene.begin().await;
        // Backdate the parent's recovery, so that the child has been checked again since.
        let sql = "UPDATE incidents SET resolved_at = started_at WHERE subject_id = $1";
        tx.execute(sql, params![gateway.to_string()]).await.unwrap();
        // Backdate the child's failure, so that the parent has been checked since it started.
        let sql = "UPDATE incidents SET started_at = started_at - 90000 WHERE subject_id = $1";
        tx.execute(sql, params![child.to_string()]).await.unwrap();
        tx.commit().await.unwrap();

        scene.see(&[child], &[0]).await;
        scene.everything_is_due().await;
        scene.round().await;
        let notified = scene.outbox().await;
        let child_notified: Vec<_> =
            notified.iter().filter(|(_, notice)| notice.subject.name == "child").collect();
        assert_eq!(child_notified.len(), 1, "{notified:?}");
        assert!(scene.incident("child").await.paged);
    })
    .await;
}

pub(crate) async fn silence(scene: &Scene, monitor: &str) -> StoredSuppression {
    let mut tx = scene.begin().await;
    let now = tx.now().await.unwrap();
    let monitors = vec![monitor.to_owned()];
    let stored = StoredSuppression {
        suppression: Suppression {
            id: clock::new_id(),
            kind: SuppressionKind::Silence,
            matchers: Matchers { monitors, ..Matchers::default() },
            incident_id: None,
            starts_at: now - TimeDelta::from_secs(1),
            ends_at: now + TimeDelta::from_hours(1),
            text: "known".to_owned(),
        },
        repeats: None,
        name_changes: Default::default(),
        revision: 1,
        created_by: clock::new_id(),
        created_at: now,
    };
    SILENCES.insert(&mut tx, scene.organisation(), &stored).await.unwrap();
    tx.commit().await.unwrap();
    stored
}

#[tokio::test]
async fn silence_that_begins_after_an_outage_does_not_hide_it() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let brief = scene.monitor("brief", "brief.example", json!({})).await;
        scene.see(&[brief], &[0]).await;
        scene.see(&[brief], &[]).await;

        let mut tx = scene.begin().await;
        let sql = "UPDATE incidents SET started_at = started_at - 70000, recovered_at = resolved_at - 60000";
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
        silence(&scene, "brief").await;
        scene.round().await;
        assert_eq!(kinds(&scene.outbox().await), [("hook", Resolved)]);
    })
    .await;
}

#[tokio::test]
async fn silence_suppresses_with_one_event_and_its_end_notifies_if_still_failing() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let mut stored = silence(&scene, "noisy").await;
        let noisy = scene.monitor("noisy", "noisy.example", json!({})).await;
        scene.see(&[noisy], &[0]).await;
        for _ in 0..3 {
            scene.everything_is_due().await;
            scene.round().await;
        }
        assert!(scene.outbox().await.is_empty());
        let incident = scene.incident("noisy").await;
        let timeline = scene.timeline(incident.id).await;
        let held: Vec<_> = timeline.iter().filter(|(kind, ..)| kind == "held").collect();
        assert_eq!(held.len(), 1, "{held:?}");

        let mut tx = scene.begin().await;
        let sql = "SELECT due_at FROM page_intents";
        let row = tx.fetch_optional(sql, params![]).await.unwrap().unwrap();
        let now = tx.now().await.unwrap();
        assert!(
            row.get::<Timestamp>("due_at").unwrap() <= now + paging::RECHECK_INTERVAL,
            "looked at again soon"
        );

        stored.suppression.ends_at = now;
        SILENCES.update(&mut tx, scene.organisation(), &stored).await.unwrap();
        tx.commit().await.unwrap();
        scene.everything_is_due().await;
        scene.round().await;
        assert_eq!(kinds(&scene.outbox().await), [("hook", Opened)]);
    })
    .await;
}

#[tokio::test]
async fn votes_that_grew_old_while_nobody_looked_page_nobody() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let old = scene.monitor("old", "old.example", json!({})).await;
        scene.see(&[old], &[0]).await;

        let mut tx = scene.begin().await;
        let ago = "UPDATE agents SET complete_through = complete_through - 3600000";
        tx.execute(ago, params![]).await.unwrap();
        let ago = "UPDATE region_states SET observed_at = observed_at - 3600000";
        tx.execute(ago, params![]).await.unwrap();
        tx.commit().await.unwrap();

        scene.round().await;
        assert!(scene.outbox().await.is_empty());
        let incident = scene.incident("old").await;
        assert!(scene.timeline(incident.id).await.last().unwrap().1.contains("too old"));
    })
    .await;
}

#[tokio::test]
async fn a_lost_lease_writes_nothing() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let one = scene.monitor("one", "one.example", json!({})).await;
        scene.see(&[one], &[0]).await;

        let mut tx = scene.begin().await;
        let (organisation, other) = (scene.organisation(), clock::new_id());
        let lease =
            leases::acquire(&mut tx, organisation, "correlator", other, TimeDelta::from_secs(30))
                .await;
        let lease = lease.unwrap().unwrap();
        tx.commit().await.unwrap();
        scene.round().await;
        assert!(scene.outbox().await.is_empty());

        // A correlator whose lease has been taken over detects this inside its transaction.
        let mut tx = scene.begin().await;
        leases::release(&mut tx, lease.holder).await.unwrap();
        let successor = clock::new_id();
        let newer = leases::acquire(
            &mut tx,
            organisation,
            "correlator",
            successor,
            TimeDelta::from_secs(30),
        )
        .await;
        let newer = newer.unwrap().unwrap();
        assert!(newer.fencing_token > lease.fencing_token);
        tx.commit().await.unwrap();
        correlator::settle(&scene.fixture.shared, &lease, true).await.unwrap();
        assert!(scene.outbox().await.is_empty());
        assert_eq!(scene.incident("one").await.last_event, 1);

        correlator::settle(&scene.fixture.shared, &newer, true).await.unwrap();
        assert_eq!(scene.outbox().await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn a_crash_before_the_commit_leaves_nothing_half() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        scene.see(&[one, two], &[0]).await;

        // Make the transaction's last statement fail, so that all earlier statements are rolled
        // back.
        let mut tx = scene.begin().await;
        let sql = "ALTER TABLE page_intents RENAME COLUMN outcome TO result";
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
        let failed = correlator::round(&scene.fixture.shared, &mut scene.correlator).await;
        assert!(failed.is_err());
        assert!(scene.outbox().await.is_empty());
        for incident in scene.incidents().await {
            assert!(incident.group_id.is_none() && !incident.paged && incident.last_event == 1);
        }

        let mut tx = scene.begin().await;
        assert!(groups::list_open(&mut tx, scene.organisation(), 9).await.unwrap().is_empty());
        let sql = "ALTER TABLE page_intents RENAME COLUMN result TO outcome";
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
        scene.round().await;
        assert_eq!(scene.outbox().await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn a_shared_upstream_with_2800_monitors_is_one_notice() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 1).await;
        let mut tx = scene.begin().await;
        let mut all = Vec::new();
        for number in 0..2_800 {
            let name = format!("m{number}");
            all.push(scene.add(&mut tx, &name, "upstream.example", json!({})).await);
        }
        scene.saw(&mut tx, &all, &[0]).await;
        tx.commit().await.unwrap();

        scene.round().await;
        let notified = scene.outbox().await;
        assert_eq!(notified.len(), 1, "one page");
        let group = notified[0].1.group.clone().unwrap();
        assert_eq!(group.title, "2800 monitors on the host upstream.example");
        let mut tx = scene.begin().await;
        let groups = groups::list_page(&mut tx, scene.organisation(), None, None, 9).await.unwrap();
        assert_eq!(groups.len(), 1, "one group");
        drop(tx);

        let seconds = scene.fixture.shared.metrics.correlator_duration_seconds.get_sample_sum();
        eprintln!("2,800 incidents of one cause were judged in {seconds:.2} s");
        assert!(
            scene.incidents().await.iter().all(|one| one.paged && one.group_id == Some(group.id))
        );
    })
    .await;
}
