//! A valid request for every API operation.

use super::bodies::{
    api_token_body, channel_body, correction_body, login_body, monitor_body, no_body,
    objective_body, preview_body, region_body, route_body, schedule_body, secret_body,
    silence_body, smtp_body, status_page_body, status_post_body, unique_name, upload_body,
    window_body,
};
use http::Method;
use hyperverge_control_core::people::Role;
use hyperverge_test_fixtures::app::PASSWORD;
use serde_json::{Value, json};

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
        case(post.clone(), "/api/v1/agents/drain", Admin, || json!({ "ids": [] }), 200),
        case(post.clone(), "/api/v1/agents/resume", Admin, || json!({ "ids": [] }), 200),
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

fn precaution_body() -> Value {
    json!({ "precaution": "copy" })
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
        // The fixture's organisations don't administer the installation.
        case(post.clone(), "/api/v1/backups/passphrase", Role::Owner, no_body, 403),
        case(post.clone(), "/api/v1/backups/confirm", Role::Owner, precaution_body, 403),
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
        // The fixture's window hasn't started.
        case(Method::POST, "/api/v1/maintenance-windows/{id}/end-occurrence", Editor, no_body, 409),
        // The fixture's route has no rotation.
        case(
            Method::POST,
            "/api/v1/routes/{id}/overrides",
            Editor,
            || json!({ "channel": "ops" }),
            409,
        ),
        case(Method::GET, "/api/v1/expirations", Viewer, no_body, 200),
        case(Method::GET, "/api/v1/alert-counts", Viewer, no_body, 200),
        case(Method::GET, "/api/v1/monitors/{id}/revisions", Viewer, no_body, 200),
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

/// Returns `true` if calling the route signs the caller out.
pub(crate) fn signs_caller_out(case: &RouteCase) -> bool {
    case.path.ends_with("/auth/logout")
        || case.path.ends_with("/me/sessions") && case.method == Method::DELETE
}
