//! Tests for failures that start below quorum and later reach it.
//!
//! An incident or group that sent a low-priority notification alerts exactly once on reaching
//! quorum, and every channel notified of a failure gets exactly one recovery notification.

use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::notification::NoticeKind::{self, Opened, Resolved, Widened};
use hyperverge_control_core::notification::route::RouteMatcher;
use hyperverge_control_core::paging::CauseKind;
use hyperverge_control_store::groups::{self, StoredGroup};
use hyperverge_control_store::{Store, params};
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

type Said = (String, NoticeKind, String);

async fn scene(store: Store) -> Scene {
    Scene::new(store, 3).await
}

/// Creates a fixture that routes local incidents to the `near` channel.
async fn near(store: Store) -> Scene {
    let scene = Scene::new(store, 3).await;
    scene.route("near", RouteMatcher { scope: vec![Scope::Local], ..RouteMatcher::default() }).await;
    scene
}

/// Returns the channel, kind and monitor names of each notification after the first `skip`.
async fn notified(scene: &Scene, before: usize) -> Vec<Said> {
    let outbox = scene.outbox().await.into_iter().skip(before);
    let mut notified: Vec<Said> = outbox
        .map(|(channel, notice)| {
            let mut names = notice.group.map(|group| group.members).unwrap_or_default();
            names.sort_unstable();
            let names = if names.is_empty() { notice.subject.name } else { names.join("+") };
            (channel, notice.kind, names)
        })
        .collect();
    notified.sort();
    notified
}

fn said(all: &[(&str, NoticeKind, &str)]) -> Vec<Said> {
    all.iter().map(|(to, kind, of)| ((*to).to_owned(), *kind, (*of).to_owned())).collect()
}

async fn settle(scene: &mut Scene) {
    for _ in 0..3 {
        scene.everything_is_due().await;
        scene.round().await;
    }
}

async fn all_groups(scene: &Scene) -> Vec<StoredGroup> {
    let mut tx = scene.fixture.shared.store.read().await.unwrap();
    groups::list_page(&mut tx, scene.organisation(), None, None, 99).await.unwrap()
}

#[tokio::test]
async fn an_outage_that_one_region_sees_first_is_one_page_and_one_end() {
    on_both(async |store| {
        let mut scene = scene(store).await;
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        scene.see(&[one, two], &[0]).await;
        settle(&mut scene).await;
        let quiet = all_groups(&scene).await;
        assert_eq!((quiet.len(), quiet[0].quiet, quiet[0].paged), (1, true, false));

        scene.see(&[one, two], &[0, 1]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 0).await, said(&[("hook", Opened, "one+two")]));
        let groups = all_groups(&scene).await;
        assert_eq!((groups.len(), groups[0].quiet, groups[0].paged), (1, false, true));
        for incident in scene.incidents().await {
            assert!(incident.paged && !incident.stays_warning);
            assert_eq!(incident.group_id, Some(groups[0].id));
        }

        scene.see(&[one, two], &[]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 1).await, said(&[("hook", Resolved, "one+two")]));
        assert!(all_groups(&scene).await[0].resolved_at.is_some());
    })
    .await;
}

#[tokio::test]
async fn low_priority_group_and_outage_each_have_their_end() {
    on_both(async |store| {
        let mut scene = near(store).await;
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        scene.see(&[one, two], &[0]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 0).await, said(&[("near", Opened, "one+two")]));

        scene.see(&[one, two], &[0, 1]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 1).await, said(&[("hook", Opened, "one+two")]));
        let open = |group: &&StoredGroup| group.resolved_at.is_none();
        assert_eq!(all_groups(&scene).await.iter().filter(open).count(), 2);

        scene.see(&[one, two], &[]).await;
        settle(&mut scene).await;
        let both = [("hook", Resolved, "one+two"), ("near", Resolved, "one+two")];
        assert_eq!(notified(&scene, 2).await, said(&both));
    })
    .await;
}

#[tokio::test]
async fn a_lead_of_a_quiet_group_leads_another_that_forms_around_it_later() {
    on_both(async |store| {
        let mut scene = scene(store).await;
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        let late = scene.monitor("late", "edge.example", json!({})).await;
        scene.see(&[one, two], &[0]).await;
        settle(&mut scene).await;

        scene.see(&[two], &[]).await;
        scene.see(&[one], &[0, 1]).await;
        settle(&mut scene).await;
        scene.see(&[late], &[0, 1]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 0).await.len(), 1, "named when a minute is over");

        scene.a_minute_passes().await;
        settle(&mut scene).await;
        // The late member wasn't in the first notification, so the channel gets an update.
        let both = [("hook", Opened, "one"), ("hook", Widened, "late+one")];
        assert_eq!(notified(&scene, 0).await, said(&both));

        let lead = scene.incident("one").await;
        let groups = all_groups(&scene).await;
        let loud = groups.iter().find(|group| !group.quiet).unwrap();
        assert_eq!((loud.lead_incident_id, loud.paged), (lead.id, true));
        assert_eq!(scene.incident("late").await.group_id, Some(loud.id));

        scene.see(&[one, late], &[]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 2).await, said(&[("hook", Resolved, "late+one")]));
    })
    .await;
}

#[tokio::test]
async fn a_lead_of_a_quiet_group_is_paged_with_what_depends_on_it() {
    on_both(async |store| {
        let mut scene = near(store).await;
        let gateway = scene.monitor("gateway", "edge.example", json!({})).await;
        let other = scene.monitor("other", "edge.example", json!({})).await;
        let more = json!({ "depends_on": ["gateway"] });
        let child = scene.monitor("child", "child.example", more).await;
        scene.see(&[gateway, other], &[0]).await;
        settle(&mut scene).await;

        scene.see(&[gateway, child], &[0, 1]).await;
        settle(&mut scene).await;
        let groups = all_groups(&scene).await;
        let loud = groups.iter().find(|group| !group.quiet).unwrap();
        assert_eq!(loud.cause.kind, CauseKind::Parent);
        let paged = [("hook", Opened, "child+gateway")];
        assert_eq!(notified(&scene, 1).await, said(&paged));
        assert!(!scene.incident("child").await.paged);
    })
    .await;
}

