//! Tests that killing the notifier with SIGKILL loses no notifications, and only duplicates those
//! in flight.
//!
//! `make test` kills the notifier a few times. `make campaign NAME=notifications` kills it
//! `HYPERVERGE_TEST_KILLS` times.

use crate::support::program::{Place, Program};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_core::notification::{
    ChannelConfig, Notice, NoticeKind, NoticeSubject, WebhookConfig,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::notify::SigningSecret;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::deliveries::{self, NewDelivery};
use hyperverge_control_store::{Store, params};
use hyperverge_test_servers::receiver::Receiver;
use rand::RngExt;
use rand::SeedableRng;
use rand::rngs::StdRng;
use std::collections::BTreeMap;

fn notice(number: usize) -> Notice {
    Notice {
        kind: NoticeKind::Opened,
        incident_id: clock::new_id(),
        event_number: 1,
        subject: NoticeSubject { kind: "monitor".into(), id: "1".into(), name: "shop".into() },
        target: None,
        verdict: "down".into(),
        scope: "global".into(),
        severity: "critical".into(),
        summary: format!("number {number}"),
        cause: None,
        regions: Vec::new(),
        started_at: Timestamp::from_millis(1),
        opened_at: Timestamp::from_millis(2),
        resolved_at: None,
        recovered_at: None,
        end: None,
        title: None,
        runbook: None,
        labels: [].into(),
        affected: None,
        digest: None,
        opening_included: false,
        group: None,
        incident_url: String::new(),
        follow_up: None,
        is_partial: false,
        severity_increased: false,
        is_low_priority: false,
        output: None,
    }
}

async fn insert_channel(store: &Store, place: &Place, url: String) -> (OrganisationId, ChannelId) {
    let (_, keys) = place.make_keys(&place.url()).await;
    let (organisation, id) = (clock::new_id(), clock::new_id());
    let secret = SigningSecret::generate(&mut clock::rng());
    let channel = Channel {
        organisation_id: organisation,
        id,
        name: "hook".into(),
        config: ChannelConfig::Webhook(WebhookConfig { url }),
        sealed_config: None,
        sealed_secret: Some(secret.encrypt(&keys, organisation, id)),
        templates: Default::default(),
        signing: Default::default(),
        is_default: true,
        disabled_reason: None,
        failing_since: None,
        revision: 1,
        created_at: Timestamp::from_millis(1),
        remind_every: None,
        time_zone: None,
    };

    let mut tx = store.begin().await.unwrap();
    channels::insert(&mut tx, &channel).await.unwrap();
    tx.commit().await.unwrap();
    (organisation, id)
}

/// Enqueues new notifications, and expires the leases held by killed processes.
async fn put(
    store: &Store,
    (organisation_id, channel_id): (OrganisationId, ChannelId),
    numbers: std::ops::Range<usize>,
) {
    const ENDED: &str = "UPDATE deliveries SET lease_until = 0 WHERE lease_until IS NOT NULL";
    let mut tx = store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    tx.execute(ENDED, params![]).await.unwrap();
    for number in numbers {
        let (notice, id) = (notice(number), clock::new_id());
        let new =
            NewDelivery { organisation_id, id, channel_id, recipient: "", notice: &notice, now };
        assert!(deliveries::insert(&mut tx, &new).await.unwrap());
    }
    tx.commit().await.unwrap();
}

fn start(place: &Place) -> Program {
    place.serve(&["--roles", "notifier", "--set=egress.allow=127.0.0.0/8", "--set=log.level=info"])
}

/// Counts how often each notification ID was received, skipping the first `offset` requests.
fn arrived(receiver: &Receiver, from: usize) -> BTreeMap<String, usize> {
    let mut arrived = BTreeMap::new();
    for request in receiver.received().iter().skip(from) {
        *arrived.entry(request.header("webhook-id").to_owned()).or_default() += 1;
    }
    arrived
}

/// Kills the notifier `kills` times, each with `queue_len` notifications pending, and returns the
/// number of duplicate deliveries.
#[expect(clippy::print_stdout, reason = "the campaign's result")]
async fn repeated_after(kills: usize, waiting: usize) -> usize {
    let (place, receiver) = (Place::new(), Receiver::start([]).await);
    drop(place.serve(&[]));
    let store = Store::open(&place.url()).await.unwrap();
    let channel = insert_channel(&store, &place, receiver.url()).await;

    let (mut rng, mut made) = (StdRng::seed_from_u64(1), 0);
    for _ in 0..kills {
        let mut tx = store.read().await.unwrap();
        let pending = usize::try_from(deliveries::count_pending_and_dead(&mut tx).await.unwrap().0).unwrap();
        drop(tx);
        let more = waiting.saturating_sub(pending);
        put(&store, channel, made..made + more).await;
        made += more;

        let before = receiver.count(|_| true);
        let program = start(&place);
        // Wait for a random number of deliveries and then a random delay, so that the kill can hit
        // any stage of sending or recording a notification.
        let some = before + rng.random_range(0..=waiting);
        while receiver.count(|_| true) < some {
            tokio::task::yield_now().await;
        }
        for _ in 0..1 << rng.random_range(0..20) {
            std::hint::spin_loop();
        }
        drop(program);
        let of_this_one = arrived(&receiver, before);
        assert!(of_this_one.values().all(|times| *times == 1), "{of_this_one:?}");
    }

    put(&store, channel, 0..0).await;
    let _program = start(&place);
    while arrived(&receiver, 0).len() < made {
        tokio::task::yield_now().await;
    }
    let repeated = receiver.count(|_| true) - made;
    println!("{kills} kills, {waiting} waiting at each: {made} arrived, {repeated} of them again");
    repeated
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killed_at_any_moment_it_loses_nothing_and_repeats_only_what_was_under_way() {
    let kills = std::env::var("HYPERVERGE_TEST_KILLS").map_or(5, |text| text.parse().unwrap());
    assert!(repeated_after(kills, 1).await <= kills);
    assert!(repeated_after(kills, 10).await <= kills * 10);
}
