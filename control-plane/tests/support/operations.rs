//! A valid request for every API operation, and an organisation to send it to.

use http::Method;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ApiTokenId, OrganisationId, SubscriberId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::status_page::SubscriberKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::status_subscribers::{self, Subscriber};
use hyperverge_control_store::{params, status_pages};
use hyperverge_test_fixtures::app::{PASSWORD, TestApp, TestResponse};
use hyperverge_test_fixtures::seed::insert_dead_letter;
use hyperverge_test_fixtures::seed::insert_enrolled_agent;
use hyperverge_test_fixtures::seed::insert_incident_group;
use hyperverge_test_fixtures::seed::insert_open_incident;
use serde_json::{Value, json};
use uuid::Uuid;

const CHANNEL_NAME: &str = "everywhere";
const MONITOR_NAME: &str = "corrected";
const STATUS_PAGE_NAME: &str = "written-on";

/// A test case for one route, with the required role, a request body and the expected status.
pub(crate) struct RouteCase {
    pub(crate) method: Method,
    pub(crate) path: &'static str,
    /// The minimum role required, or `None` if the route is public.
    pub(crate) min_role: Option<Role>,
    pub(crate) body: fn() -> Value,
    pub(crate) status: u16,
}

fn case(
    method: Method,
    path: &'static str,
    min_role: Role,
    body: fn() -> Value,
    status: u16,
) -> RouteCase {
    RouteCase { method, path, min_role: Some(min_role), body, status }
}

fn public_case(method: Method, path: &'static str, body: fn() -> Value, status: u16) -> RouteCase {
    RouteCase { method, path, min_role: None, body, status }
}

fn no_body() -> Value {
    Value::Null
}

pub(crate) fn unique_name(prefix: &str) -> String {
    format!("{prefix}-{}", clock::new_id::<Uuid>().simple())
}

fn region_body() -> Value {
    json!({ "name": unique_name("r") })
}

fn monitor_body() -> Value {
    json!({ "name": unique_name("m"), "target": "https://example.com/" })
}

/// Returns a webhook channel whose URL is blocked by the egress rules.
fn channel_body() -> Value {
    json!({ "name": unique_name("c"), "kind": "webhook", "config": { "url": "https://127.0.0.1:1/" } })
}

fn smtp_body() -> Value {
    json!({ "host": "127.0.0.1", "port": 1, "from": "alerts@example.com" })
}

fn preview_body() -> Value {
    json!({ "kind": "email", "config": { "to": ["a@example.com"] } })
}

/// Returns a route to the channel that exists in both [`TenancyFixture`] organisations.
fn route_body() -> Value {
    json!({ "name": unique_name("r"), "channels": [CHANNEL_NAME] })
}

fn silence_body() -> Value {
    json!({ "comment": "known", "matchers": { "monitors": ["*"] }, "ends_at": "2998-12-31T00:00:00Z",
        "starts_at": "2998-12-01T00:00:00Z" })
}

fn secret_body() -> Value {
    json!({ "name": unique_name("s"), "hosts": ["example.com"], "value": "made up" })
}

fn status_page_body() -> Value {
    json!({ "name": unique_name("status"), "title": "Acme" })
}

fn status_post_body() -> Value {
    json!({ "page": STATUS_PAGE_NAME, "kind": "incident", "title": "slow" })
}

fn objective_body() -> Value {
    json!({ "name": unique_name("o"), "labels": { "team": "shop" }, "target": 99.9 })
}

fn schedule_body() -> Value {
    json!({ "name": unique_name("s"), "to": ["a@example.com"] })
}

/// Returns a correction for the monitor that exists in both [`TenancyFixture`] organisations.
fn correction_body() -> Value {
    let now = clock::wall();
    json!({ "kind": "outage", "monitors": [MONITOR_NAME], "starts_at": now - TimeDelta::from_mins(1), "ends_at": now, "reason": "why" })
}

fn upload_body() -> Value {
    json!({ "format": "gatus", "files": [{ "name": "a.yaml", "content": "e30=" }] })
}

fn window_body() -> Value {
    json!({ "name": "move", "matchers": { "monitors": ["*"] }, "ends_at": "2998-12-31T00:00:00Z",
        "starts_at": "2998-12-01T00:00:00Z" })
}

