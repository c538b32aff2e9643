//! Tests for action links in notifications. Opening a link has no side effects until its form is
//! submitted.

use crate::channels::webhook;
use axum::body::Body;
use http::header::CONTENT_TYPE;
use http::{Method, Request};
use hyperverge_control_core::ids::{ChannelId, OrganisationId, SuppressionId};
use hyperverge_control_core::notification::Notice;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::notify::action_links;
use hyperverge_control_store::limits::MAX_SILENCES;
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::{TestApp, TestResponse};
use hyperverge_test_fixtures::samples::opened_notice;
use hyperverge_test_fixtures::seed::insert_open_incident;
use hyperverge_test_servers::back_ends::execute;
use serde_json::json;

/// Returns the action link paths for a notification about `incident` sent at `now`.
fn action_link_paths(
    app: &TestApp,
    organisation: OrganisationId,
    channel: ChannelId,
    incident: &str,
    now: Timestamp,
) -> Vec<String> {
    let notice = Notice { incident_id: incident.parse().unwrap(), ..opened_notice() };
    let channel_key = (organisation, channel);
    let links = action_links(&app.shared.keys, "https://hv.example", channel_key, &notice, now);
    let to_path = |url: &str| url.strip_prefix("https://hv.example").unwrap().to_owned();
    links.iter().map(|link| to_path(&link.url)).collect()
}

async fn submit_form(app: &TestApp, path: &str, form: &str) -> TestResponse {
    let request = Request::builder().method(Method::POST).uri(path);
    let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    app.send(request.body(Body::from(form.to_owned())).unwrap()).await
}

#[tokio::test]
async fn notification_links_acknowledge_and_silence_without_login() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let created_channel =
        app.post("/api/v1/channels", &owner, webhook("ops")).await.assert_status(201).json();
    let channel = created_channel["id"].as_str().unwrap().parse().unwrap();
    let (incident, _) = insert_open_incident(&app, organisation, "shop").await;
    let now = hyperverge_control_base::clock::wall();
    let links = action_link_paths(&app, organisation, channel, &incident, now);
    let [acknowledge_link, silence_link] = links.as_slice() else { panic!("{links:?}") };

    let path = format!("/api/v1/incidents/{incident}");
    for link in [acknowledge_link, silence_link] {
        let page = app.get(link, "").await.assert_status(200);
        assert!(page.text.contains("shop is down everywhere") && page.text.contains("<button>"));
    }
    assert_eq!(app.get(&path, &owner).await.json()["state"], "open");
    assert_eq!(app.get("/api/v1/silences", &owner).await.json()["items"], json!([]));

    let name_param = "name=%3Cb%3EAnn%3C%2Fb%3E";
    assert!(
        submit_form(&app, silence_link, &format!("{name_param}&hours=4"))
            .await
            .assert_status(200)
            .text
            .contains("Alerts are muted until")
    );
    let silences = app.get("/api/v1/silences", &owner).await.json();
    assert_eq!(silences["items"][0]["matchers"]["monitors"], json!(["shop"]));
    assert_eq!(silences["items"][0]["state"], "active");

    submit_form(&app, acknowledge_link, name_param).await.assert_status(200);
    assert_eq!(app.get(&path, &owner).await.json()["state"], "acknowledged");
    let timeline = app.get(&format!("{path}/timeline"), &owner).await.text;
    assert!(timeline.contains("Acknowledged by <b>Ann</b> (via alert link in ops)"), "{timeline}");
    let audit = app.get("/api/v1/audit-log", &owner).await.text;
    assert!(audit.contains("channel ops"), "{audit}");
    let page = app.get(acknowledge_link, "").await.assert_status(200).text;
    assert!(page.contains("Already acknowledged") && !page.contains("<button>"), "{page}");
}

#[tokio::test]
async fn expired_or_forged_link_has_no_effect() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let created_channel =
        app.post("/api/v1/channels", &owner, webhook("ops")).await.assert_status(201).json();
    let channel = created_channel["id"].as_str().unwrap().parse().unwrap();
    let (incident, _) = insert_open_incident(&app, organisation, "shop").await;
    let four_days_ago = hyperverge_control_base::clock::wall() - TimeDelta::from_days(4);
    let mut links = action_link_paths(&app, organisation, channel, &incident, four_days_ago);
    links.extend(["/acknowledge/x".to_owned(), "/silence/%FF".to_owned()]);

    for link in links {
        let status = app.get(&link, "").await.status.as_u16();
        assert!([400, 410].contains(&status), "{link}: {status}");
        assert_eq!(submit_form(&app, &link, "hours=1").await.status.as_u16(), status, "{link}");
    }
    let state = app.get(&format!("/api/v1/incidents/{incident}"), &owner).await.json();
    assert_eq!(state["state"], "open");
}

/// Creates a channel and an open incident, and returns an owner's token and the incident's silence
/// link.
async fn create_silence_link(app: &TestApp) -> (String, String) {
    let (organisation, owner) = app.create_organisation().await;
    let created_channel =
        app.post("/api/v1/channels", &owner, webhook("ops")).await.assert_status(201).json();
    let channel = created_channel["id"].as_str().unwrap().parse().unwrap();
    let (incident, _) = insert_open_incident(app, organisation, "shop").await;
    let now = hyperverge_control_base::clock::wall();
    (owner, action_link_paths(app, organisation, channel, &incident, now).remove(1))
}

#[tokio::test]
async fn silence_link_for_agent_does_not_silence_monitor_with_same_name() {
    let app = TestApp::new().await;
    let (owner, link) = create_silence_link(&app).await;
    execute(&app.shared.store, "UPDATE incidents SET subject_kind = 'agent'").await;

    app.get(&link, "").await.assert_status(410);
    submit_form(&app, &link, "hours=1").await.assert_status(410);
    assert_eq!(app.get("/api/v1/silences", &owner).await.json()["items"], json!([]));
}

#[tokio::test]
async fn silence_link_respects_limit_on_silences() {
    let app = TestApp::new().await;
    let (_, link) = create_silence_link(&app).await;
    submit_form(&app, &link, "hours=1").await.assert_status(200);

    // Copy that silence until there is room for only one more.
    const COPY: &str = "INSERT INTO suppressions (organisation_id, id, kind, text, matchers,
            starts_at, ends_at, revision, created_by, created_at)
        SELECT organisation_id, $1, kind, text, matchers, starts_at, ends_at, revision, created_by,
            created_at FROM suppressions LIMIT 1";
    let mut tx = app.shared.store.begin().await.unwrap();
    for _ in 2..MAX_SILENCES {
        let id: SuppressionId = hyperverge_control_base::clock::new_id();
        tx.execute(COPY, params![id]).await.unwrap();
    }
    tx.commit().await.unwrap();

    // A link changes its channel's existing silence, so give the silences another creator.
    const DISOWN: &str = "UPDATE suppressions SET created_by = id";
    execute(&app.shared.store, DISOWN).await;
    submit_form(&app, &link, "hours=1").await.assert_status(200);
    execute(&app.shared.store, DISOWN).await;
    let page = submit_form(&app, &link, "hours=1").await.assert_status(409).text;
    assert!(page.contains("limit of silences"), "{page}");
}
