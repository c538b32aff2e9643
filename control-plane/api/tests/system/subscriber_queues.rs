//! Tests that unresponsive subscribers never delay other status pages, and stop delaying their own
//! page after one failure.

use hyperverge_control_base::clock;
use hyperverge_control_base::settings::{Secret, Settings};
use hyperverge_control_core::status_page::SubscriberKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::notify;
use hyperverge_control_store::status_subscribers::{self, Subscriber};
use hyperverge_control_store::{params, status_pages};
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_servers::back_ends::on_both_databases;
use hyperverge_test_servers::python::SmtpServer;
use hyperverge_test_servers::receiver::{MockReceiver, MockResponse};
use serde_json::json;
use std::time::Duration;
use tokio_util::sync::{CancellationToken, DropGuard};

/// Maximum wait for a delivery. Well below the 30-second timeout for an unresponsive subscriber.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(12);

fn spawn_notifier(app: &TestApp, server: Option<&SmtpServer>) -> DropGuard {
    let mut settings = Settings::clone(&app.shared.settings());
    if let Some(server) = server {
        settings.mail.smtp_url = Secret::new(format!("smtp://127.0.0.1:{}", server.port));
    }
    settings.egress.subscribers = vec!["127.0.0.0/8".into()];
    app.shared.set_settings(settings);
    let stop = CancellationToken::new();
    tokio::spawn(notify::run(app.shared.clone(), stop.clone()));
    stop.drop_guard()
}

async fn create_page_with_subscribers(
    app: &TestApp,
    owner_token: &str,
    name: &str,
    addresses: &[String],
) {
    let page = json!({ "name": name, "title": name, "published": true });
    app.post("/api/v1/status-pages", owner_token, page).await.assert_status(201);
    let mut tx = app.shared.store.begin().await.unwrap();
    let (organisation_id, page) = status_pages::find_by_name(&mut tx, name).await.unwrap().unwrap();
    for address in addresses {
        let (kind, address) = SubscriberKind::parse_address(address).unwrap();
        let id = clock::new_id();
        let page_id = page.id;
        let subscriber = Subscriber {
            organisation_id,
            id,
            page_id,
            kind,
            address,
            created_at: Timestamp::from_millis(1),
        };
        status_subscribers::add(&mut tx, &app.shared.keys, &subscriber).await.unwrap();
    }
    tx.commit().await.unwrap();
}

async fn publish_post(app: &TestApp, owner_token: &str, page: &str) {
    let post = json!({ "page": page, "kind": "incident", "title": "Slow",
        "updates": [{ "state": "looking", "text": "We look." }] });
    app.post("/api/v1/status-posts", owner_token, post).await.assert_status(201);
}

async fn wait_for_requests(receiver: &MockReceiver, count: usize) {
    let all_received = async {
        while receiver.count(|_| true) < count {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(DELIVERY_TIMEOUT, all_received)
        .await
        .expect("a webhook waits for one that hangs");
}

fn webhook_urls(receiver: &MockReceiver, count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{}&n={number}", receiver.url())).collect()
}

#[tokio::test]
async fn hanging_subscribers_do_not_delay_other_pages() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let mut server = SmtpServer::start().await;
        let mut settings = Settings::clone(&app.shared.settings());
        settings.mail.connections = 100;
        app.shared.set_settings(settings);
        let _notifier = spawn_notifier(&app, Some(&server));

        let hanging_receiver = MockReceiver::start(vec![MockResponse::Hang; 1_000]).await;
        let mut addresses = webhook_urls(&hanging_receiver, 40);
        addresses.extend((0..40).map(|number| format!("hang-{number}@example.com")));
        let (_, owner) = app.create_organisation().await;
        let (_, other_owner) = app.create_organisation().await;
        for page in ["a", "b", "c", "d", "e"] {
            create_page_with_subscribers(&app, &owner, page, &addresses).await;
            publish_post(&app, &owner, page).await;
        }
        wait_for_requests(&hanging_receiver, 32).await;

        for (owner, page) in [(&owner, "own"), (&other_owner, "other")] {
            // Use several subscribers, to check that deliveries for this page continue after the
            // first one.
            let healthy_receiver = MockReceiver::start([]).await;
            let addresses =
                [webhook_urls(&healthy_receiver, 3), vec![format!("{page}@example.com")]].concat();
            create_page_with_subscribers(&app, owner, page, &addresses).await;
            publish_post(&app, owner, page).await;
            wait_for_requests(&healthy_receiver, 3).await;
            let email = tokio::time::timeout(DELIVERY_TIMEOUT, server.next_email())
                .await
                .expect("a mail waits");
            assert_eq!(email.to, format!("{page}@example.com"));
        }
    })
    .await;
}

