//! Two organisations, and the resources that each API operation needs.

use super::bodies::{
    CHANNEL_NAME, MONITOR_NAME, STATUS_PAGE_NAME, api_token_body, channel_body, correction_body,
    monitor_body, objective_body, region_body, route_body, schedule_body, secret_body,
    silence_body, status_page_body, status_post_body, unique_name, window_body,
};
use super::operations::RouteCase;
use http::Method;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ApiTokenId, OrganisationId, SubscriberId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::status_page::SubscriberKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::status_subscribers::{self, Subscriber};
use hyperverge_control_store::{params, status_pages};
use hyperverge_test_fixtures::app::{TestApp, TestResponse};
use hyperverge_test_fixtures::seed::{
    backdate_monitors, insert_dead_letter, insert_enrolled_agent, insert_incident_group,
    insert_open_incident,
};
use serde_json::{Value, json};

pub(crate) async fn insert_subscriber(
    app: &TestApp,
    organisation_id: OrganisationId,
    page_name: &str,
) -> SubscriberId {
    let mut tx = app.shared.store.begin().await.unwrap();
    let (_, page) = status_pages::find_by_name(&mut tx, page_name).await.unwrap().unwrap();
    let subscriber = Subscriber {
        organisation_id,
        id: clock::new_id(),
        page_id: page.id,
        kind: SubscriberKind::Email,
        address: format!("{}@example.com", unique_name("u")),
        created_at: Timestamp::from_millis(1),
    };
    status_subscribers::add(&mut tx, &app.shared.keys, &subscriber).await.unwrap();
    tx.commit().await.unwrap();
    subscriber.id
}

async fn create_invalid_tokens(app: &TestApp, admin_token: &str) -> [String; 2] {
    let create_token = async || {
        let created = app
            .post("/api/v1/api-tokens", admin_token, api_token_body())
            .await
            .assert_status(201)
            .json();
        (created["id"].as_str().unwrap().to_owned(), created["token"].as_str().unwrap().to_owned())
    };
    let revoked_token = create_token().await;
    let expired_token = create_token().await;

    let path = format!("/api/v1/api-tokens/{}", revoked_token.0);
    app.request(Method::DELETE, &path, admin_token, Value::Null).await.assert_status(204);

    let mut tx = app.shared.store.begin().await.unwrap();
    let id: ApiTokenId = expired_token.0.parse().unwrap();
    tx.execute("UPDATE api_tokens SET expires_at = 1 WHERE id = $1", params![id]).await.unwrap();
    tx.commit().await.unwrap();
    [revoked_token.1, expired_token.1]
}

/// Two organisations, with access tokens for each role in the first and for an owner of the second.
pub(crate) struct TenancyFixture {
    pub(crate) app: TestApp,
    pub(crate) organisation: OrganisationId,
    pub(crate) admin_token: String,
    pub(crate) editor_token: String,
    pub(crate) viewer_token: String,
    pub(crate) other_org_owner_token: String,
    /// One revoked API token and one expired API token.
    pub(crate) invalid_tokens: [String; 2],
}

impl TenancyFixture {
    pub(crate) async fn new() -> Self {
        let app = TestApp::new().await;
        let (organisation, _) = app.create_organisation().await;
        let (other_organisation, _) = app.create_organisation().await;
        for organisation in [organisation, other_organisation] {
            let admin = app.create_member_token(organisation, Role::Admin).await;
            let monitor = json!({ "name": MONITOR_NAME, "target": "https://example.com/" });
            app.post("/api/v1/monitors", &admin, monitor).await.assert_status(201);
            let mut body = channel_body();
            body["name"] = json!(CHANNEL_NAME);
            app.post("/api/v1/channels", &admin, body).await.assert_status(201);
        }
        backdate_monitors(&app).await;

        let admin = app.create_member_token(organisation, Role::Admin).await;
        let page = json!({ "name": STATUS_PAGE_NAME, "title": "Acme" });
        app.post("/api/v1/status-pages", &admin, page).await.assert_status(201);
        Self {
            organisation,
            invalid_tokens: create_invalid_tokens(&app, &admin).await,
            admin_token: app.create_member_token(organisation, Role::Admin).await,
            editor_token: app.create_member_token(organisation, Role::Editor).await,
            viewer_token: app.create_member_token(organisation, Role::Viewer).await,
            other_org_owner_token: app.create_member_token(other_organisation, Role::Owner).await,
            app,
        }
    }

