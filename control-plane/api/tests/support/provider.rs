//! A mock OpenID Connect provider, and a test app configured to trust it.

use axum::body::Body;
use axum::extract::State;
use axum::routing::{get, post};
use axum::{Form, Json, Router};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit, Mac};
use http::header::{CONTENT_TYPE, COOKIE, LOCATION, SET_COOKIE};
use http::{HeaderMap, Request, StatusCode};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::{OidcSettings, Secret, Settings};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_services::auth::oidc::daily;
use hyperverge_control_store::params;
use hyperverge_test_fixtures::app::{App, PASSWORD};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;

const SECRET: &str = "a client secret";
pub(crate) const ANN: &str = "ann@example.com";
pub(crate) const OWNER: &str = "owner@example.com";

/// Controls the mock provider's responses.
#[derive(Default)]
pub(crate) struct Script {
    issuer: String,
    nonce: String,
    pub(crate) id_token: Value,
    /// The UserInfo response. If null, the endpoint returns an error.
    pub(crate) user_info: Value,
    /// The only valid refresh token, which is rotated on each use.
    pub(crate) refresh_token: Option<String>,
    /// If set, refresh requests fail with this status and body.
    pub(crate) failure: Option<(u16, Value)>,
    pub(crate) refreshes: usize,
}

/// A test app with SSO configured to map the `ops` group to admins and the `dev` group to editors.
pub(crate) struct Company {
    pub(crate) app: App,
    pub(crate) organisation: OrganisationId,
    pub(crate) owner: String,
    script: Arc<Mutex<Script>>,
}

/// Returns the claims for a user with a verified email address.
pub(crate) fn person(name: &str, groups: &[&str]) -> Value {
    json!({ "sub": name, "email": format!("{name}@example.com"), "email_verified": true, "groups": groups })
}

async fn token(
    State(script): State<Arc<Mutex<Script>>>,
    Form(form): Form<HashMap<String, String>>,
) -> (StatusCode, Json<Value>) {
    let mut script = script.lock().unwrap();
    if let Some(sent) = form.get("refresh_token") {
        script.refreshes += 1;
        let stale = (script.refresh_token.as_ref() != Some(sent))
            .then(|| (400, json!({ "error": "invalid_grant" })));
        if let Some((status, body)) = script.failure.clone().or(stale) {
            return (StatusCode::from_u16(status).unwrap(), Json(body));
        }
        script.refresh_token = Some(format!("{sent}+"));
    }

    let now = clock::wall().as_secs();
    let mut claims = json!({ "iss": script.issuer, "aud": "hyperverge", "iat": now, "exp": now + 60, "nonce": script.nonce });
    claims.as_object_mut().unwrap().extend(script.id_token.as_object().unwrap().clone());
    let text = [json!({ "alg": "HS256" }), claims]
        .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
        .join(".");
    let mac = Hmac::<sha2::Sha256>::new_from_slice(SECRET.as_bytes()).unwrap().chain_update(&text);
    let id_token = format!("{text}.{}", URL_SAFE_NO_PAD.encode(mac.finalize().into_bytes()));
    let answer = json!({ "access_token": "a", "token_type": "Bearer", "id_token": id_token, "refresh_token": script.refresh_token });
    (StatusCode::OK, Json(answer))
}

async fn user_info(State(script): State<Arc<Mutex<Script>>>) -> Result<Json<Value>, StatusCode> {
    let info = script.lock().unwrap().user_info.clone();
    if info.is_null() { Err(StatusCode::BAD_GATEWAY) } else { Ok(Json(info)) }
}

fn parameter(url: &str, name: &str) -> Option<String> {
    let pairs = url::form_urlencoded::parse(url.split_once('?')?.1.as_bytes());
    pairs.into_owned().find(|(one, _)| one == name).map(|(_, value)| value)
}

fn cookie(headers: &HeaderMap) -> &str {
    headers[SET_COOKIE].to_str().unwrap().split(';').next().unwrap()
}

impl Company {
    pub(crate) async fn new(app: App) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        let metadata = json!({
            "issuer": issuer, "authorization_endpoint": format!("{issuer}/ask"), "token_endpoint": format!("{issuer}/token"),
            "userinfo_endpoint": format!("{issuer}/info"), "jwks_uri": format!("{issuer}/keys"), "response_types_supported": ["code"],
            "subject_types_supported": ["public"], "id_token_signing_alg_values_supported": ["HS256"],
        });

        let script = Arc::new(Mutex::new(Script { issuer: issuer.clone(), ..Script::default() }));
        let routes = Router::new()
            .route("/.well-known/openid-configuration", get(Json(metadata)))
            .route("/keys", get(Json(json!({ "keys": [] }))))
            .route("/token", post(token))
            .route("/info", get(user_info));
        tokio::spawn(axum::serve(listener, routes.with_state(script.clone())).into_future());