#[tokio::test]
async fn subscriber_emails_respect_daily_limit() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let mut server = SmtpServer::start().await;
        let mut settings = Settings::clone(&app.shared.settings());
        settings.mail.bulk_per_day = 2;
        app.shared.set_settings(settings);
        let _notifier = spawn_notifier(&app, Some(&server));
        let (_, owner) = app.create_organisation().await;
        let addresses: Vec<_> =
            (0..3).map(|number| format!("reader-{number}@example.com")).collect();
        create_page_with_subscribers(&app, &owner, "a", &addresses).await;
        publish_post(&app, &owner, "a").await;
        for _ in 0..2 {
            tokio::time::timeout(DELIVERY_TIMEOUT, server.next_email())
                .await
                .expect("a mail within the budget");
        }

        let mut tx = app.shared.store.begin().await.unwrap();
        let pending_emails =
            tx.fetch_all("SELECT * FROM status_letters WHERE attempts = 0", Vec::new()).await;
        assert_eq!(pending_emails.unwrap().len(), 1);
        tx.execute("UPDATE bulk_mails SET sent_at = sent_at - 86400000", Vec::new()).await.unwrap();
        tx.commit().await.unwrap();
        app.shared.wake_signals.notify_subscriber_queues();
        tokio::time::timeout(DELIVERY_TIMEOUT, server.next_email())
            .await
            .expect("the third mail on the next day");
    })
    .await;
}

#[tokio::test]
async fn hanging_subscribers_leave_smtp_connection_for_alerts() {
    let app = TestApp::new().await;
    let server = SmtpServer::start().await;
    let _notifier = spawn_notifier(&app, Some(&server));
    let (_, owner) = app.create_organisation().await;
    let hanging_receiver = MockReceiver::start(vec![MockResponse::Hang; 10]).await;
    let mut addresses: Vec<_> = (0..4).map(|number| format!("hang-{number}@example.com")).collect();
    addresses.extend(webhook_urls(&hanging_receiver, 1));
    create_page_with_subscribers(&app, &owner, "a", &addresses).await;
    publish_post(&app, &owner, "a").await;
    wait_for_requests(&hanging_receiver, 1).await;

    let channel =
        json!({ "name": "mail", "kind": "email", "config": { "to": ["ann@example.com"] } });
    let id =
        app.post("/api/v1/channels", &owner, channel).await.assert_status(201).json()["id"].clone();
    let path = format!("/api/v1/channels/{}/test", id.as_str().unwrap());
    let result = app.post(&path, &owner, json!(null)).await.assert_status(200).json();
    assert!(result.to_string().contains(r#""accepted":true"#), "{result}");
}

#[tokio::test]
async fn failing_subscribers_do_not_delay_healthy_subscribers() {
    let app = TestApp::new().await;
    let _notifier = spawn_notifier(&app, None);
    let failing_receiver = MockReceiver::start(
        [vec![MockResponse::Disconnect; 20], vec![MockResponse::Hang; 100]].concat(),
    )
    .await;
    let healthy_receiver = MockReceiver::start([]).await;
    let (_, owner) = app.create_organisation().await;
    create_page_with_subscribers(
        &app,
        &owner,
        "a",
        &[webhook_urls(&failing_receiver, 20), webhook_urls(&healthy_receiver, 1)].concat(),
    )
    .await;
    publish_post(&app, &owner, "a").await;

    let all_failed = async {
        let sql = "SELECT id FROM status_subscribers WHERE is_failing";
        while app.shared.store.read().await.unwrap().fetch_all(sql, params![]).await.unwrap().len()
            < 20
        {}
    };
    tokio::time::timeout(DELIVERY_TIMEOUT, all_failed).await.expect("each has failed once");

    publish_post(&app, &owner, "a").await;
    wait_for_requests(&healthy_receiver, 2).await;
}
