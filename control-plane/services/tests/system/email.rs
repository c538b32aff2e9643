//! Tests the email channel against a real SMTP server.

use crate::support::fixture::{Fixture, TEST_TIMINGS, opened_notice, resolved_notice, wait_for};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::{Secret, Settings};
use hyperverge_control_core::notification::limits::MAX_REJECTED_ATTEMPTS;
use hyperverge_control_core::notification::{ChannelConfig, DeliveryState, EmailConfig};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::notify::{DeliveryTimings, send_test};
use hyperverge_control_store::channels;
use hyperverge_test_servers::python::{self, SmtpServer};
use hyperverge_test_servers::receiver::spawn_silent_server;
use std::collections::BTreeSet;
use std::time::Duration;

async fn setup(server: &SmtpServer) -> Fixture {
    Fixture::with_smtp(&format!("smtp://127.0.0.1:{}", server.port)).await
}

#[tokio::test]
async fn recovery_email_is_threaded_under_each_recipients_alert() {
    let mut server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture.add_email_channel(&["ann@example.com", "ben@example.com"]).await;
    let notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let incident = clock::new_id();

    let alert_ids = fixture.enqueue(channel, &opened_notice(incident)).await;
    let mut recipients = BTreeSet::new();
    for _ in 0..2 {
        let email = server.next_email().await;
        let header = |name: &str| email.headers[name].as_str().unwrap_or_default().to_owned();
        assert_eq!(header("to"), email.to, "an envelope of its own");
        assert_eq!(header("from"), "HyperVerge <hv@example.org>");
        assert_eq!(header("subject"), "[DOWN] checkout-api: connection refused in all 3 regions");
        assert_eq!(header("auto-submitted"), "auto-generated");
        let index = usize::from(email.to.starts_with("ben"));
        assert_eq!(header("message-id"), format!("<{}@example.org>", alert_ids[index]));
        for expected in [
            "https://api.example.com/health",
            "2 Jan 2026, 03:04 UTC",
            "eu-west",
            "connection refused",
            "https://hv.example.com/incidents/7",
        ] {
            assert!(email.text.contains(expected), "{expected} in\n{}", email.text);
            assert!(email.html.contains(expected), "{expected} in\n{}", email.html);
        }
        recipients.insert(email.to);
    }
    assert_eq!(recipients.len(), 2);
    for id in &alert_ids {
        fixture.wait_until(*id, |delivery| delivery.state == DeliveryState::Delivered).await;
    }

    let resolution_ids = fixture.enqueue(channel, &resolved_notice(incident)).await;
    for _ in 0..2 {
        let email = server.next_email().await;
        let header = |name: &str| email.headers[name].as_str().unwrap_or_default().to_owned();
        assert_eq!(
            header("subject"),
            "[RESOLVED] checkout-api: recovered after 12m 5s (connection refused)"
        );
        let index = usize::from(email.to.starts_with("ben"));
        assert_eq!(header("message-id"), format!("<{}@example.org>", resolution_ids[index]));
        assert_eq!(header("in-reply-to"), format!("<{}@example.org>", alert_ids[index]));
        assert!(email.text.contains("Ended:    2 Jan 2026, 03:16 UTC"), "{}", email.text);
    }
    for id in &resolution_ids {
        fixture.wait_until(*id, |delivery| delivery.state == DeliveryState::Delivered).await;
    }

    notifier.stop().await;
    assert_eq!(python::remaining_output(server).await, "", "no mail more");
}

