//! Tests the webhook channel against well-behaved and misbehaving receivers.

use crate::support::fixture::{Fixture, TEST_TIMINGS, notice, opened_notice};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::EgressSettings;
use hyperverge_control_core::notification::{DeliveryState, NoticeKind, NoticeRegion};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::notify::{Connector, DeliveryTimings};
use hyperverge_test_servers::receiver::{MockReceiver, MockResponse, spawn_silent_server};
use std::sync::Arc;
use std::time::Duration;

#[tokio::test]
async fn failed_delivery_retries_with_same_id_until_accepted() {
    let fixture = Fixture::new().await;
    let receiver = MockReceiver::start([
        MockResponse::status(500),
        MockResponse::Disconnect,
        MockResponse::status(404),
    ])
    .await;
    let (channel, _) = fixture.add_webhook(&receiver.url()).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let first_attempt = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert_eq!(first_attempt.last_error.as_deref(), Some("HTTP 500 Internal Server Error"));
    assert!(
        first_attempt.next_at >= first_attempt.created_at + TimeDelta::from_secs(5),
        "by the schedule"
    );
    assert!(fixture.channel(channel).await.failing_since.is_some());
    assert!(!first_attempt.outcome_unknown, "it was answered");

    fixture.skip_retry_delays().await;
    let second_attempt = fixture
        .wait_until(id, |delivery| {
            delivery.attempts == 2 && delivery.next_at > Timestamp::UNIX_EPOCH
        })
        .await;
    assert!(second_attempt.outcome_unknown, "sent, and nobody said");
    fixture.skip_retry_delays().await;
    let third_attempt = fixture
        .wait_until(id, |delivery| {
            delivery.attempts == 3 && delivery.next_at > Timestamp::UNIX_EPOCH
        })
        .await;
    assert!(third_attempt.outcome_unknown, "the second attempt may still have arrived");

    fixture.skip_retry_delays().await;
    fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
    assert_eq!(fixture.channel(channel).await.failing_since, None);
    let received = receiver.received();
    assert_eq!(received.len(), 4);
    for request in &received {
        assert_eq!(request.header("webhook-id"), id.to_string());
    }
}

#[tokio::test]
async fn retry_after_pauses_all_deliveries_to_channel() {
    let fixture = Fixture::new().await;
    let rate_limit_response = MockResponse::Status(429, "retry-after: 300\r\n".into());
    let receiver = MockReceiver::start([rate_limit_response]).await;
    let other_receiver = MockReceiver::start([]).await;
    let (channel, _) = fixture.add_webhook(&receiver.url()).await;
    let (other_channel, _) = fixture.add_webhook(&other_receiver.url()).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let throttled_delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert!(throttled_delivery.next_at >= throttled_delivery.created_at + TimeDelta::from_mins(5));

    let paused_delivery = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let other_delivery = fixture.enqueue_one(other_channel, &opened_notice(clock::new_id())).await;
    fixture.wait_until(other_delivery, |delivery| delivery.state == DeliveryState::Delivered).await;
    assert_eq!(fixture.delivery(paused_delivery).await.attempts, 0);
    assert_eq!(receiver.received().len(), 1);
}

#[tokio::test]
async fn http_410_disables_channel_and_fails_later_deliveries() {
    let fixture = Fixture::new().await;
    let receiver = MockReceiver::start([MockResponse::status(410)]).await;
    let (channel, _) = fixture.add_webhook(&receiver.url()).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Dead).await;
    let disabled_reason = fixture.channel(channel).await.disabled_reason;
    assert_eq!(disabled_reason.as_deref(), Some("HTTP 410 Gone"));

    let later_id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let dead_letter =
        fixture.wait_until(later_id, |delivery| delivery.state == DeliveryState::Dead).await;
    let expected_error = "the channel is disabled: HTTP 410 Gone";
    assert_eq!(dead_letter.last_error.as_deref(), Some(expected_error));
    assert_eq!(receiver.received().len(), 1);
}

#[tokio::test]
async fn redirect_fails_and_is_not_followed() {
    let fixture = Fixture::new().await;
    let redirect_target = MockReceiver::start([]).await;
    let location_header = format!("location: {}\r\n", redirect_target.url());
    let receiver = MockReceiver::start([MockResponse::Status(307, location_header)]).await;
    let (channel, _) = fixture.add_webhook(&receiver.url()).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let failed_delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert!(failed_delivery.last_error.unwrap().contains("redirects are not followed"));
    assert_eq!(redirect_target.received().len(), 0);
}

