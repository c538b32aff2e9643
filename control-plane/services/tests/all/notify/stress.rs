//! Stress test: with many concurrent incidents, every channel receives every event once and in
//! order.
//!
//! `make test` uses a small number of incidents. `make campaign NAME=notifications` uses
//! `HYPERVERGE_TEST_INCIDENTS`.

use crate::notify::providers::{Provider, providers};
use crate::support::fixture::{Fixture, TEST_TIMINGS, notice, wait_for};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ChannelId, IncidentId};
use hyperverge_control_core::notification::{ChannelKind, Notice, NoticeKind};
use hyperverge_control_store::deliveries::{self, NewDelivery};
use hyperverge_test_servers::receiver::{MockReceiver, MockResponse, ReceivedRequest};
use std::collections::BTreeMap;

const KINDS: [NoticeKind; 3] = [NoticeKind::Opened, NoticeKind::Widened, NoticeKind::Resolved];

/// Prefix for the incident and event numbers in a message. Long enough not to occur in a link by
/// chance.
const MARKER: &str = "changenumber";

/// Reads a test size from an environment variable, falling back to `default`.
pub(crate) fn size_from_env(name: &str, default: usize) -> usize {
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}

/// Builds the notice for an incident event, with a marker in a field that every provider includes.
fn marked_notice(incident: IncidentId, number: usize, event: usize) -> Notice {
    let mut notice = notice(incident, i64::try_from(event).unwrap() + 1, KINDS[event]);
    notice.target = Some(format!("{MARKER}{number}e{event}"));
    notice
}

/// Extracts the incident number and event index from a request.
fn parse_marker(request: &ReceivedRequest, incidents: &BTreeMap<String, usize>) -> (usize, usize) {
    if let Some((_, rest)) = request.body.split_once(MARKER) {
        let end = rest.find(|c: char| !c.is_ascii_alphanumeric()).unwrap();
        let (number, event) = rest[..end].split_once('e').unwrap();
        return (number.parse().unwrap(), event.parse().unwrap());
    }

    // Paging providers resolve an alert by key alone, so look for the incident ID instead.
    let text = format!("{} {}", request.request_line, request.body);
    let mut words = text.split(|c: char| !c.is_ascii_hexdigit() && c != '-');
    let number = words.find_map(|word| incidents.get(word)).copied();
    (number.unwrap_or_else(|| panic!("no number in {text}")), 2)
}

/// Returns `true` if the request posts a new message rather than editing an earlier one.
fn is_new_message(request: &ReceivedRequest) -> bool {
    !request.request_line.starts_with("PATCH") && !request.request_line.contains("update")
}

async fn enqueue_all(fixture: &Fixture, channels: &[ChannelId], notices: &[Notice]) {
    let mut tx = fixture.shared.store.begin().await.unwrap();
    let now = tx.now().await.unwrap();
    for notice in notices {
        for channel_id in channels {
            let delivery = NewDelivery {
                organisation_id: fixture.organisation,
                id: clock::new_id(),
                channel_id: *channel_id,
                recipient: "",
                notice,
                now,
            };
            assert!(deliveries::insert(&mut tx, &delivery).await.unwrap());
        }
    }
    tx.commit().await.unwrap();
    fixture.shared.wake_signals.delivery.notify_one();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_channels_receive_events_once_and_in_order() {
    let incident_count = size_from_env("HYPERVERGE_TEST_INCIDENTS", 20);
    let fixture = Fixture::new().await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let mut receivers = Vec::new();
    let mut channels = Vec::new();
    for provider in providers() {
        let Provider { response: (status, body), kind, .. } = provider;
        // Allow two requests per event, because a provider may also edit the original message.
        let receiver =
            MockReceiver::start(vec![MockResponse::Text(status, body); incident_count * 6]).await;
        channels.push(fixture.add_channel(provider.channel_config(receiver.port)).await);
        receivers.push((kind, receiver));
    }

    let ids: Vec<IncidentId> = (0..incident_count).map(|_| clock::new_id()).collect();
    let numbers_by_id =
        ids.iter().enumerate().map(|(number, id)| (id.to_string(), number)).collect();
    let start = clock::monotonic();
    for (batch_index, batch) in ids.chunks(500).enumerate() {
        // Wait for each event to be delivered, so that an incident's alert and its recovery
        // notification aren't merged into one message.
        for event in 0..KINDS.len() {
            let notice = |(index, id): (usize, &IncidentId)| {
                marked_notice(*id, batch_index * 500 + index, event)
            };
            let notices: Vec<Notice> = batch.iter().enumerate().map(notice).collect();
            enqueue_all(&fixture, &channels, &notices).await;
            let expected = batch_index * 500 * KINDS.len() + batch.len() * (event + 1);
            for (_, receiver) in &receivers {
                wait_for(async || (receiver.count(is_new_message) >= expected).then_some(())).await;
            }
        }
    }
    let elapsed = start.elapsed();

    for (kind, receiver) in &receivers {
        let received = receiver.received();
        let mut next_event = vec![0; incident_count];
        for request in received.iter().filter(|request| is_new_message(request)) {
            let (number, event) = parse_marker(request, &numbers_by_id);
            assert_eq!(event, next_event[number], "{kind}, incident {number}");
            next_event[number] += 1;
        }
        assert!(next_event.iter().all(|count| *count == KINDS.len()), "{kind}");
    }

    let deliveries = incident_count * KINDS.len() * receivers.len();
    let rate = deliveries as f64 / elapsed.as_secs_f64();
    println!(
        "{incident_count} incidents, {deliveries} notifications in {elapsed:.1?}: {rate:.0}/s"
    );
    assert!(receivers.iter().any(|(kind, _)| *kind == ChannelKind::Slack));
}