/// Simulates a deployment that restarts services one after another.
#[tokio::test]
async fn emails_beyond_rate_limit_are_merged_into_summary() {
    let mut server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture.add_email_channel(&["ann@example.com"]).await;
    let notifier = fixture.spawn_notifier(TEST_TIMINGS);
    for number in 1..=8 {
        let mut notice = opened_notice(clock::new_id());
        notice.subject.name = format!("service-{number}");
        fixture.enqueue_rate_limited(channel, &notice).await;
    }
    for _ in 0..5 {
        let subject = server.next_email().await.headers["subject"].to_string();
        assert!(subject.contains("[DOWN] service-"), "{subject}");
    }

    fixture.skip_summary_window().await;
    let summary = server.next_email().await;
    assert_eq!(summary.headers["subject"], "[SUMMARY] 3 open incidents");
    for number in 6..=8 {
        let line = format!("[DOWN] service-{number}: connection refused");
        assert!(summary.text.contains(&line), "{line} in\n{}", summary.text);
    }
    notifier.stop().await;
    assert_eq!(python::remaining_output(server).await, "", "no mail more");
}

#[tokio::test]
async fn smtp_server_change_applies_immediately() {
    let mut server = SmtpServer::start().await;
    let fixture = Fixture::new().await;
    let channel = fixture.add_email_channel(&["ann@example.com"]).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;

    let mut settings = Settings::clone(&fixture.shared.settings());
    settings.mail.smtp_url = Secret::new(format!("smtp://127.0.0.1:{}", server.port));
    fixture.shared.set_settings(settings);
    fixture.skip_retry_delays().await;
    assert_eq!(server.next_email().await.to, "ann@example.com");
}

#[tokio::test]
async fn rejected_recipient_does_not_affect_others() {
    let mut server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture
        .add_email_channel(&["nobody@example.com", "later@example.com", "ann@example.com"])
        .await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let ids = fixture.enqueue(channel, &opened_notice(clock::new_id())).await;
    assert_eq!(server.next_email().await.to, "ann@example.com");
    for (id, code) in [(ids[0], "550"), (ids[1], "451")] {
        let failed_delivery =
            fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
        assert!(failed_delivery.last_error.as_ref().unwrap().contains(code), "{failed_delivery:?}");
        assert!(!failed_delivery.outcome_unknown, "it was never handed over");
        assert_eq!(failed_delivery.state, DeliveryState::Pending);
    }
}

#[tokio::test]
async fn daily_quota_error_is_retried() {
    let server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture.add_email_channel(&["quota@example.com"]).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let retry_loop = wait_for(async || {
        fixture.skip_retry_delays().await;
        let delivery = fixture.delivery(id).await;
        let is_dead = delivery.state == DeliveryState::Dead;
        (is_dead || delivery.attempts > MAX_REJECTED_ATTEMPTS + 1).then_some(delivery)
    });
    let delivery = retry_loop.await;
    assert_eq!(delivery.state, DeliveryState::Pending);
    assert!(delivery.last_error.unwrap().contains("5.4.5"));
}

#[tokio::test]
async fn smtp_disconnect_after_message_body_leaves_outcome_unknown() {
    let mut server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture.add_email_channel(&["hangup@example.com"]).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    server.next_email().await;
    let delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert!(delivery.outcome_unknown && delivery.state == DeliveryState::Pending);
    fixture.skip_retry_delays().await;
    let resent = server.next_email().await;
    assert_eq!(resent.headers["message-id"], format!("<{id}@example.org>"), "the same id again");
}

#[tokio::test]
async fn slow_smtp_server_does_not_cause_duplicate_email() {
    let mut server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture.add_email_channel(&["slow@example.com"]).await;
    let timings = DeliveryTimings { lease: Duration::from_secs(3), ..TEST_TIMINGS };
    let notifiers = [fixture.spawn_notifier(timings), fixture.spawn_notifier(timings)];
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    server.next_email().await;

    let initial_expiry = fixture.lease_expiry(id).await;
    // Wait a full lease period. Without lease renewal, the other notifier would take over the
    // delivery.
    wait_for(async || {
        (fixture.lease_expiry(id).await
            > initial_expiry.map(|expiry| expiry + TimeDelta::from_secs(3)))
        .then_some(())
    })
    .await;
    server.accept_slow_email().await;
    let delivered =
        fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
    assert_eq!(delivered.attempts, 1);
    for notifier in notifiers {
        notifier.stop().await;
    }
    assert_eq!(python::remaining_output(server).await, "", "no second copy");
}