fn login_body() -> Value {
    json!({ "email": format!("{}@example.com", unique_name("u")), "password": "not the password" })
}

pub(crate) fn route_cases() -> Vec<RouteCase> {
    let parts = [setup_cases(), incident_cases(), user_cases(), resource_cases(), report_cases()];
    parts.into_iter().flatten().collect()
}

fn setup_cases() -> Vec<RouteCase> {
    use Role::{Admin, Editor, Viewer};
    let get = Method::GET;
    let post = Method::POST;
    vec![
        public_case(get.clone(), "/api/v1/openapi.json", no_body, 200),
        case(post.clone(), "/api/v1/auth/logout", Viewer, no_body, 204),
        case(get.clone(), "/api/v1/regions", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/regions", Admin, region_body, 201),
        case(Method::DELETE, "/api/v1/regions/{id}", Admin, no_body, 204),
        case(get.clone(), "/api/v1/regions/{id}", Viewer, no_body, 200),
        case(Method::PUT, "/api/v1/regions/{id}", Admin, region_body, 200),
        case(Method::PATCH, "/api/v1/regions/{id}", Admin, region_body, 200),
        case(get.clone(), "/api/v1/agents", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/agents/versions", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/agents/{id}/drain", Admin, no_body, 200),
        case(post.clone(), "/api/v1/agents/{id}/resume", Admin, no_body, 200),
        case(get.clone(), "/api/v1/agents/{id}", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/agents/{id}/revoke", Admin, no_body, 200),
        case(get.clone(), "/api/v1/enrollment-tokens", Admin, no_body, 200),
        case(
            post.clone(),
            "/api/v1/enrollment-tokens",
            Admin,
            || json!({ "region": unique_name("r") }),
            201,
        ),
        case(get.clone(), "/api/v1/enrollment-tokens/{id}", Admin, no_body, 200),
        case(Method::DELETE, "/api/v1/enrollment-tokens/{id}", Admin, no_body, 204),
        case(post.clone(), "/api/v1/checks", Editor, monitor_body, 200),
        case(
            post.clone(),
            "/api/v1/apply",
            Editor,
            || json!({ "source": "files", "resources": [] }),
            200,
        ),
        case(
            Method::PATCH,
            "/api/v1/monitors",
            Editor,
            || json!({ "select": { "labels": { "team": "none" } }, "change": {} }),
            200,
        ),
        case(get.clone(), "/api/v1/channels", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/channels", Editor, channel_body, 201),
        case(get.clone(), "/api/v1/channels/{id}", Viewer, no_body, 200),
        case(Method::PUT, "/api/v1/channels/{id}", Editor, channel_body, 200),
        case(Method::PATCH, "/api/v1/channels/{id}", Editor, || json!({ "default": false }), 200),
        case(Method::DELETE, "/api/v1/channels/{id}", Editor, no_body, 204),
        case(post.clone(), "/api/v1/channels/{id}/test", Editor, no_body, 200),
        case(get.clone(), "/api/v1/channels/coverage", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/fallback", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/channels/preview", Editor, preview_body, 200),
        case(post.clone(), "/api/v1/channels/{id}/rotate-secret", Editor, no_body, 200),
        case(get.clone(), "/api/v1/dead-letters", Viewer, no_body, 200),
        case(Method::DELETE, "/api/v1/dead-letters/{id}", Editor, no_body, 204),
        case(post.clone(), "/api/v1/dead-letters/{id}/replay", Editor, no_body, 200),
        case(post.clone(), "/api/v1/dead-letters/replay", Editor, || json!({}), 200),
        case(post.clone(), "/api/v1/dead-letters/{id}/discard", Editor, no_body, 204),
    ]
}

fn incident_cases() -> Vec<RouteCase> {
    use Role::{Admin, Editor, Viewer};
    let get = Method::GET;
    let post = Method::POST;
    vec![
        case(get.clone(), "/api/v1/overview", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/me", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/region-comparison", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/region-differences", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/board", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/board/page", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/deliveries", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/capacity", Admin, no_body, 200),
        // These routes require monitors in the query string. `history.rs` covers the success case.
        case(get.clone(), "/api/v1/history", Viewer, no_body, 422),
        case(get.clone(), "/api/v1/board/checks", Viewer, no_body, 422),
        case(get.clone(), "/api/v1/monitors/{id}/series", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/monitors/{id}/measurements", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/imports", Editor, upload_body, 200),
        case(get.clone(), "/api/v1/organisation", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/readiness", Admin, no_body, 200),
        case(get.clone(), "/api/v1/organisation/smtp", Admin, no_body, 200),
        // The fixture's configuration sets an SMTP server.
        case(Method::PUT, "/api/v1/organisation/smtp", Role::Owner, smtp_body, 409),
        case(Method::DELETE, "/api/v1/organisation/smtp", Role::Owner, no_body, 204),
        case(Method::POST, "/api/v1/organisation/smtp/test", Role::Owner, || json!({}), 200),
        case(Method::PATCH, "/api/v1/organisation", Admin, || json!({ "name": "Shop" }), 200),
        case(post.clone(), "/api/v1/maintenance-windows/{id}/replace", Editor, window_body, 200),
        case(post.clone(), "/api/v1/imports/curl", Editor, || json!({ "command": "curl a" }), 200),
        case(get.clone(), "/api/v1/monitors/{id}/references", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/monitors/{id}/check", Editor, no_body, 200),
        // The monitor has never been checked, so there is no IP address to trace.
        case(post.clone(), "/api/v1/monitors/{id}/trace", Editor, no_body, 409),
        // These routes require a heartbeat monitor. `heartbeats.rs` covers the success case.
        case(get.clone(), "/api/v1/monitors/{id}/heartbeat", Viewer, no_body, 409),
        case(post.clone(), "/api/v1/monitors/{id}/heartbeat/rotate-key", Editor, no_body, 409),
        case(get.clone(), "/api/v1/incidents/{id}/lanes", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/incidents/{id}/evidence", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/metrics/probes", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/incidents", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/incidents/{id}", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/incidents/{id}/timeline", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/incidents/{id}/explain", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/monitors/{id}/explain", Viewer, no_body, 200),
        // The monitor in the body doesn't exist. `backtests.rs` covers the success case.
        case(post.clone(), "/api/v1/backtests", Viewer, || json!({ "monitor": "m" }), 422),
        case(post.clone(), "/api/v1/incidents/{id}/acknowledge", Editor, no_body, 200),
        case(Method::DELETE, "/api/v1/incidents/{id}/acknowledge", Editor, no_body, 200),
        case(post.clone(), "/api/v1/incidents/{id}/resolve", Editor, no_body, 409),
        case(get.clone(), "/api/v1/incidents/{id}/follow-ups", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/groups", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/groups/{id}", Viewer, no_body, 200),
        case(get.clone(), "/api/v1/incidents/{id}/comments", Viewer, no_body, 200),
        case(
            post.clone(),
            "/api/v1/incidents/{id}/comments",
            Editor,
            || json!({ "text": "on it" }),
            201,
        ),
        case(get.clone(), "/api/v1/incidents/{id}/post-mortem", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/routes/test", Viewer, || json!({}), 200),
        case(post.clone(), "/api/v1/status-pages/preview", Editor, status_page_body, 200),
        case(get.clone(), "/api/v1/status-subscribers", Editor, no_body, 200),
        case(Method::DELETE, "/api/v1/status-subscribers/{id}", Editor, no_body, 204),
        case(
            post.clone(),
            "/api/v1/status-posts/{id}/updates",
            Editor,
            || json!({ "state": "over", "text": "it works again" }),
            200,
        ),
    ]
}

fn report_cases() -> Vec<RouteCase> {
    use Role::{Editor, Viewer};
    vec![
        case(Method::GET, "/api/v1/reports", Viewer, no_body, 200),
        case(Method::POST, "/api/v1/report-schedules/{id}/send", Editor, no_body, 200),
        case(Method::GET, "/api/v1/corrections", Viewer, no_body, 200),
        case(Method::POST, "/api/v1/corrections", Editor, correction_body, 201),
        case(Method::GET, "/api/v1/corrections/{id}", Viewer, no_body, 200),
        case(Method::DELETE, "/api/v1/corrections/{id}", Editor, no_body, 204),
    ]
}

/// Returns the cases for resources with standard CRUD routes, and for routes that have an alias.
fn resource_cases() -> Vec<RouteCase> {
    use Role::{Admin, Editor, Viewer};
    let get = Method::GET;
    let post = Method::POST;
    let mut cases = vec![
        case(get.clone(), "/api/v1/sources", Viewer, no_body, 200),
        // The source and the monitor don't exist. `pipelines.rs` covers the success cases.
        case(
            post.clone(),
            "/api/v1/sources/rename",
            Admin,
            || json!({ "from": "a", "to": "b" }),
            422,
        ),
        case(post.clone(), "/api/v1/tests", Editor, || json!({ "monitors": ["none"] }), 422),
        case(get.clone(), "/api/v1/secrets", Viewer, no_body, 200),
        case(post.clone(), "/api/v1/secrets", Admin, secret_body, 201),
        case(get.clone(), "/api/v1/secrets/{id}", Viewer, no_body, 200),
        case(Method::PUT, "/api/v1/secrets/{id}", Editor, secret_body, 200),
        case(Method::PATCH, "/api/v1/secrets/{id}", Editor, || json!({ "value": "new" }), 200),
        case(Method::DELETE, "/api/v1/secrets/{id}", Admin, no_body, 204),
    ];

    type BodyFn = fn() -> Value;
    let crud_resources: [(&str, &str, BodyFn); 7] = [
        ("/api/v1/objectives", "/api/v1/objectives/{id}", objective_body),
        ("/api/v1/report-schedules", "/api/v1/report-schedules/{id}", schedule_body),
        ("/api/v1/routes", "/api/v1/routes/{id}", route_body),
        ("/api/v1/silences", "/api/v1/silences/{id}", silence_body),
        ("/api/v1/maintenance-windows", "/api/v1/maintenance-windows/{id}", window_body),
        ("/api/v1/status-pages", "/api/v1/status-pages/{id}", status_page_body),
        ("/api/v1/status-posts", "/api/v1/status-posts/{id}", status_post_body),
    ];
    for (list_path, item_path, body) in crud_resources {
        cases.extend([
            case(get.clone(), list_path, Viewer, no_body, 200),
            case(post.clone(), list_path, Editor, body, 201),
            case(get.clone(), item_path, Viewer, no_body, 200),
            case(Method::PUT, item_path, Editor, body, 200),
            case(Method::PATCH, item_path, Editor, || json!({}), 200),
            case(Method::DELETE, item_path, Editor, no_body, 204),
        ]);
    }

    for (list_path, item_path) in
        [("/api/v1/monitors", "/api/v1/monitors/{id}"), ("/monitors", "/monitors/{id}")]
    {
        cases.extend([
            case(get.clone(), list_path, Viewer, no_body, 200),
            case(post.clone(), list_path, Editor, monitor_body, 201),
            case(get.clone(), item_path, Viewer, no_body, 200),
            case(Method::PUT, item_path, Editor, monitor_body, 200),
            case(Method::PATCH, item_path, Editor, || json!({ "interval": "30s" }), 200),
            case(Method::DELETE, item_path, Editor, no_body, 204),
        ]);
    }

    for path in ["/api/v1/monitors/{id}/regions", "/monitors/{id}/regions"] {
        cases.push(case(get.clone(), path, Viewer, no_body, 200));
    }
    for path in ["/api/v1/monitors/{id}/results", "/monitors/{id}/results"] {
        cases.push(case(get.clone(), path, Viewer, no_body, 200));
    }
    cases.extend(aliased_auth_cases());
    cases
}

fn aliased_auth_cases() -> Vec<RouteCase> {
    let mut cases = Vec::new();
    for path in ["/api/v1/auth/login", "/auth/login"] {
        cases.push(public_case(Method::POST, path, login_body, 401));
    }
    for path in ["/api/v1/auth/register", "/auth/register"] {
        // Only check that no token is required. Registration itself is tested separately.
        cases.push(public_case(
            Method::POST,
            path,
            || json!({ "email": "x", "password": "x" }),
            422,
        ));
    }
    for path in ["/api/v1/auth/refresh", "/auth/refresh"] {
        cases.push(public_case(Method::POST, path, || json!({ "refresh_token": "x" }), 401));
    }
    cases
}

fn user_cases() -> Vec<RouteCase> {
    use Role::{Admin, Viewer};
    let get = Method::GET;
    let post = Method::POST;
    let with_password = || json!({ "password": PASSWORD });
    let token_body = || json!({ "token": "x", "password": PASSWORD });
    let invitation_body =
        || json!({ "email": format!("{}@example.com", unique_name("u")), "role": "viewer" });
    vec![
        public_case(post.clone(), "/api/v1/auth/invitation", || json!({ "token": "x" }), 410),
        public_case(post.clone(), "/api/v1/auth/join", token_body, 410),
        public_case(post.clone(), "/api/v1/auth/reset", token_body, 410),
        public_case(get.clone(), "/api/v1/auth/methods", no_body, 200),
        // No SSO provider is configured here. The `console.rs` scenario covers SSO.
        public_case(get.clone(), "/api/v1/auth/oidc/begin", no_body, 404),
        public_case(get.clone(), "/api/v1/auth/oidc/callback", no_body, 303),
        public_case(
            post.clone(),
            "/api/v1/auth/forgot",
            || json!({ "email": format!("{}@example.com", unique_name("u")) }),
            202,
        ),
        case(
            post.clone(),
            "/api/v1/me/password",
            Viewer,
            || json!({ "old": PASSWORD, "new": PASSWORD }),
            204,
        ),
        case(get.clone(), "/api/v1/me/sessions", Viewer, no_body, 200),
        case(Method::DELETE, "/api/v1/me/sessions", Viewer, no_body, 204),
        // The session doesn't exist. `people.rs` covers the success case.
        case(Method::DELETE, "/api/v1/me/sessions/{id}", Viewer, no_body, 404),
        case(
            post.clone(),
            "/api/v1/me/second-factor/confirm",
            Viewer,
            || json!({ "code": "1" }),
            409,
        ),
        case(post.clone(), "/api/v1/me/second-factor", Viewer, with_password, 200),
        case(
            post.clone(),
            "/api/v1/me/second-factor/remove",
            Viewer,
            || json!({ "password": PASSWORD, "code": "" }),
            204,
        ),
        case(get.clone(), "/api/v1/people", Admin, no_body, 200),
        case(post.clone(), "/api/v1/people", Admin, invitation_body, 201),
        case(get.clone(), "/api/v1/people/{id}", Admin, no_body, 200),
        case(Method::PATCH, "/api/v1/people/{id}", Admin, || json!({ "role": "editor" }), 204),
        case(Method::DELETE, "/api/v1/people/{id}", Admin, no_body, 204),
        case(Method::DELETE, "/api/v1/people/invitations/{email}", Admin, no_body, 204),
        case(get.clone(), "/api/v1/people/{id}/access", Admin, no_body, 200),
        // Neither 2FA nor SSO is set up here. The tests in `people/` cover both.
        case(Method::DELETE, "/api/v1/people/{id}/second-factor", Admin, no_body, 409),
        case(Method::PUT, "/api/v1/people/{id}/provider", Admin, || json!({ "subject": "1" }), 409),
        case(Method::DELETE, "/api/v1/people/{id}/provider", Admin, no_body, 409),
        case(post.clone(), "/api/v1/me/provider", Viewer, with_password, 409),
        case(post.clone(), "/api/v1/api-tokens/{id}/take-over", Admin, no_body, 204),
        case(get.clone(), "/api/v1/api-tokens", Admin, no_body, 200),
        case(post, "/api/v1/api-tokens", Admin, api_token_body, 201),
        case(get.clone(), "/api/v1/api-tokens/{id}", Admin, no_body, 200),
        case(Method::DELETE, "/api/v1/api-tokens/{id}", Admin, no_body, 204),
        case(get.clone(), "/api/v1/audit-log", Admin, no_body, 200),
        case(get, "/api/v1/audit-log/export", Admin, no_body, 200),
    ]
}

fn api_token_body() -> Value {
    json!({ "name": unique_name("t"), "role": "viewer" })
}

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

/// Returns `true` if calling the route signs the caller out.
pub(crate) fn signs_caller_out(case: &RouteCase) -> bool {
    case.path.ends_with("/auth/logout")
        || case.path.ends_with("/me/sessions") && case.method == Method::DELETE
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
