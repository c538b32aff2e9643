//! Stress test: with many concurrent incidents, every channel receives every event once and in
//! order.
//!
//! `make test` uses a small number of incidents. `make campaign NAME=notifications` uses
//! `HYPERVERGE_TEST_INCIDENTS`.

use crate::notify::providers::{Provider, providers};
use crate::support::stage::{QUICK, Stage, notice, wait_for};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ChannelId, IncidentId};
use hyperverge_control_core::notification::{ChannelKind, Notice, NoticeKind};
use hyperverge_control_store::deliveries::{self, NewDelivery};
use hyperverge_test_servers::receiver::{Answer, Received, Receiver};
use std::collections::BTreeMap;

const KINDS: [NoticeKind; 3] = [NoticeKind::Opened, NoticeKind::Widened, NoticeKind::Resolved];

/// Prefix for the incident and event numbers in a message. Long enough not to occur in a link by
/// chance.
const MARK: &str = "changenumber";

/// Reads a test size from an environment variable, falling back to `default`.
pub(crate) fn wanted(name: &str, few: usize) -> usize {
    std::env::var(name).map_or(few, |text| text.parse().unwrap())
}

/// Builds the notice for an incident event, with a marker in a field that every provider includes.
fn change(incident: IncidentId, number: usize, event: usize) -> Notice {
    let mut notice = notice(incident, i64::try_from(event).unwrap() + 1, KINDS[event]);
    notice.target = Some(format!("{MARK}{number}e{event}"));
    notice
}

/// Extracts the incident number and event index from a request.
fn notified(request: &Received, incidents: &BTreeMap<String, usize>) -> (usize, usize) {
    if let Some((_, rest)) = request.body.split_once(MARK) {
        let end = rest.find(|c: char| !c.is_ascii_alphanumeric()).unwrap();
        let (number, event) = rest[..end].split_once('e').unwrap();
        return (number.parse().unwrap(), event.parse().unwrap());
    }

    // Paging providers resolve an alert by key alone, so look for the incident ID instead.
    let text = format!("{} {}", request.line, request.body);
    let mut words = text.split(|c: char| !c.is_ascii_hexdigit() && c != '-');
    let known = words.find_map(|word| incidents.get(word)).copied();
    (known.unwrap_or_else(|| panic!("no number in {text}")), 2)
}

/// Returns `true` if the request posts a new message rather than editing an earlier one.
fn is_message(request: &Received) -> bool {
    !request.line.starts_with("PATCH") && !request.line.contains("update")
}

async fn put(stage: &Stage, channels: &[ChannelId], notices: &[Notice]) {
    let mut tx = stage.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    for notice in notices {
        for channel_id in channels {
            let new = NewDelivery {
                organisation_id: stage.organisation,
                id: clock::new_id(),
                channel_id: *channel_id,
                recipient: "",
                notice,
                now,
            };
            assert!(deliveries::insert(&mut tx, &new).await.unwrap());
        }
    }
    tx.commit().await.unwrap();
    stage.shared.wake.delivery.notify_one();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_channel_gets_every_change_once_and_in_order() {
    let incidents = wanted("HYPERVERGE_TEST_INCIDENTS", 20);
    let stage = Stage::new().await;
    let _running = stage.run(QUICK);
    let (mut receivers, mut channels) = (Vec::new(), Vec::new());
    for provider in providers() {
        let Provider { answer: (status, body), kind, .. } = provider;
        // Allow two requests per event, because a provider may also edit the original message.
        let receiver = Receiver::start(vec![Answer::Text(status, body); incidents * 6]).await;
        channels.push(stage.configured(provider.read(receiver.port)).await);
        receivers.push((kind, receiver));
    }

    let ids: Vec<IncidentId> = (0..incidents).map(|_| clock::new_id()).collect();
    let by_id = ids.iter().enumerate().map(|(number, id)| (id.to_string(), number)).collect();
    let began = clock::monotonic();
    for (batch, some) in ids.chunks(500).enumerate() {
        // Wait for each event to be delivered, so that the opening and resolution aren't merged
        // into one message.
        for event in 0..KINDS.len() {
            let notice =
                |(index, id): (usize, &IncidentId)| change(*id, batch * 500 + index, event);
            let notices: Vec<Notice> = some.iter().enumerate().map(notice).collect();
            put(&stage, &channels, &notices).await;
            let expected = batch * 500 * KINDS.len() + some.len() * (event + 1);
            for (_, receiver) in &receivers {
                wait_for(async || (receiver.count(is_message) >= expected).then_some(())).await;
            }
        }
    }
    let took = began.elapsed();

    for (kind, receiver) in &receivers {
        let received = receiver.received();
        let mut next = vec![0; incidents];
        for request in received.iter().filter(|one| is_message(one)) {
            let (number, event) = notified(request, &by_id);
            assert_eq!(event, next[number], "{kind}, incident {number}");
            next[number] += 1;
        }
        assert!(next.iter().all(|notified| *notified == KINDS.len()), "{kind}");
    }

    let deliveries = incidents * KINDS.len() * receivers.len();
    let rate = deliveries as f64 / took.as_secs_f64();
    println!("{incidents} incidents, {deliveries} notifications in {took:.1?}: {rate:.0}/s");
    assert!(receivers.iter().any(|(kind, _)| *kind == ChannelKind::Slack));
}
