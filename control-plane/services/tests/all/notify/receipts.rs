//! Tests providers that accept a request even though the message is never delivered.

use crate::support::stage::{QUICK, Stage, opened, resolved, widened};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::notification::{ChannelConfig, ChannelKind, DeliveryState, Notice};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::{params, pulse};
use hyperverge_test_servers::receiver::{Answer, Receiver};
use serde_json::{Value, json};

async fn channel(
    stage: &Stage,
    kind: ChannelKind,
    mut config: Value,
    receiver: &Receiver,
) -> ChannelId {
    config["url"] = json!(format!("http://127.0.0.1:{}", receiver.port));
    stage.configured(ChannelConfig::parse(kind, config).unwrap()).await
}

#[tokio::test]
async fn message_that_reaches_nobody_is_a_dead_letter_at_once() {
    let stage = Stage::new().await;
    let _running = stage.run(QUICK);
    let pushover = (ChannelKind::Pushover, json!({ "token": "a1", "user": "u1" }));
    let twilio = json!({ "account_sid": "AC1", "token": "t", "from": "+15550100000", "to": ["+15550100001"] });
    let (twilio, queued) =
        ((ChannelKind::Twilio, twilio), (201, r#"{"sid":"SM1","status":"queued"}"#));
    for ((kind, config), answers, why) in [
        (
            &pushover,
            &[(200, r#"{"status":1,"info":"no active devices to send to"}"#)][..],
            Some("no active device"),
        ),
        (&pushover, &[(400, r#"{"message":"blank","status":0}"#)], Some("answered 400")),
        (
            &twilio,
            &[
                queued,
                (200, r#"{"status":"sent"}"#),
                (200, r#"{"status":"undelivered","error_code":30034}"#),
            ],
            Some("A2P"),
        ),
        (&twilio, &[queued, (200, r#"{"status":"delivered","error_code":null}"#)], None),
    ] {
        let receiver =
            Receiver::start(answers.iter().map(|(status, body)| Answer::Text(*status, body))).await;
        let channel = channel(&stage, *kind, config.clone(), &receiver).await;
        let id = stage.tell_one(channel, &opened(clock::new_id())).await;

        let settled = stage.until(id, |it| it.settled_at.is_some()).await;
        assert_eq!(
            settled.state,
            if why.is_some() { DeliveryState::Dead } else { DeliveryState::Delivered }
        );
        assert!(
            settled.last_error.unwrap_or_default().contains(why.unwrap_or_default()),
            "{why:?}"
        );
        assert_eq!(receiver.received().len(), answers.len());
        assert!(stage.channel(channel).await.disabled_reason.is_none());
    }
}

#[tokio::test]
async fn opsgenie_alert_of_an_older_version_keeps_its_alias() {
    let (stage, receiver, incident) =
        (Stage::new().await, Receiver::start([]).await, clock::new_id());
    let channel =
        channel(&stage, ChannelKind::Opsgenie, json!({ "api_key": "k" }), &receiver).await;
    stage.tell_one(channel, &opened(incident)).await;
    let mut tx = stage.shared.store.begin().await.unwrap();
    tx.execute("UPDATE deliveries SET revivals = NULL", params![]).await.unwrap();
    tx.commit().await.unwrap();

    let _running = stage.run(QUICK);
    let end = Notice { event_number: 3, ..resolved(incident) };
    for notice in [Notice { severity_increased: true, ..widened(incident) }, end] {
        let id = stage.tell_one(channel, &notice).await;
        stage.until(id, |it| it.state == DeliveryState::Delivered).await;
    }

    let received = receiver.received();
    assert_eq!(received[0].json()["alias"], incident.to_string());
    for (request, action) in received[1..].iter().zip(["notes", "priority", "close"]) {
        assert!(
            request.line.contains(&format!("/alerts/{incident}/{action}?")),
            "{}",
            request.line
        );
    }
    assert_eq!(received.len(), 4);
}

#[tokio::test]
async fn nobody_is_reached_until_a_receiver_accepts_something() {
    let stage = Stage::new().await;
    let _running = stage.run(QUICK);
    let reaches_nobody = async |later: TimeDelta| {
        let mut tx = stage.shared.store.read().await.unwrap();
        let now = tx.now().await.unwrap();
        pulse::load(&mut tx, now + later).await.unwrap().all_deliveries_failing
    };
    let (broken, working) =
        (Receiver::start(vec![Answer::status(500); 99]).await, Receiver::start([]).await);

    let id = stage.tell_one(stage.webhook(&broken.url()).await.0, &opened(clock::new_id())).await;
    stage.until(id, |it| it.last_error.is_some()).await;
    assert_eq!(
        [reaches_nobody(TimeDelta::ZERO).await, reaches_nobody(TimeDelta::from_secs(121)).await],
        [false, true]
    );

    let id = stage.tell_one(stage.webhook(&working.url()).await.0, &opened(clock::new_id())).await;
    stage.until(id, |it| it.state == DeliveryState::Delivered).await;
    assert!(!reaches_nobody(TimeDelta::from_secs(121)).await);
}

#[tokio::test]
async fn late_opening_opens_no_alert_that_is_over() {
    let (stage, incident) = (Stage::new().await, clock::new_id());
    const INCIDENT: &str = "INSERT INTO incidents (organisation_id, id, subject_kind, subject_id,
            subject_name, state, verdict, scope, severity, summary, regions, started_at, opened_at,
            resolved_at, last_event, paged)
        VALUES ($1, $2, 'monitor', '1', 'shop', 'resolved', 'down', 'global', 'critical',
            'x', '[]', 1, 2, 1767323770000, 2, TRUE)";

    let mut sent = Vec::new();
    for (kind, config, end) in [
        (ChannelKind::Pagerduty, json!({ "routing_key": "k" }), r#""event_action":"resolve""#),
        (ChannelKind::Opsgenie, json!({ "api_key": "k" }), "/close?"),
        (ChannelKind::Alertmanager, json!({}), r#""endsAt":"2026-01-02T03:16:10"#),
    ] {
        let receiver = Receiver::start([]).await;
        let channel = channel(&stage, kind, config, &receiver).await;
        sent.push((stage.tell_one(channel, &opened(incident)).await, receiver, end));
    }

    let mut tx = stage.shared.store.begin().await.unwrap();
    tx.execute(INCIDENT, params![stage.organisation, incident]).await.unwrap();
    tx.execute("UPDATE deliveries SET created_at = created_at - 7200000", params![]).await.unwrap();
    tx.commit().await.unwrap();

    let _running = stage.run(QUICK);
    for (id, receiver, end) in sent {
        stage.until(id, |it| it.state == DeliveryState::Delivered).await;
        let request = &receiver.received()[0];
        assert!(request.line.contains(end) || request.body.contains(end), "{}", request.body);
    }
}
