//! A valid request for every API operation, and an organisation to send it to.

use http::Method;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ApiTokenId, OrganisationId, SubscriberId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::status_page::SubscriberKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::status_subscribers::{self, Subscriber};
use hyperverge_control_store::{params, status_pages};
use hyperverge_test_fixtures::app::{Answer, App, PASSWORD};
use hyperverge_test_fixtures::seed::dead_letter;
use hyperverge_test_fixtures::seed::enrolled;
use hyperverge_test_fixtures::seed::grouped;
use hyperverge_test_fixtures::seed::opened;
use serde_json::{Value, json};
use uuid::Uuid;

const CHANNEL: &str = "everywhere";
const MONITOR: &str = "corrected";
const STATUS_PAGE: &str = "written-on";

/// A test case for one route, with the required role, a request body and the expected status.
pub(crate) struct Row {
    pub(crate) method: Method,
    pub(crate) path: &'static str,
    /// The minimum role required, or `None` if the route is public.
    pub(crate) least: Option<Role>,
    pub(crate) body: fn() -> Value,
    pub(crate) status: u16,
}

fn row(method: Method, path: &'static str, least: Role, body: fn() -> Value, status: u16) -> Row {
    Row { method, path, least: Some(least), body, status }
}

fn public(method: Method, path: &'static str, body: fn() -> Value, status: u16) -> Row {
    Row { method, path, least: None, body, status }
}

fn nothing() -> Value {
    Value::Null
}

pub(crate) fn unique(prefix: &str) -> String {
    format!("{prefix}-{}", clock::new_id::<Uuid>().simple())
}

fn monitor() -> Value {
    json!({ "name": unique("m"), "target": "https://example.com/" })
}

/// Returns a webhook channel whose URL is blocked by the egress rules.
fn channel() -> Value {
    json!({ "name": unique("c"), "kind": "webhook", "config": { "url": "https://127.0.0.1:1/" } })
}

fn preview() -> Value {
    json!({ "kind": "email", "config": { "to": ["a@example.com"] } })
}

/// Returns a route to the channel that exists in both [`TenancyFixture`] organisations.
fn route() -> Value {
    json!({ "name": unique("r"), "channels": [CHANNEL] })
}

fn silence() -> Value {
    json!({ "comment": "known", "matchers": { "monitors": ["*"] }, "ends_at": "2998-12-31T00:00:00Z",
        "starts_at": "2998-12-01T00:00:00Z" })
}

fn secret() -> Value {
    json!({ "name": unique("s"), "hosts": ["example.com"], "value": "made up" })
}

fn status_page() -> Value {
    json!({ "name": unique("status"), "title": "Acme" })
}

fn status_post() -> Value {
    json!({ "page": STATUS_PAGE, "kind": "incident", "title": "slow" })
}

fn objective() -> Value {
    json!({ "name": unique("o"), "labels": { "team": "shop" }, "target": 99.9 })
}

fn schedule() -> Value {
    json!({ "name": unique("s"), "to": ["a@example.com"] })
}

/// Returns a correction for the monitor that exists in both [`TenancyFixture`] organisations.
fn correction() -> Value {
    let now = clock::wall();
    json!({ "kind": "outage", "monitors": [MONITOR], "starts_at": now - TimeDelta::from_mins(1), "ends_at": now, "reason": "why" })
}

fn upload() -> Value {
    json!({ "format": "gatus", "files": [{ "name": "a.yaml", "content": "e30=" }] })
}

fn window() -> Value {
    json!({ "name": "move", "matchers": { "monitors": ["*"] }, "ends_at": "2998-12-31T00:00:00Z",
        "starts_at": "2998-12-01T00:00:00Z" })
}

fn login() -> Value {
    json!({ "email": format!("{}@example.com", unique("u")), "password": "not the password" })
}

pub(crate) fn rows() -> Vec<Row> {
    let parts =
        [about_set_up(), about_outages(), about_people(), about_resources(), about_reports()];
    parts.into_iter().flatten().collect()
}

