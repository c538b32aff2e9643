//! Tests that a persistently failing channel is reported through the other channels.

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_scheduler::channels;
use hyperverge_control_store::{Store, params};
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;

/// Marks the `hook` channel as having failed for the given time, or as healthy with `None`.
async fn fails(scene: &Scene, since: Option<Timestamp>) {
    const SQL: &str = "UPDATE channels SET failing_since = $1 WHERE name = 'hook'";
    let mut tx = scene.begin().await;
    let now = tx.now().await.unwrap();
    tx.execute(SQL, params![since.map(|ms| now - ms)]).await.unwrap();
    tx.commit().await.unwrap();
}

async fn notified(scene: &mut Scene, holder: ProcessId) -> Vec<(String, NoticeKind)> {
    channels::round(&scene.fixture.shared, holder).await.unwrap();
    scene.everything_is_due().await;
    scene.round().await;
    let outbox = scene.outbox().await.into_iter();
    outbox.map(|(channel, notice)| (channel, notice.kind)).collect()
}

async fn story(store: Store) {
    let mut scene = Scene::new(store, 1).await;
    // `hook` is the only default channel, so notifications about it fall back to any other channel.
    scene.channel("other", false).await;
    let holder = clock::new_id();

    fails(&scene, Some(Timestamp::from_millis(60_000))).await;
    assert_eq!(notified(&mut scene, holder).await, [], "receivers restart");

    fails(&scene, Some(Timestamp::from_millis(400_000))).await;
    let opened = ("other".to_owned(), NoticeKind::Opened);
    assert_eq!(notified(&mut scene, holder).await, std::slice::from_ref(&opened));
    let notice = scene.outbox().await.remove(0).1;
    assert!(
        notice.summary.starts_with("the channel hook has accepted no notification for 6m"),
        "{notice:?}"
    );

    fails(&scene, None).await;
    let resolved = ("other".to_owned(), NoticeKind::Resolved);
    assert_eq!(notified(&mut scene, holder).await, [opened, resolved]);
}

#[tokio::test]
async fn other_channels_are_notified_of_it_and_of_its_end() {
    on_both(story).await;
}