#[tokio::test]
async fn low_priority_incident_beside_an_alert_notifies_own_channels_when_down() {
    on_both(async |store| {
        let mut scene = near(store).await;
        scene.channel("shop", false).await;
        let own = json!({ "notify": ["shop"] });
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        let three = scene.monitor("three", "edge.example", own).await;

        scene.see(&[one, two], &[0, 1]).await;
        scene.see(&[three], &[2]).await;
        settle(&mut scene).await;
        let quiet = scene.incident("three").await;
        assert!(quiet.stays_warning && !quiet.paged && quiet.group_id.is_none());
        let first = [("hook", Opened, "one+two"), ("near", Opened, "three")];
        assert_eq!(notified(&scene, 0).await, said(&first));

        scene.see(&[three], &[1, 2]).await;
        scene.a_minute_passes().await;
        settle(&mut scene).await;
        let late = [("shop", Opened, "one+three+two")];
        assert_eq!(notified(&scene, 2).await, said(&late));
        assert!(scene.incident("three").await.paged);

        scene.see(&[one, two, three], &[]).await;
        settle(&mut scene).await;
        let ends = notified(&scene, 3).await;
        let of = |channel: &str| ends.iter().filter(|(to, ..)| to == channel).count();
        assert_eq!((of("hook"), of("shop"), of("near")), (1, 1, 1), "{ends:?}");
    })
    .await;
}

/// Checks the notifications when only the lead of a low-priority group reaches quorum. The other
/// member recovers either before or after the lead.
async fn lead_is_paged(store: Store, other_is_over_first: bool) {
    let mut scene = near(store).await;
    let one = scene.monitor("one", "edge.example", json!({})).await;
    let two = scene.monitor("two", "edge.example", json!({})).await;
    scene.see(&[one, two], &[0]).await;
    settle(&mut scene).await;
    let lead = all_groups(&scene).await[0].lead_incident_id;
    let [(lead, name), (other, _)] = match scene.incident("one").await.id == lead {
        true => [(one, "one"), (two, "two")],
        false => [(two, "two"), (one, "one")],
    };

    if other_is_over_first {
        scene.see(&[other], &[]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 1).await, [], "the lead still fails");
    }
    for (monitor, failing) in [(lead, &[0, 1][..]), (lead, &[]), (other, &[])] {
        scene.see(&[monitor], failing).await;
        settle(&mut scene).await;
    }

    let mut expected =
        said(&[("hook", Opened, name), ("hook", Resolved, name), ("near", Resolved, "one+two")]);
    expected.sort();
    assert_eq!(notified(&scene, 1).await, expected);
    assert!(all_groups(&scene).await.iter().all(|group| group.resolved_at.is_some()));
}

#[tokio::test]
async fn low_priority_group_notifies_its_end_after_its_lead_alerted_and_resolved() {
    on_both(async |store| lead_is_paged(store, false).await).await;
}

#[tokio::test]
async fn low_priority_member_notifies_its_end_when_the_lead_leaves() {
    on_both(async |store| lead_is_paged(store, true).await).await;
}

#[tokio::test]
async fn unnotified_group_notifies_once_it_has_a_recipient() {
    on_both(async |store| {
        let mut scene = scene(store).await;
        let mut tx = scene.begin().await;
        tx.execute("DELETE FROM channels", params![]).await.unwrap();
        tx.commit().await.unwrap();

        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        scene.see(&[one, two], &[0, 1]).await;
        settle(&mut scene).await;
        let group = &all_groups(&scene).await[0];
        assert_eq!((group.resolved_at, notified(&scene, 0).await), (None, vec![]));
        for incident in scene.incidents().await {
            assert_eq!(incident.group_id, Some(group.id));
            let timeline = scene.timeline(incident.id).await;
            assert!(timeline.last().unwrap().1.starts_with("Nobody was notified"), "{timeline:?}");
        }

        // Add a channel, then widen the outage to all regions.
        scene.channel("hook", true).await;
        scene.see(&[one, two], &[0, 1, 2]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 0).await, said(&[("hook", Opened, "one+two")]));
        let groups = all_groups(&scene).await;
        assert_eq!((groups.len(), groups[0].paged), (1, true));
        assert!(scene.incidents().await.iter().all(|incident| incident.paged));

        scene.see(&[one, two], &[]).await;
        settle(&mut scene).await;
        assert_eq!(notified(&scene, 1).await, said(&[("hook", Resolved, "one+two")]));
    })
    .await;
}

#[tokio::test]
async fn unnotified_group_ends_with_its_last_member_without_notification() {
    on_both(async |store| {
        let mut scene = scene(store).await;
        let one = scene.monitor("one", "edge.example", json!({})).await;
        let two = scene.monitor("two", "edge.example", json!({})).await;
        scene.see(&[one, two], &[0]).await;
        settle(&mut scene).await;
        scene.see(&[one], &[]).await;
        settle(&mut scene).await;
        assert_eq!(all_groups(&scene).await[0].resolved_at, None);

        scene.see(&[two], &[]).await;
        settle(&mut scene).await;
        assert!(all_groups(&scene).await[0].resolved_at.is_some());
        assert_eq!(notified(&scene, 0).await, []);
    })
    .await;
}