fn about_set_up() -> Vec<Row> {
    use Role::{Admin, Editor, Viewer};
    let (get, post) = (Method::GET, Method::POST);
    vec![
        public(get.clone(), "/api/v1/openapi.json", nothing, 200),
        row(post.clone(), "/api/v1/auth/logout", Viewer, nothing, 204),
        row(get.clone(), "/api/v1/regions", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/regions", Admin, || json!({ "name": unique("r") }), 201),
        row(Method::DELETE, "/api/v1/regions/{id}", Admin, nothing, 204),
        row(Method::PATCH, "/api/v1/regions/{id}", Admin, || json!({ "name": unique("r") }), 200),
        row(get.clone(), "/api/v1/agents", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/agents/versions", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/agents/{id}/drain", Admin, nothing, 200),
        row(post.clone(), "/api/v1/agents/{id}/resume", Admin, nothing, 200),
        row(get.clone(), "/api/v1/agents/{id}", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/agents/{id}/revoke", Admin, nothing, 200),
        row(get.clone(), "/api/v1/enrollment-tokens", Admin, nothing, 200),
        row(
            post.clone(),
            "/api/v1/enrollment-tokens",
            Admin,
            || json!({ "region": unique("r") }),
            201,
        ),
        row(Method::DELETE, "/api/v1/enrollment-tokens/{id}", Admin, nothing, 204),
        row(post.clone(), "/api/v1/checks", Editor, monitor, 200),
        row(
            post.clone(),
            "/api/v1/apply",
            Editor,
            || json!({ "source": "files", "resources": [] }),
            200,
        ),
        row(
            Method::PATCH,
            "/api/v1/monitors",
            Editor,
            || json!({ "select": { "labels": { "team": "none" } }, "change": {} }),
            200,
        ),
        row(get.clone(), "/api/v1/channels", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/channels", Editor, channel, 201),
        row(get.clone(), "/api/v1/channels/{id}", Viewer, nothing, 200),
        row(Method::PATCH, "/api/v1/channels/{id}", Editor, || json!({ "default": false }), 200),
        row(Method::DELETE, "/api/v1/channels/{id}", Editor, nothing, 204),
        row(post.clone(), "/api/v1/channels/{id}/test", Editor, nothing, 200),
        row(get.clone(), "/api/v1/channels/coverage", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/channels/preview", Editor, preview, 200),
        row(post.clone(), "/api/v1/channels/{id}/rotate-secret", Editor, nothing, 200),
        row(get.clone(), "/api/v1/dead-letters", Viewer, nothing, 200),
        row(Method::DELETE, "/api/v1/dead-letters/{id}", Editor, nothing, 204),
        row(post.clone(), "/api/v1/dead-letters/{id}/replay", Editor, nothing, 200),
        row(post.clone(), "/api/v1/dead-letters/replay", Editor, || json!({}), 200),
        row(post.clone(), "/api/v1/dead-letters/{id}/discard", Editor, nothing, 204),
    ]
}

fn about_outages() -> Vec<Row> {
    use Role::{Admin, Editor, Viewer};
    let (get, post) = (Method::GET, Method::POST);
    vec![
        row(get.clone(), "/api/v1/overview", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/me", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/region-comparison", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/region-differences", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/board", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/board/page", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/deliveries", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/capacity", Admin, nothing, 200),
        // These routes require monitors in the query string. `history.rs` covers the success case.
        row(get.clone(), "/api/v1/history", Viewer, nothing, 422),
        row(get.clone(), "/api/v1/board/checks", Viewer, nothing, 422),
        row(get.clone(), "/api/v1/monitors/{id}/series", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/monitors/{id}/measurements", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/imports", Editor, upload, 200),
        row(Method::PATCH, "/api/v1/organisation", Admin, || json!({ "name": "Shop" }), 200),
        row(post.clone(), "/api/v1/maintenance-windows/{id}/replace", Editor, window, 200),
        row(post.clone(), "/api/v1/imports/curl", Editor, || json!({ "command": "curl a" }), 200),
        row(get.clone(), "/api/v1/monitors/{id}/references", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/monitors/{id}/check", Editor, nothing, 200),
        // The monitor has never been checked, so there is no IP address to trace.
        row(post.clone(), "/api/v1/monitors/{id}/trace", Editor, nothing, 409),
        // These routes require a heartbeat monitor. `heartbeats.rs` covers the success case.
        row(get.clone(), "/api/v1/monitors/{id}/heartbeat", Viewer, nothing, 409),
        row(post.clone(), "/api/v1/monitors/{id}/heartbeat/rotate-key", Editor, nothing, 409),
        row(get.clone(), "/api/v1/incidents/{id}/lanes", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/incidents/{id}/evidence", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/metrics/probes", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/incidents", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/incidents/{id}", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/incidents/{id}/timeline", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/incidents/{id}/explain", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/monitors/{id}/explain", Viewer, nothing, 200),
        // The monitor in the body doesn't exist. `backtests.rs` covers the success case.
        row(post.clone(), "/api/v1/backtests", Viewer, || json!({ "monitor": "m" }), 422),
        row(post.clone(), "/api/v1/incidents/{id}/acknowledge", Editor, nothing, 200),
        row(Method::DELETE, "/api/v1/incidents/{id}/acknowledge", Editor, nothing, 200),
        row(post.clone(), "/api/v1/incidents/{id}/resolve", Editor, nothing, 409),
        row(get.clone(), "/api/v1/incidents/{id}/follow-ups", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/groups", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/groups/{id}", Viewer, nothing, 200),
        row(get.clone(), "/api/v1/incidents/{id}/comments", Viewer, nothing, 200),
        row(
            post.clone(),
            "/api/v1/incidents/{id}/comments",
            Editor,
            || json!({ "text": "on it" }),
            201,
        ),
        row(get.clone(), "/api/v1/incidents/{id}/post-mortem", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/routes/test", Viewer, || json!({}), 200),
        row(Method::PUT, "/api/v1/routes/{id}", Editor, route, 200),
        row(post.clone(), "/api/v1/status-pages/preview", Editor, status_page, 200),
        row(get.clone(), "/api/v1/status-subscribers", Editor, nothing, 200),
        row(Method::DELETE, "/api/v1/status-subscribers/{id}", Editor, nothing, 204),
        row(
            post.clone(),
            "/api/v1/status-posts/{id}/updates",
            Editor,
            || json!({ "state": "over", "text": "it works again" }),
            200,
        ),
    ]
}

fn about_reports() -> Vec<Row> {
    use Role::{Editor, Viewer};
    vec![
        row(Method::GET, "/api/v1/reports", Viewer, nothing, 200),
        row(Method::PUT, "/api/v1/objectives/{id}", Editor, objective, 200),
        row(Method::PUT, "/api/v1/report-schedules/{id}", Editor, schedule, 200),
        row(Method::POST, "/api/v1/report-schedules/{id}/send", Editor, nothing, 200),
        row(Method::GET, "/api/v1/corrections", Viewer, nothing, 200),
        row(Method::POST, "/api/v1/corrections", Editor, correction, 201),
        row(Method::GET, "/api/v1/corrections/{id}", Viewer, nothing, 200),
        row(Method::DELETE, "/api/v1/corrections/{id}", Editor, nothing, 204),
    ]
}

/// Returns the cases for resources with standard CRUD routes, and for routes that have an alias.
fn about_resources() -> Vec<Row> {
    use Role::{Admin, Editor, Viewer};
    let (get, post) = (Method::GET, Method::POST);
    let mut rows = vec![
        row(get.clone(), "/api/v1/sources", Viewer, nothing, 200),
        // The source and the monitor don't exist. `pipelines.rs` covers the success cases.
        row(
            post.clone(),
            "/api/v1/sources/rename",
            Admin,
            || json!({ "from": "a", "to": "b" }),
            422,
        ),
        row(post.clone(), "/api/v1/tests", Editor, || json!({ "monitors": ["none"] }), 422),
        row(get.clone(), "/api/v1/secrets", Viewer, nothing, 200),
        row(post.clone(), "/api/v1/secrets", Admin, secret, 201),
        row(get.clone(), "/api/v1/secrets/{id}", Viewer, nothing, 200),
        row(Method::PUT, "/api/v1/secrets/{id}", Admin, secret, 200),
        row(Method::PATCH, "/api/v1/secrets/{id}", Editor, || json!({ "value": "new" }), 200),
        row(Method::DELETE, "/api/v1/secrets/{id}", Admin, nothing, 204),
    ];

    type Body = fn() -> Value;
    let plain: [(&str, &str, Body); 7] = [
        ("/api/v1/objectives", "/api/v1/objectives/{id}", objective),
        ("/api/v1/report-schedules", "/api/v1/report-schedules/{id}", schedule),
        ("/api/v1/routes", "/api/v1/routes/{id}", route),
        ("/api/v1/silences", "/api/v1/silences/{id}", silence),
        ("/api/v1/maintenance-windows", "/api/v1/maintenance-windows/{id}", window),
        ("/api/v1/status-pages", "/api/v1/status-pages/{id}", status_page),
        ("/api/v1/status-posts", "/api/v1/status-posts/{id}", status_post),
    ];
    for (list, one, body) in plain {
        rows.extend([
            row(get.clone(), list, Viewer, nothing, 200),
            row(post.clone(), list, Editor, body, 201),
            row(get.clone(), one, Viewer, nothing, 200),
            row(Method::PATCH, one, Editor, || json!({}), 200),
            row(Method::DELETE, one, Editor, nothing, 204),
        ]);
    }

    for (list, one) in
        [("/api/v1/monitors", "/api/v1/monitors/{id}"), ("/monitors", "/monitors/{id}")]
    {
        rows.extend([
            row(get.clone(), list, Viewer, nothing, 200),
            row(post.clone(), list, Editor, monitor, 201),
            row(get.clone(), one, Viewer, nothing, 200),
            row(Method::PUT, one, Editor, monitor, 200),
            row(Method::PATCH, one, Editor, || json!({ "interval": "30s" }), 200),
            row(Method::DELETE, one, Editor, nothing, 204),
        ]);
    }

    for path in ["/api/v1/monitors/{id}/regions", "/monitors/{id}/regions"] {
        rows.push(row(get.clone(), path, Viewer, nothing, 200));
    }
    for path in ["/api/v1/monitors/{id}/results", "/monitors/{id}/results"] {
        rows.push(row(get.clone(), path, Viewer, nothing, 200));
    }
    for path in ["/api/v1/auth/login", "/auth/login"] {
        rows.push(public(post.clone(), path, login, 401));
    }
    for path in ["/api/v1/auth/register", "/auth/register"] {
        // Only check that no token is required. Registration itself is tested separately.
        rows.push(public(post.clone(), path, || json!({ "email": "x", "password": "x" }), 422));
    }
    for path in ["/api/v1/auth/refresh", "/auth/refresh"] {
        rows.push(public(post.clone(), path, || json!({ "refresh_token": "x" }), 401));
    }
    rows
}

fn about_people() -> Vec<Row> {
    use Role::{Admin, Viewer};
    let (get, post) = (Method::GET, Method::POST);
    let with_password = || json!({ "password": PASSWORD });
    let link = || json!({ "token": "x", "password": PASSWORD });
    let invited = || json!({ "email": format!("{}@example.com", unique("u")), "role": "viewer" });
    vec![
        public(post.clone(), "/api/v1/auth/invitation", || json!({ "token": "x" }), 410),
        public(post.clone(), "/api/v1/auth/join", link, 410),
        public(post.clone(), "/api/v1/auth/reset", link, 410),
        public(get.clone(), "/api/v1/auth/methods", nothing, 200),
        // No SSO provider is configured here. The `console.rs` scenario covers SSO.
        public(get.clone(), "/api/v1/auth/oidc/begin", nothing, 404),
        public(get.clone(), "/api/v1/auth/oidc/callback", nothing, 303),
        public(
            post.clone(),
            "/api/v1/auth/forgot",
            || json!({ "email": format!("{}@example.com", unique("u")) }),
            202,
        ),
        row(
            post.clone(),
            "/api/v1/me/password",
            Viewer,
            || json!({ "old": PASSWORD, "new": PASSWORD }),
            204,
        ),
        row(get.clone(), "/api/v1/me/sessions", Viewer, nothing, 200),
        row(Method::DELETE, "/api/v1/me/sessions", Viewer, nothing, 204),
        // The session doesn't exist. `people.rs` covers the success case.
        row(Method::DELETE, "/api/v1/me/sessions/{id}", Viewer, nothing, 404),
        row(
            post.clone(),
            "/api/v1/me/second-factor/confirm",
            Viewer,
            || json!({ "code": "1" }),
            409,
        ),
        row(post.clone(), "/api/v1/me/second-factor", Viewer, with_password, 200),
        row(
            post.clone(),
            "/api/v1/me/second-factor/remove",
            Viewer,
            || json!({ "password": PASSWORD, "code": "" }),
            204,
        ),
        row(get.clone(), "/api/v1/people", Admin, nothing, 200),
        row(post.clone(), "/api/v1/people", Admin, invited, 201),
        row(Method::PATCH, "/api/v1/people/{id}", Admin, || json!({ "role": "editor" }), 204),
        row(Method::DELETE, "/api/v1/people/{id}", Admin, nothing, 204),
        row(Method::DELETE, "/api/v1/people/invitations/{email}", Admin, nothing, 204),
        row(get.clone(), "/api/v1/people/{id}/access", Admin, nothing, 200),
        // Neither 2FA nor SSO is set up here. The tests in `people/` cover both.
        row(Method::DELETE, "/api/v1/people/{id}/second-factor", Admin, nothing, 409),
        row(Method::PUT, "/api/v1/people/{id}/provider", Admin, || json!({ "subject": "1" }), 409),
        row(Method::DELETE, "/api/v1/people/{id}/provider", Admin, nothing, 409),
        row(post.clone(), "/api/v1/me/provider", Viewer, with_password, 409),
        row(post.clone(), "/api/v1/api-tokens/{id}/take-over", Admin, nothing, 204),
        row(get.clone(), "/api/v1/api-tokens", Admin, nothing, 200),
        row(post, "/api/v1/api-tokens", Admin, api_token, 201),
        row(Method::DELETE, "/api/v1/api-tokens/{id}", Admin, nothing, 204),
        row(get.clone(), "/api/v1/audit-log", Admin, nothing, 200),
        row(get, "/api/v1/audit-log/export", Admin, nothing, 200),
    ]
}

fn api_token() -> Value {
    json!({ "name": unique("t"), "role": "viewer" })
}

async fn subscriber(app: &App, organisation_id: OrganisationId) -> SubscriberId {
    let mut tx = app.shared.store.begin().await.unwrap();
    let (_, page) = status_pages::find_by_name(&mut tx, STATUS_PAGE).await.unwrap().unwrap();
    let new = Subscriber {
        organisation_id,
        id: clock::new_id(),
        page_id: page.id,
        kind: SubscriberKind::Email,
        address: format!("{}@example.com", unique("u")),
        created_at: Timestamp::from_millis(1),
    };
    status_subscribers::add(&mut tx, &app.shared.keys, &new).await.unwrap();
    tx.commit().await.unwrap();
    new.id
}

/// Returns `true` if calling the route signs the caller out.
pub(crate) fn ends(row: &Row) -> bool {
    row.path.ends_with("/auth/logout")
        || row.path.ends_with("/me/sessions") && row.method == Method::DELETE
}

async fn ended_tokens(app: &App, admin: &str) -> [String; 2] {
    let make = async || {
        let made = app.post("/api/v1/api-tokens", admin, api_token()).await.expect(201).json();
        (made["id"].as_str().unwrap().to_owned(), made["token"].as_str().unwrap().to_owned())
    };
    let (revoked, expired) = (make().await, make().await);

    let path = format!("/api/v1/api-tokens/{}", revoked.0);
    app.call(Method::DELETE, &path, admin, Value::Null).await.expect(204);

    let mut tx = app.shared.store.begin().await.unwrap();
    let id: ApiTokenId = expired.0.parse().unwrap();
    tx.execute("UPDATE api_tokens SET expires_at = 1 WHERE id = $1", params![id]).await.unwrap();
    tx.commit().await.unwrap();
    [revoked.1, expired.1]
}

/// Two organisations, with access tokens for each role in the first and for an owner of the second.
pub(crate) struct World {
    pub(crate) app: App,
    pub(crate) organisation: OrganisationId,
    pub(crate) admin: String,
    pub(crate) editor: String,
    pub(crate) viewer: String,
    pub(crate) stranger: String,
    /// One revoked API token and one expired API token.
    pub(crate) ended: [String; 2],
}

impl World {
    pub(crate) async fn new() -> Self {
        let app = App::new().await;
        let (organisation, _) = app.organisation().await;
        let (elsewhere, _) = app.organisation().await;
        for organisation in [organisation, elsewhere] {
            let admin = app.member(organisation, Role::Admin).await;
            let monitor = json!({ "name": MONITOR, "target": "https://example.com/" });
            app.post("/api/v1/monitors", &admin, monitor).await.expect(201);
            let mut body = channel();
            body["name"] = json!(CHANNEL);
            app.post("/api/v1/channels", &admin, body).await.expect(201);
        }

        let admin = app.member(organisation, Role::Admin).await;
        let page = json!({ "name": STATUS_PAGE, "title": "Acme" });
        app.post("/api/v1/status-pages", &admin, page).await.expect(201);
        Self {
            organisation,
            ended: ended_tokens(&app, &admin).await,
            admin: app.member(organisation, Role::Admin).await,
            editor: app.member(organisation, Role::Editor).await,
            viewer: app.member(organisation, Role::Viewer).await,
            stranger: app.member(elsewhere, Role::Owner).await,
            app,
        }
    }

    /// Creates a resource of the type that `path` refers to, and returns its ID.
    pub(crate) async fn thing(&self, path: &str) -> String {
        let resource = path.trim_start_matches("/api/v1").split('/').nth(1).unwrap();
        let (path, body) = match resource {
            "monitors" => ("/api/v1/monitors", monitor()),
            "regions" => ("/api/v1/regions", json!({ "name": unique("r") })),
            "enrollment-tokens" => ("/api/v1/enrollment-tokens", json!({ "region": unique("r") })),
            "channels" => ("/api/v1/channels", channel()),
            "routes" => ("/api/v1/routes", route()),
            "objectives" => ("/api/v1/objectives", objective()),
            "report-schedules" => ("/api/v1/report-schedules", schedule()),
            "corrections" => ("/api/v1/corrections", correction()),
            "secrets" => ("/api/v1/secrets", secret()),
            "silences" => ("/api/v1/silences", silence()),
            "maintenance-windows" => ("/api/v1/maintenance-windows", window()),
            "status-pages" => ("/api/v1/status-pages", status_page()),
            "status-posts" => ("/api/v1/status-posts", status_post()),
            "dead-letters" => {
                let made = self.app.post("/api/v1/channels", &self.admin, channel()).await.json();
                let channel = made["id"].as_str().unwrap();
                return dead_letter(&self.app, self.organisation, channel).await.to_string();
            }
            "api-tokens" => ("/api/v1/api-tokens", api_token()),
            "status-subscribers" if path.contains("{id}") => {
                return subscriber(&self.app, self.organisation).await.to_string();
            }
            "me" => return unique("s"),
            "people" if path.contains("{email}") => {
                let email = format!("{}@example.com", unique("u"));
                let body = json!({ "email": email, "role": "viewer" });
                self.app.post("/api/v1/people", &self.admin, body).await.expect(201);
                return email;
            }
            "people" => {
                return self.app.person(self.organisation, Role::Viewer).await.0.to_string();
            }
            "incidents" => return opened(&self.app, self.organisation, &unique("m")).await.0,
            "groups" => {
                let (incident, _) = opened(&self.app, self.organisation, &unique("m")).await;
                let members = [incident.parse().unwrap()];
                return grouped(&self.app, self.organisation, &members).await.to_string();
            }
            "agents" => return enrolled(&self.app, self.organisation, &unique("r")).await,
            _ => return String::new(),
        };
        let made = self.app.post(path, &self.admin, body).await.expect(201).json();
        made["id"].as_str().unwrap().to_owned()
    }

    /// Sends the case's request for a newly created resource, and returns the response and the
    /// resource's ID.
    pub(crate) async fn call(&self, row: &Row, token: &str) -> (Answer, String) {
        let thing = self.thing(row.path).await;
        let path = row.path.replace("{id}", &thing).replace("{email}", &thing);
        (self.app.call(row.method.clone(), &path, token, (row.body)()).await, thing)
    }
}
