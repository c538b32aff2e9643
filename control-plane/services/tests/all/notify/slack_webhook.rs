//! Tests the `slack_webhook` channel against a mock Slack server.

use crate::support::stage::{QUICK, Stage, notice, opened};
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::{DeliveryState, NoticeKind};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::notify::send_test;
use hyperverge_test_servers::receiver::{Answer, Receiver};
use serde_json::{Value, json};

const PATH: &str = "/services/T0123/B0456/abcdEFGH0123ijkl";

async fn slack(answers: &[(u16, &'static str)]) -> (Receiver, String) {
    let answers = answers.iter().map(|(status, word)| Answer::Text(*status, word));
    let receiver = Receiver::start(answers).await;
    let url = format!("http://127.0.0.1:{}{PATH}", receiver.port);
    (receiver, url)
}

/// Returns the text of each block in a message, in order.
fn texts(message: &Value) -> Vec<&str> {
    let blocks = message["blocks"].as_array().unwrap().iter();
    let text = blocks.map(|block| block.get("text").unwrap_or(&block["elements"][0]));
    text.map(|text| text["text"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn each_notice_is_a_message_that_explains_itself() {
    let stage = Stage::new().await;
    let (receiver, url) = slack(&[(200, "ok"); 3]).await;
    let channel = stage.slack_webhook(&url).await;
    let _running = stage.run(QUICK);
    let incident = clock::new_id();
    for (number, kind) in
        [NoticeKind::Opened, NoticeKind::Widened, NoticeKind::Resolved].into_iter().enumerate()
    {
        let number = i64::try_from(number).unwrap() + 1;
        let id = stage.tell_one(channel, &notice(incident, number, kind)).await;
        stage.until(id, |d| d.state == DeliveryState::Delivered).await;
    }

    let received = receiver.received();
    assert_eq!(received.len(), 3);
    assert_eq!(received[0].line, format!("POST {PATH} HTTP/1.1"));
    assert_eq!(received[0].header("content-type"), "application/json");
    assert_eq!(received[0].header("webhook-signature"), "", "Slack knows no signature");

    let message = received[0].json();
    let [headline, link, summary, regions, sender] = texts(&message)[..] else {
        panic!("{message}")
    };
    assert_eq!(headline, "[DOWN] checkout-api: connection refused, 3 of 3 regions");
    assert!(
        link.starts_with("<https://hv.example.com/incidents/7|Open the incident>  <"),
        "{link}"
    );
    for line in [
        "checkout-api is down everywhere",
        "Since: 2026-01-02 03:04:05 UTC",
        "Where: down in 3 of 3 regions",
        "Why: connection refused",
    ] {
        assert!(summary.lines().any(|one| one == line), "{line} in {summary}");
    }
    assert!(regions.contains("eu-west: down, it refused the connection"), "{regions}");
    assert!(sender.contains("HyperVerge"), "{sender}");
    let fallback = message["text"].as_str().unwrap();
    assert!(fallback.starts_with(headline) && fallback.contains(summary), "{fallback}");

    let headlines = received[1..].iter().map(|request| texts(&request.json())[0].to_owned());
    let expected = [
        "[DOWN] checkout-api: connection refused, 3 of 3 regions",
        "[RESOLVED] checkout-api: connection refused, 3 of 3 regions",
    ];
    assert_eq!(headlines.collect::<Vec<_>>(), expected);
}

#[tokio::test]
async fn texts_from_outside_mention_nobody_and_link_nowhere() {
    let stage = Stage::new().await;
    let (receiver, url) = slack(&[(200, "ok")]).await;
    let channel = stage.slack_webhook(&url).await;
    let _running = stage.run(QUICK);
    let mut notice = opened(clock::new_id());
    let hostile = "<!channel> <@U0123> <https://example.org|click> *a* & b";
    notice.summary = hostile.into();
    notice.subject.name = hostile.into();
    notice.regions[0].message = Some(hostile.into());
    let id = stage.tell_one(channel, &notice).await;
    stage.until(id, |d| d.state == DeliveryState::Delivered).await;

    let message = receiver.received()[0].json();
    let safe = "&lt;!channel&gt; &lt;@U0123&gt; &lt;https://example.org|click&gt; *a* &amp; b";
    for (index, text) in texts(&message).into_iter().enumerate() {
        assert_eq!(text.contains('<'), index == 1, "only our own link is markup: {text}");
    }
    assert!(texts(&message)[2].starts_with(safe), "{message}");
    assert!(!message["text"].as_str().unwrap().contains('<'));
    for block in message["blocks"].as_array().unwrap() {
        let text = block.get("text").unwrap_or(&block["elements"][0]);
        let is_link = text["text"].as_str().unwrap().starts_with("<https://hv.example.com/");
        assert_eq!(text["type"], if is_link { "mrkdwn" } else { "plain_text" });
    }
}

#[tokio::test]
async fn slacks_refusals_are_explained_and_final_ones_disable_the_channel() {
    let stage = Stage::new().await;
    let _running = stage.run(QUICK);
    for (status, word, why, is_final) in [
        (404, "no_service", "the webhook was deleted in Slack (Slack answered no_service)", true),
        (
            410,
            "channel_is_archived",
            "the Slack channel is archived (Slack answered channel_is_archived)",
            true,
        ),
        (
            400,
            "invalid_payload",
            "Slack cannot read the message (Slack answered invalid_payload)",
            false,
        ),
        (500, "rollup_error", "answered 500 Internal Server Error", false),
    ] {
        let (_receiver, url) = slack(&[(status, word)]).await;
        let channel = stage.slack_webhook(&url).await;
        let id = stage.tell_one(channel, &opened(clock::new_id())).await;
        let tried = stage.until(id, |d| d.last_error.is_some()).await;
        assert_eq!(tried.last_error.as_deref(), Some(why));
        let state = if is_final { DeliveryState::Dead } else { DeliveryState::Pending };
        assert_eq!(tried.state, state, "{word}");
        let disabled = stage.channel(channel).await.disabled_reason;
        assert_eq!(disabled.as_deref(), is_final.then_some(why));
    }
}

#[tokio::test]
async fn a_message_over_slacks_rate_waits_as_long_as_slack_asks() {
    let stage = Stage::new().await;
    let receiver = Receiver::start([
        Answer::Status(429, "retry-after: 30\r\n".into()),
        Answer::Text(200, "ok"),
    ])
    .await;
    let url = format!("http://127.0.0.1:{}{PATH}", receiver.port);
    let channel = stage.slack_webhook(&url).await;
    let running = stage.run(QUICK);
    let id = stage.tell_one(channel, &opened(clock::new_id())).await;
    let asked = stage.until(id, |d| d.last_error.is_some()).await;
    assert!(asked.next_at >= asked.created_at + TimeDelta::from_secs(30));
    running.stop().await;

    // Restart the notifier, because it keeps the channel's backoff in memory.
    let _running = stage.run(QUICK);
    stage.let_time_pass().await;
    stage.until(id, |d| d.state == DeliveryState::Delivered).await;
    assert_eq!(receiver.received().len(), 2);
}

#[tokio::test]
async fn a_test_message_says_that_nothing_is_wrong() {
    let stage = Stage::new().await;
    let (receiver, url) = slack(&[(200, "ok"), (404, "no_service")]).await;
    let channel = stage.slack_webhook(&url).await;
    let channel = stage.channel(channel).await;
    let tested = send_test(&stage.shared, &channel).await.unwrap();
    assert_eq!((tested.len(), tested[0].accepted), (1, true));
    let message = receiver.received()[0].json();
    let texts = texts(&message);
    assert!(texts[0].starts_with("[TEST] "), "{message}");
    assert_eq!(texts[1], "<http://127.0.0.1:4000/|Open HyperVerge>");
    assert!(texts[2].contains("Nothing is wrong"), "{message}");
    assert_eq!(message["unfurl_links"], json!(false));

    let refused = send_test(&stage.shared, &channel).await.unwrap();
    let why = "the webhook was deleted in Slack (Slack answered no_service)";
    assert_eq!(refused[0].error.as_deref(), Some(why));
}