#[tokio::test]
async fn infinite_response_body_does_not_block_webhook_delivery() {
    let fixture = Fixture::new().await;
    let receiver =
        MockReceiver::start([MockResponse::InfiniteBody(500), MockResponse::InfiniteBody(200)])
            .await;
    let (channel, _) = fixture.add_webhook(&receiver.url()).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let failed_delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert_eq!(failed_delivery.last_error.as_deref(), Some("HTTP 500 Internal Server Error"));
    fixture.skip_retry_delays().await;
    fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
}

/// Asserts that a delivery to `url` fails with `expected_error` before anything is sent.
async fn assert_not_sent(fixture: &Fixture, url: &str, expected_error: &str) {
    let (channel, _) = fixture.add_webhook(url).await;
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let failed_delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    let error = failed_delivery.last_error.expect("an error");
    assert!(error.contains(expected_error), "{url}: {error}");
    assert!(!failed_delivery.outcome_unknown, "{url}: nothing was sent");
}

#[tokio::test]
async fn egress_rules_block_forbidden_destinations() {
    let (port, listener) = spawn_silent_server().await;
    let fixture = Fixture::new().await;
    fixture.configure(|settings| settings.egress.allow.clear());
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    for origin in
        ["https://127.0.0.1", "http://127.0.0.1", "http://[::ffff:127.0.0.1]", "https://localhost"]
    {
        let url = format!("{origin}:{port}/hook");
        assert_not_sent(&fixture, &url, "add it to [egress] allow").await;
    }
    assert_eq!(listener.connections(), 0);
}

/// Only evaluates the rules, so no socket is opened even if a rule is broken.
#[tokio::test]
async fn egress_rules_reject_private_metadata_and_plain_http_urls() {
    let allow = vec!["127.0.0.0/8".parse().unwrap()];
    let connector = Connector::new(allow, &EgressSettings::default(), Arc::default()).unwrap();
    for (url, expected_error) in [
        ("https://10.0.0.1/hook", "add it to [egress] allow"),
        ("http://169.254.169.254/latest/meta-data/", "metadata address"),
        ("http://[::ffff:169.254.169.254]/", "metadata address"),
        ("http://93.184.215.14/hook", "use HTTPS or add the address to [egress] allow"),
    ] {
        let error = connector.resolve_url(&url.parse().unwrap()).await.expect_err(url);
        assert!(error.to_string().contains(expected_error), "{url}: {error}");
    }
}

#[tokio::test]
async fn unknown_host_is_reported_as_dns_failure() {
    let fixture = Fixture::new().await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    assert_not_sent(&fixture, "https://does-not-exist.invalid/hook", "DNS lookup for").await;
}

#[tokio::test]
async fn oversized_body_is_truncated_below_20_kb() {
    let fixture = Fixture::new().await;
    let receiver = MockReceiver::start([]).await;
    let (channel, _) = fixture.add_webhook(&receiver.url()).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let mut large_notice = notice(clock::new_id(), 1, NoticeKind::Opened);
    large_notice.summary = "\u{1}\"".repeat(5_000);
    large_notice.target = Some(format!("https://example.com/{}", "\"".repeat(2_000)));
    large_notice.regions = (0..64)
        .map(|index| NoticeRegion {
            region: format!("{index:03}{}", "r".repeat(60)),
            message: Some("\"\\".repeat(256)),
            ..large_notice.regions[0].clone()
        })
        .collect();

    let id = fixture.enqueue_one(channel, &large_notice).await;
    fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
    let received = receiver.received();
    assert!(received[0].body.len() < 20_000, "{} bytes", received[0].body.len());
    assert_eq!(received[0].json()["data"]["truncated"], true);
    assert_eq!(received[0].json()["data"]["regions"].as_array().unwrap().len(), 64);
}

#[tokio::test]
async fn hung_receiver_times_out_with_unknown_outcome() {
    let fixture = Fixture::new().await;
    let receiver = MockReceiver::start([MockResponse::Hang]).await;
    let (channel, _) = fixture.add_webhook(&receiver.url()).await;
    let _notifier = fixture.spawn_notifier(DeliveryTimings {
        http_timeout: Duration::from_millis(200),
        ..TEST_TIMINGS
    });
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let timed_out_delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert_eq!(timed_out_delivery.last_error.as_deref(), Some("no response within 0.2s"));
    assert!(
        timed_out_delivery.outcome_unknown && timed_out_delivery.state == DeliveryState::Pending
    );
}
