//! Tests that killing the notifier with SIGKILL loses no notifications, and only duplicates those
//! in flight.
//!
//! `make test` kills the notifier a few times. `make campaign NAME=notifications` kills it
//! `HYPERVERGE_TEST_KILLS` times.

use crate::support::program::{ServerProcess, TestInstallation};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_core::notification::Notice;
use hyperverge_control_services::notify::SigningSecret;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::deliveries::{self, NewDelivery};
use hyperverge_control_store::{Store, params};
use hyperverge_test_fixtures::samples::{opened_notice, webhook_channel};
use hyperverge_test_servers::receiver::MockReceiver;
use rand::RngExt;
use rand::SeedableRng;
use rand::rngs::StdRng;
use std::collections::BTreeMap;

fn notice(number: usize) -> Notice {
    Notice { summary: format!("number {number}"), ..opened_notice() }
}

async fn insert_channel(
    store: &Store,
    installation: &TestInstallation,
    url: String,
) -> (OrganisationId, ChannelId) {
    let (_, keys) = installation.generate_keys(&installation.database_url()).await;
    let organisation = clock::new_id();
    let id = clock::new_id();
    let secret = SigningSecret::generate(&mut clock::rng());
    let channel = Channel {
        id,
        sealed_secret: Some(secret.encrypt(&keys, organisation, id)),
        ..webhook_channel(organisation, url)
    };

    let mut tx = store.begin().await.unwrap();
    channels::insert(&mut tx, &channel).await.unwrap();
    tx.commit().await.unwrap();
    (organisation, id)
}

/// Enqueues new notifications, and expires the leases held by killed processes.
async fn enqueue(
    store: &Store,
    (organisation_id, channel_id): (OrganisationId, ChannelId),
    numbers: std::ops::Range<usize>,
) {
    const EXPIRE_LEASES_SQL: &str =
        "UPDATE deliveries SET lease_until = 0 WHERE lease_until IS NOT NULL";
    let mut tx = store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    tx.execute(EXPIRE_LEASES_SQL, params![]).await.unwrap();
    for number in numbers {
        let notice = notice(number);
        let id = clock::new_id();
        let delivery =
            NewDelivery { organisation_id, id, channel_id, recipient: "", notice: &notice, now };
        assert!(deliveries::insert(&mut tx, &delivery).await.unwrap());
    }
    tx.commit().await.unwrap();
}

fn start_notifier(installation: &TestInstallation) -> ServerProcess {
    installation.serve(&[
        "--roles",
        "notifier",
        "--set=egress.allow=127.0.0.0/8",
        "--set=log.level=info",
    ])
}

/// Counts how often each notification ID was received, skipping the first `offset` requests.
fn delivery_counts(receiver: &MockReceiver, offset: usize) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for request in receiver.received().iter().skip(offset) {
        *counts.entry(request.header("webhook-id").to_owned()).or_default() += 1;
    }
    counts
}

/// Kills the notifier `kills` times, each with `queue_len` notifications pending, and returns the
/// number of duplicate deliveries.
#[expect(clippy::print_stdout, reason = "the campaign's result")]
async fn count_duplicates_after_kills(kills: usize, queue_len: usize) -> usize {
    let installation = TestInstallation::new();
    let receiver = MockReceiver::start([]).await;
    drop(installation.serve(&[]));
    let store = Store::open(&installation.database_url()).await.unwrap();
    let channel = insert_channel(&store, &installation, receiver.url()).await;

    let mut rng = StdRng::seed_from_u64(1);
    let mut enqueued_count = 0;
    for _ in 0..kills {
        let mut tx = store.read().await.unwrap();
        let pending_count =
            usize::try_from(deliveries::count_pending_and_dead(&mut tx).await.unwrap().0).unwrap();
        drop(tx);
        let shortfall = queue_len.saturating_sub(pending_count);
        enqueue(&store, channel, enqueued_count..enqueued_count + shortfall).await;
        enqueued_count += shortfall;

        let received_before = receiver.count(|_| true);
        let server = start_notifier(&installation);
        // Wait for a random number of deliveries and then a random delay, so that the kill can hit
        // any stage of sending or recording a notification.
        let target_count = received_before + rng.random_range(0..=queue_len);
        while receiver.count(|_| true) < target_count {
            tokio::task::yield_now().await;
        }
        for _ in 0..1 << rng.random_range(0..20) {
            std::hint::spin_loop();
        }
        drop(server);
        let run_counts = delivery_counts(&receiver, received_before);
        assert!(run_counts.values().all(|times| *times == 1), "{run_counts:?}");
    }

    enqueue(&store, channel, 0..0).await;
    let _notifier = start_notifier(&installation);
    while delivery_counts(&receiver, 0).len() < enqueued_count {
        tokio::task::yield_now().await;
    }
    let duplicates = receiver.count(|_| true) - enqueued_count;
    println!(
        "{kills} kills, {queue_len} waiting at each: {enqueued_count} arrived, {duplicates} of them again"
    );
    duplicates
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notifier_crashes_lose_no_notifications_and_limit_duplicates() {
    let kills = std::env::var("HYPERVERGE_TEST_KILLS").map_or(5, |text| text.parse().unwrap());
    assert!(count_duplicates_after_kills(kills, 1).await <= kills);
    assert!(count_duplicates_after_kills(kills, 10).await <= kills * 10);
}