    /// Creates a resource of the type that `path` refers to, and returns its ID.
    pub(crate) async fn create_resource(&self, path: &str) -> String {
        let resource = path.trim_start_matches("/api/v1").split('/').nth(1).unwrap();
        let (path, body) = match resource {
            "monitors" => ("/api/v1/monitors", monitor_body()),
            "regions" => ("/api/v1/regions", region_body()),
            "enrollment-tokens" => {
                ("/api/v1/enrollment-tokens", json!({ "region": unique_name("r") }))
            }
            "channels" => ("/api/v1/channels", channel_body()),
            "routes" => ("/api/v1/routes", route_body()),
            "objectives" => ("/api/v1/objectives", objective_body()),
            "report-schedules" => ("/api/v1/report-schedules", schedule_body()),
            "corrections" => ("/api/v1/corrections", correction_body()),
            "secrets" => ("/api/v1/secrets", secret_body()),
            "silences" => ("/api/v1/silences", silence_body()),
            "maintenance-windows" => ("/api/v1/maintenance-windows", window_body()),
            "status-pages" => ("/api/v1/status-pages", status_page_body()),
            "status-posts" => ("/api/v1/status-posts", status_post_body()),
            "dead-letters" => {
                let created_channel = self
                    .app
                    .post("/api/v1/channels", &self.admin_token, channel_body())
                    .await
                    .json();
                let channel = created_channel["id"].as_str().unwrap();
                return insert_dead_letter(&self.app, self.organisation, channel).await.to_string();
            }
            "api-tokens" => ("/api/v1/api-tokens", api_token_body()),
            "status-subscribers" if path.contains("{id}") => {
                return insert_subscriber(&self.app, self.organisation, STATUS_PAGE_NAME)
                    .await
                    .to_string();
            }
            "me" => return unique_name("s"),
            "people" if path.contains("{email}") => {
                let email = format!("{}@example.com", unique_name("u"));
                let body = json!({ "email": email, "role": "viewer" });
                self.app.post("/api/v1/people", &self.admin_token, body).await.assert_status(201);
                return email;
            }
            "people" => {
                return self.app.create_user(self.organisation, Role::Viewer).await.0.to_string();
            }
            "incidents" => {
                return insert_open_incident(&self.app, self.organisation, &unique_name("m"))
                    .await
                    .0;
            }
            "groups" => {
                let (incident, _) =
                    insert_open_incident(&self.app, self.organisation, &unique_name("m")).await;
                let members = [incident.parse().unwrap()];
                return insert_incident_group(&self.app, self.organisation, &members)
                    .await
                    .to_string();
            }
            "agents" => {
                return insert_enrolled_agent(&self.app, self.organisation, &unique_name("r"))
                    .await;
            }
            _ => return String::new(),
        };
        let created_resource =
            self.app.post(path, &self.admin_token, body).await.assert_status(201).json();
        created_resource["id"].as_str().unwrap().to_owned()
    }

    /// Sends the case's request for a newly created resource, and returns the response and the
    /// resource's ID.
    pub(crate) async fn run_case(&self, case: &RouteCase, token: &str) -> (TestResponse, String) {
        let resource_id = self.create_resource(case.path).await;
        let path = case.path.replace("{id}", &resource_id).replace("{email}", &resource_id);
        let mut body = (case.body)();
        if case.method == Method::PUT && case.path == "/api/v1/secrets/{id}" {
            // An editor may replace a secret's value, but only an admin may rename the secret.
            body["name"] = self.app.get(&path, &self.admin_token).await.json()["name"].take();
        }
        (self.app.request(case.method.clone(), &path, token, body).await, resource_id)
    }
}