#[tokio::test]
async fn smtp_greeting_timeout_records_email_as_not_sent() {
    let (port, peer) = spawn_silent_server().await;
    let fixture = Fixture::with_smtp(&format!("smtp://127.0.0.1:{port}")).await;
    let channel = fixture.add_email_channel(&["ann@example.com"]).await;
    let _notifier = fixture.spawn_notifier(DeliveryTimings {
        email_timeout: Duration::from_millis(200),
        ..TEST_TIMINGS
    });
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let timed_out_delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert!(!timed_out_delivery.outcome_unknown, "{timed_out_delivery:?}");
    wait_for(async || (peer.connections() == 1).then_some(())).await;
}

#[tokio::test]
async fn untrusted_text_cannot_inject_headers_html_or_commands() {
    let mut server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture.add_email_channel(&["ann@example.com"]).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let mut malicious_notice = opened_notice(clock::new_id());
    malicious_notice.subject.name = "x\r\nBcc: everybody@example.com".into();
    malicious_notice.summary = "<img src=x onerror=alert(1)>\r\n.\r\nMAIL FROM:<a@b>".into();
    malicious_notice.regions[0].message = Some("\r\n.\r\nQUIT\r\n".into());
    fixture.enqueue_one(channel, &malicious_notice).await;

    let email = server.next_email().await;
    assert_eq!(email.to, "ann@example.com");
    assert!(email.headers.get("bcc").is_none());
    assert!(!email.html.contains("<img"));
    assert!(email.text.contains("eu-west: down (. QUIT)"), "{}", email.text);
}

#[tokio::test]
async fn test_email_reports_result_per_recipient() {
    let mut server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture.add_email_channel(&["ann@example.com", "nobody@example.com"]).await;
    let results = send_test(&fixture.shared, &fixture.channel(channel).await).await.unwrap();
    assert!(results[0].accepted && !results[1].accepted);
    assert!(results[1].error.as_ref().unwrap().contains("550"));
    let email = server.next_email().await;
    assert!(email.headers["subject"].as_str().unwrap().starts_with("[TEST]"));
    assert!(email.text.contains("This is a test"));
}

#[tokio::test]
async fn removed_recipient_does_not_receive_queued_email() {
    let mut server = SmtpServer::start().await;
    let fixture = setup(&server).await;
    let channel = fixture.add_email_channel(&["ann@example.com", "ben@example.com"]).await;
    let ids = fixture.enqueue(channel, &opened_notice(clock::new_id())).await;
    let mut updated_channel = fixture.channel(channel).await;
    let to = vec!["ben@example.com".to_owned()];
    updated_channel.config = ChannelConfig::Email(EmailConfig { to });
    let mut tx = fixture.shared.store.begin().await.unwrap();
    assert!(channels::update(&mut tx, &updated_channel, 1).await.unwrap());
    tx.commit().await.unwrap();

    let notifier = fixture.spawn_notifier(TEST_TIMINGS);
    assert_eq!(server.next_email().await.to, "ben@example.com");
    let dead_letter =
        fixture.wait_until(ids[0], |delivery| delivery.state == DeliveryState::Dead).await;
    assert_eq!(
        dead_letter.last_error.as_deref(),
        Some("the recipient was removed from the channel")
    );
    notifier.stop().await;
    assert_eq!(python::remaining_output(server).await, "");
}