        let registered =
            app.post("/auth/register", "", json!({ "email": OWNER, "password": PASSWORD })).await;
        let organisation =
            registered.expect(201).json()["organisation_id"].as_str().unwrap().parse().unwrap();
        let owner = app.login(OWNER).await["access_token"].as_str().unwrap().to_owned();
        let company = Self { app, organisation, owner, script };
        company.configure(|oidc| {
            (oidc.issuer, oidc.client_secret) = (issuer, Secret::new(SECRET));
            oidc.groups = vec!["ops = admin".into(), "dev=editor".into()];
        });
        company
    }

    pub(crate) fn configure(&self, change: impl FnOnce(&mut OidcSettings)) {
        let mut settings = Settings::clone(&self.app.shared.settings());
        change(&mut settings.oidc);
        self.app.shared.set_settings(settings);
    }

    pub(crate) fn script(&self) -> MutexGuard<'_, Script> {
        self.script.lock().unwrap()
    }

    /// Sets the claims returned in both the ID token and the UserInfo response.
    pub(crate) fn say(&self, claims: Value) {
        let mut script = self.script();
        (script.id_token, script.user_info) = (claims.clone(), claims);
    }

    /// Signs in with `claims`, returning the access token or the reason for rejection.
    pub(crate) async fn sign_in(&self, claims: Value) -> Result<String, String> {
        self.say(claims);
        self.sign_in_by_script().await
    }

    pub(crate) async fn sign_in_by_script(&self) -> Result<String, String> {
        let begun = self.app.get("/api/v1/auth/oidc/begin", "").await.expect(303);
        self.come_back(begun.headers[LOCATION].to_str().unwrap(), &begun.headers).await
    }

    /// Simulates a browser visiting the authorisation `url` and returning to the callback with the
    /// cookie from `headers`.
    pub(crate) async fn come_back(&self, url: &str, headers: &HeaderMap) -> Result<String, String> {
        self.script().nonce = parameter(url, "nonce").unwrap();
        let path =
            format!("/api/v1/auth/oidc/callback?code=c&state={}", parameter(url, "state").unwrap());
        let request = Request::get(path).header(COOKIE, cookie(headers)).body(Body::empty());
        let back = self.app.send(request.unwrap()).await.expect(303);
        if let Some(why) = parameter(back.headers[LOCATION].to_str().unwrap(), "refused") {
            return Err(why);
        }

        let request = Request::post("/api/v1/auth/refresh").header(COOKIE, cookie(&back.headers));
        let request = request.header(CONTENT_TYPE, "application/json").body(Body::from("{}"));
        let pair = self.app.send(request.unwrap()).await.expect(200).json();
        Ok(pair["access_token"].as_str().unwrap().to_owned())
    }

    /// Returns the role granted by `token`, or an empty string if the token is rejected.
    pub(crate) async fn role(&self, token: &str) -> String {
        self.app.get("/api/v1/me", token).await.json()["role"]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    }

    /// Returns a user's entry in `GET /people`.
    pub(crate) async fn member(&self, email: &str) -> Value {
        let people = self.app.get("/api/v1/people", &self.owner).await.expect(200).json();
        people["items"]
            .as_array()
            .unwrap()
            .iter()
            .find(|one| one["email"] == email)
            .unwrap()
            .clone()
    }

    pub(crate) async fn path_of(&self, email: &str) -> String {
        format!("/api/v1/people/{}", self.member(email).await["id"].as_str().unwrap())
    }

    /// Creates an API token, and returns its secret.
    pub(crate) async fn api_token(&self, bearer: &str, role: &str) -> String {
        let made = self
            .app
            .post("/api/v1/api-tokens", bearer, json!({ "name": role, "role": role }))
            .await;
        made.expect(201).json()["token"].as_str().unwrap().to_owned()
    }

    pub(crate) async fn execute(&self, sql: &'static str) {
        let mut tx = self.app.shared.store.begin().await.unwrap();
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
    }

    /// Simulates 25 hours passing, then runs the daily SSO account check.
    pub(crate) async fn next_day(&self) {
        self.execute("UPDATE identities SET check_at = check_at - 90000000, confirmed_at = confirmed_at - 90000000").await;
        daily::run_once(&self.app.shared, &CancellationToken::new()).await.unwrap();
    }

    /// Returns the audit log, oldest first, with each entry formatted as `actor action subject`.
    pub(crate) async fn audit_log(&self) -> Vec<String> {
        let log = self.app.get("/api/v1/audit-log?limit=200", &self.owner).await.expect(200).json();
        let line = |entry: &Value| {
            ["actor", "action", "subject"].map(|field| entry[field].as_str().unwrap()).join(" ")
        };
        log["items"].as_array().unwrap().iter().rev().map(line).collect()
    }
}

/// Creates a fixture with an admin who signed in through SSO and received a refresh token. Also
/// returns an API token owned by that admin.
pub(crate) async fn with_ann() -> (Company, String) {
    let company = Company::new(App::new().await).await;
    company.script().refresh_token = Some("first".into());
    let session = company.sign_in(person("ann", &["ops"])).await.unwrap();
    let token = company.api_token(&session, "admin").await;
    (company, token)
}
