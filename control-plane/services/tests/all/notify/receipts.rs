//! Tests providers that accept a request even though the message is never delivered.

use crate::support::fixture::{
    Fixture, TEST_TIMINGS, escalated_notice, opened_notice, resolved_notice,
};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::notification::{ChannelConfig, ChannelKind, DeliveryState, Notice};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::{params, pipeline_health};
use hyperverge_test_servers::receiver::{MockReceiver, MockResponse};
use serde_json::{Value, json};

async fn create_channel(
    fixture: &Fixture,
    kind: ChannelKind,
    mut config: Value,
    receiver: &MockReceiver,
) -> ChannelId {
    config["url"] = json!(format!("http://127.0.0.1:{}", receiver.port));
    fixture.add_channel(ChannelConfig::parse(kind, config).unwrap()).await
}

#[tokio::test]
async fn undeliverable_message_is_dead_lettered_immediately() {
    let fixture = Fixture::new().await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let pushover = (ChannelKind::Pushover, json!({ "token": "a1", "user": "u1" }));
    let twilio = json!({ "account_sid": "AC1", "token": "t", "from": "+15550100000", "to": ["+15550100001"] });
    let twilio = (ChannelKind::Twilio, twilio);
    let queued_response = (201, r#"{"sid":"SM1","status":"queued"}"#);
    for ((kind, config), responses, expected_error) in [
        (
            &pushover,
            &[(200, r#"{"status":1,"info":"no active devices to send to"}"#)][..],
            Some("no active device"),
        ),
        (&pushover, &[(400, r#"{"message":"blank","status":0}"#)], Some("answered 400")),
        (
            &twilio,
            &[
                queued_response,
                (200, r#"{"status":"sent"}"#),
                (200, r#"{"status":"undelivered","error_code":30034}"#),
            ],
            Some("A2P"),
        ),
        (&twilio, &[queued_response, (200, r#"{"status":"delivered","error_code":null}"#)], None),
    ] {
        let receiver = MockReceiver::start(
            responses.iter().map(|(status, body)| MockResponse::Text(*status, body)),
        )
        .await;
        let channel = create_channel(&fixture, *kind, config.clone(), &receiver).await;
        let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;

        let finished_delivery =
            fixture.wait_until(id, |delivery| delivery.settled_at.is_some()).await;
        assert_eq!(
            finished_delivery.state,
            if expected_error.is_some() { DeliveryState::Dead } else { DeliveryState::Delivered }
        );
        assert!(
            finished_delivery
                .last_error
                .unwrap_or_default()
                .contains(expected_error.unwrap_or_default()),
            "{expected_error:?}"
        );
        assert_eq!(receiver.received().len(), responses.len());
        assert!(fixture.channel(channel).await.disabled_reason.is_none());
    }
}

#[tokio::test]
async fn opsgenie_alert_from_older_version_keeps_its_alias() {
    let fixture = Fixture::new().await;
    let receiver = MockReceiver::start([]).await;
    let incident = clock::new_id();
    let channel =
        create_channel(&fixture, ChannelKind::Opsgenie, json!({ "api_key": "k" }), &receiver).await;
    fixture.enqueue_one(channel, &opened_notice(incident)).await;
    let mut tx = fixture.shared.store.begin().await.unwrap();
    tx.execute("UPDATE deliveries SET revivals = NULL", params![]).await.unwrap();
    tx.commit().await.unwrap();

    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let resolution = Notice { event_number: 3, ..resolved_notice(incident) };
    for notice in [Notice { severity_increased: true, ..escalated_notice(incident) }, resolution] {
        let id = fixture.enqueue_one(channel, &notice).await;
        fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
    }

    let received = receiver.received();
    assert_eq!(received[0].json()["alias"], incident.to_string());
    for (request, action) in received[1..].iter().zip(["notes", "priority", "close"]) {
        assert!(
            request.request_line.contains(&format!("/alerts/{incident}/{action}?")),
            "{}",
            request.request_line
        );
    }
    assert_eq!(received.len(), 4);
}

#[tokio::test]
async fn watchdog_detects_failing_deliveries_until_one_succeeds() {
    let fixture = Fixture::new().await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let is_delivery_failing = async |offset: TimeDelta| {
        let mut tx = fixture.shared.store.read().await.unwrap();
        let now = tx.now().await.unwrap();
        pipeline_health::load(&mut tx, now + offset).await.unwrap().all_deliveries_failing
    };
    let failing_receiver = MockReceiver::start(vec![MockResponse::status(500); 99]).await;
    let healthy_receiver = MockReceiver::start([]).await;

    let id = fixture
        .enqueue_one(
            fixture.add_webhook(&failing_receiver.url()).await.0,
            &opened_notice(clock::new_id()),
        )
        .await;
    fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert_eq!(
        [
            is_delivery_failing(TimeDelta::ZERO).await,
            is_delivery_failing(TimeDelta::from_secs(121)).await
        ],
        [false, true]
    );

    let id = fixture
        .enqueue_one(
            fixture.add_webhook(&healthy_receiver.url()).await.0,
            &opened_notice(clock::new_id()),
        )
        .await;
    fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
    assert!(!is_delivery_failing(TimeDelta::from_secs(121)).await);
}

#[tokio::test]
async fn delayed_alert_does_not_reopen_resolved_incident_at_provider() {
    let fixture = Fixture::new().await;
    let incident = clock::new_id();
    const INSERT_INCIDENT: &str =
        "INSERT INTO incidents (organisation_id, id, subject_kind, subject_id,
            subject_name, state, verdict, scope, severity, summary, regions, started_at, opened_at,
            resolved_at, last_event, paged)
        VALUES ($1, $2, 'monitor', '1', 'shop', 'resolved', 'down', 'global', 'critical',
            'x', '[]', 1, 2, 1767323770000, 2, TRUE)";

    let mut queued_cases = Vec::new();
    for (kind, config, resolve_marker) in [
        (ChannelKind::Pagerduty, json!({ "routing_key": "k" }), r#""event_action":"resolve""#),
        (ChannelKind::Opsgenie, json!({ "api_key": "k" }), "/close?"),
        (ChannelKind::Alertmanager, json!({}), r#""endsAt":"2026-01-02T03:16:10"#),
    ] {
        let receiver = MockReceiver::start([]).await;
        let channel = create_channel(&fixture, kind, config, &receiver).await;
        queued_cases.push((
            fixture.enqueue_one(channel, &opened_notice(incident)).await,
            receiver,
            resolve_marker,
        ));
    }

    let mut tx = fixture.shared.store.begin().await.unwrap();
    tx.execute(INSERT_INCIDENT, params![fixture.organisation, incident]).await.unwrap();
    tx.execute("UPDATE deliveries SET created_at = created_at - 7200000", params![]).await.unwrap();
    tx.commit().await.unwrap();

    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    for (id, receiver, resolve_marker) in queued_cases {
        fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
        let request = &receiver.received()[0];
        assert!(
            request.request_line.contains(resolve_marker) || request.body.contains(resolve_marker),
            "{}",
            request.body
        );
    }
}