#[tokio::test]
async fn password_login_requires_trusted_certificate() {
    let certified_key = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let certificate = dir.path().join("cert.pem");
    let key = dir.path().join("key.pem");
    std::fs::write(&certificate, certified_key.cert.pem()).unwrap();
    std::fs::write(&key, certified_key.signing_key.serialize_pem()).unwrap();
    for (tls_mode, scheme, query) in
        [("at once", "smtps", ""), ("STARTTLS", "smtp", "?tls=required")]
    {
        let mut server = SmtpServer::start_with(&[
            ("SMTP_CERTIFICATE", certificate.to_str().unwrap()),
            ("SMTP_KEY", key.to_str().unwrap()),
            ("SMTP_TLS", tls_mode),
            ("SMTP_PASSWORD", "p@ss"),
        ])
        .await;
        let port = server.port;
        let url = format!("{scheme}://ann%40example.com:p%40ss@localhost:{port}{query}");
        let fixture = Fixture::with_smtp(&url).await;
        let channel = fixture.add_email_channel(&["ben@example.com"]).await;
        let notifier_without_ca = fixture.spawn_notifier(TEST_TIMINGS);
        let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
        let error = fixture
            .wait_until(id, |delivery| delivery.last_error.is_some())
            .await
            .last_error
            .unwrap();
        assert!(error.starts_with("TLS handshake with localhost failed"), "{tls_mode}: {error}");
        assert!(error.contains("add the CA to [tls] ca_file"), "{tls_mode}: {error}");
        notifier_without_ca.stop().await;

        fixture.trust_ca(&certified_key.cert.pem());
        let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
        fixture.skip_retry_delays().await;
        assert_eq!(server.next_email().await.to, "ben@example.com");
        fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
    }
}

#[tokio::test]
async fn opportunistic_tls_encrypts_with_any_certificate_and_works_without_one() {
    let certified_key = rcgen::generate_simple_self_signed(vec!["relay.test".to_owned()]).unwrap();
    let pem = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&pem, certified_key.cert.pem() + &certified_key.signing_key.serialize_pem())
        .unwrap();
    let path = pem.path().to_str().unwrap();
    // With these settings, the server rejects email that isn't encrypted.
    let starttls = [("SMTP_CERTIFICATE", path), ("SMTP_KEY", path), ("SMTP_TLS", "STARTTLS")];

    for environment in [&starttls[..], &[]] {
        let mut server = SmtpServer::start_with(environment).await;
        let url = format!("smtp://127.0.0.1:{}?tls=opportunistic", server.port);
        let fixture = Fixture::with_smtp(&url).await;
        let channel = fixture.add_email_channel(&["ben@example.com"]).await;
        let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
        fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
        assert_eq!(server.next_email().await.to, "ben@example.com");
    }
}

async fn login_error(credentials: &str) -> String {
    let server = SmtpServer::start_with(&[("SMTP_PASSWORD", "right")]).await;
    let url = format!("smtp://{credentials}@127.0.0.1:{}", server.port);
    let fixture = Fixture::with_smtp(&url).await;
    let channel = fixture.add_email_channel(&["ben@example.com"]).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    delivery.last_error.unwrap()
}

#[tokio::test]
async fn wrong_password_reports_login_error() {
    let error = login_error("ann%40example.com:wrong").await;
    assert!(error.contains("login") && error.contains("535"), "{error}");
    assert!(!error.contains("wrong"), "{error}");
}

#[tokio::test]
async fn disabled_password_login_points_to_oauth() {
    let error = login_error("microsoft@example.com:a/b").await;
    assert!(error.contains("5.7.30") && error.contains("[mail_oauth]"), "{error}");
}

#[tokio::test]
async fn required_tls_fails_without_starttls() {
    let server = SmtpServer::start().await;
    let fixture =
        Fixture::with_smtp(&format!("smtp://127.0.0.1:{}?tls=required", server.port)).await;
    let channel = fixture.add_email_channel(&["ann@example.com"]).await;
    let notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert!(delivery.last_error.unwrap().contains("STARTTLS"));
    notifier.stop().await;
    assert_eq!(python::remaining_output(server).await, "");
}
