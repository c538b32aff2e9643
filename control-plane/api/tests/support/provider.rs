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
use hyperverge_test_fixtures::app::{PASSWORD, TestApp, TestResponse};
use hyperverge_test_servers::back_ends::execute;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;

const CLIENT_SECRET: &str = "a client secret";
pub(crate) const USER_EMAIL: &str = "ann@example.com";
pub(crate) const OWNER_EMAIL: &str = "owner@example.com";

/// Controls the mock provider's responses.
#[derive(Default)]
pub(crate) struct MockProviderState {
    issuer: String,
    nonce: String,
    pub(crate) id_token: Value,
    /// The UserInfo response. If null, the endpoint returns an error.
    pub(crate) user_info: Value,
    /// The only valid refresh token, which is rotated on each use.
    pub(crate) refresh_token: Option<String>,
    /// If set, refresh requests fail with this status and body.
    pub(crate) refresh_error: Option<(u16, Value)>,
    pub(crate) refresh_count: usize,
    pub(crate) scopes_supported: Vec<&'static str>,
    /// If set, the next code exchange fails with this OAuth error.
    pub(crate) code_error: Option<&'static str>,
}

/// A test app with SSO configured to map the `ops` group to admins and the `dev` group to editors.
pub(crate) struct SsoFixture {
    pub(crate) app: TestApp,
    pub(crate) organisation: OrganisationId,
    pub(crate) owner_token: String,
    provider: Arc<Mutex<MockProviderState>>,
}

/// Returns the claims for a user with a verified email address.
pub(crate) fn user_claims(name: &str, groups: &[&str]) -> Value {
    json!({ "sub": name, "email": format!("{name}@example.com"), "email_verified": true, "groups": groups })
}

async fn token_endpoint(
    State(provider): State<Arc<Mutex<MockProviderState>>>,
    Form(form): Form<HashMap<String, String>>,
) -> (StatusCode, Json<Value>) {
    let mut provider = provider.lock().unwrap();
    if let Some(error) = provider.code_error.take() {
        return (StatusCode::BAD_REQUEST, Json(json!({ "error": error })));
    }
    if let Some(refresh_token) = form.get("refresh_token") {
        provider.refresh_count += 1;
        let stale_token_error = (provider.refresh_token.as_ref() != Some(refresh_token))
            .then(|| (400, json!({ "error": "invalid_grant" })));
        if let Some((status, body)) = provider.refresh_error.clone().or(stale_token_error) {
            return (StatusCode::from_u16(status).unwrap(), Json(body));
        }
        provider.refresh_token = Some(format!("{refresh_token}+"));
    }

    let now = clock::wall().as_secs();
    let mut claims = json!({ "iss": provider.issuer, "aud": "hyperverge", "iat": now, "exp": now + 60, "nonce": provider.nonce });
    claims.as_object_mut().unwrap().extend(provider.id_token.as_object().unwrap().clone());
    let signing_input = [json!({ "alg": "HS256" }), claims]
        .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()))
        .join(".");
    let mac = Hmac::<sha2::Sha256>::new_from_slice(CLIENT_SECRET.as_bytes())
        .unwrap()
        .chain_update(&signing_input);
    let id_token =
        format!("{signing_input}.{}", URL_SAFE_NO_PAD.encode(mac.finalize().into_bytes()));
    let response = json!({ "access_token": "a", "token_type": "Bearer", "id_token": id_token, "refresh_token": provider.refresh_token });
    (StatusCode::OK, Json(response))
}

async fn user_info_endpoint(
    State(provider): State<Arc<Mutex<MockProviderState>>>,
) -> Result<Json<Value>, StatusCode> {
    let info = provider.lock().unwrap().user_info.clone();
    if info.is_null() { Err(StatusCode::BAD_GATEWAY) } else { Ok(Json(info)) }
}

pub(crate) fn query_param(url: &str, name: &str) -> Option<String> {
    let pairs = url::form_urlencoded::parse(url.split_once('?')?.1.as_bytes());
    pairs.into_owned().find(|(key, _)| key == name).map(|(_, value)| value)
}

fn extract_cookie(headers: &HeaderMap) -> &str {
    headers[SET_COOKIE].to_str().unwrap().split(';').next().unwrap()
}

impl SsoFixture {
    pub(crate) async fn new(app: TestApp) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        let metadata = json!({
            "issuer": issuer, "authorization_endpoint": format!("{issuer}/ask"), "token_endpoint": format!("{issuer}/token"),
            "userinfo_endpoint": format!("{issuer}/info"), "jwks_uri": format!("{issuer}/keys"), "response_types_supported": ["code"],
            "subject_types_supported": ["public"], "id_token_signing_alg_values_supported": ["HS256"],
        });

        let provider = Arc::new(Mutex::new(MockProviderState {
            issuer: issuer.clone(),
            ..MockProviderState::default()
        }));
        let discovery = async move |State(provider): State<Arc<Mutex<MockProviderState>>>| {
            let mut metadata = metadata;
            metadata["scopes_supported"] = json!(provider.lock().unwrap().scopes_supported);
            Json(metadata)
        };
        let routes = Router::new()
            .route("/.well-known/openid-configuration", get(discovery))
            .route("/keys", get(Json(json!({ "keys": [] }))))
            .route("/token", post(token_endpoint))
            .route("/info", get(user_info_endpoint));
        tokio::spawn(axum::serve(listener, routes.with_state(provider.clone())).into_future());

        let register_response = app
            .post("/auth/register", "", json!({ "email": OWNER_EMAIL, "password": PASSWORD }))
            .await;
        let organisation = register_response.assert_status(201).json()["organisation_id"]
            .as_str()
            .unwrap()
            .parse()
            .unwrap();
        let owner_token = app.login(OWNER_EMAIL).await["access_token"].as_str().unwrap().to_owned();
        let fixture = Self { app, organisation, owner_token, provider };
        fixture.configure(|oidc| {
            (oidc.issuer, oidc.client_secret) = (issuer, Secret::new(CLIENT_SECRET));
            oidc.groups = vec!["ops = admin".into(), "dev=editor".into()];
        });
        fixture
    }

    pub(crate) fn configure(&self, change: impl FnOnce(&mut OidcSettings)) {
        let mut settings = Settings::clone(&self.app.shared.settings());
        change(&mut settings.oidc);
        self.app.shared.set_settings(settings);
    }

    pub(crate) fn provider(&self) -> MutexGuard<'_, MockProviderState> {
        self.provider.lock().unwrap()
    }

    /// Sets the claims returned in both the ID token and the UserInfo response.
    pub(crate) fn set_claims(&self, claims: Value) {
        let mut provider = self.provider();
        (provider.id_token, provider.user_info) = (claims.clone(), claims);
    }

    /// Signs in with `claims`, returning the access token or the reason for rejection.
    pub(crate) async fn sign_in(&self, claims: Value) -> Result<String, String> {
        self.set_claims(claims);
        self.sign_in_with_current_claims().await
    }

    pub(crate) async fn sign_in_with_current_claims(&self) -> Result<String, String> {
        let redirect = self.app.get("/api/v1/auth/oidc/begin", "").await.assert_status(303);
        self.complete_sign_in(redirect.headers[LOCATION].to_str().unwrap(), &redirect.headers).await
    }

    /// Returns from the authorisation `url` with `result`, which is a code or an error.
    pub(crate) async fn call_back(
        &self,
        url: &str,
        headers: &HeaderMap,
        result: &str,
    ) -> TestResponse {
        self.provider().nonce = query_param(url, "nonce").unwrap();
        let state = query_param(url, "state").unwrap();
        let request = Request::get(format!("/api/v1/auth/oidc/callback?{result}&state={state}"));
        let request = request.header(COOKIE, extract_cookie(headers)).body(Body::empty());
        self.app.send(request.unwrap()).await.assert_status(303)
    }

    /// Simulates a browser visiting the authorisation `url` and returning to the callback with the
    /// cookie from `headers`.
    pub(crate) async fn complete_sign_in(
        &self,
        url: &str,
        headers: &HeaderMap,
    ) -> Result<String, String> {
        let callback = self.call_back(url, headers, "code=c").await;
        if let Some(reason) = query_param(callback.headers[LOCATION].to_str().unwrap(), "refused") {
            return Err(reason);
        }

        let request =
            Request::post("/api/v1/auth/refresh").header(COOKIE, extract_cookie(&callback.headers));
        let request = request.header(CONTENT_TYPE, "application/json").body(Body::from("{}"));
        let tokens = self.app.send(request.unwrap()).await.assert_status(200).json();
        Ok(tokens["access_token"].as_str().unwrap().to_owned())
    }

    /// Returns the role granted by `token`, or an empty string if the token is rejected.
    pub(crate) async fn role(&self, token: &str) -> String {
        self.app.get("/api/v1/me", token).await.json()["role"]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    }

    /// Returns a user's entry in `GET /people`.
    pub(crate) async fn get_user(&self, email: &str) -> Value {
        let users =
            self.app.get("/api/v1/people", &self.owner_token).await.assert_status(200).json();
        users["items"]
            .as_array()
            .unwrap()
            .iter()
            .find(|user| user["email"] == email)
            .unwrap()
            .clone()
    }

    pub(crate) async fn user_path(&self, email: &str) -> String {
        format!("/api/v1/people/{}", self.get_user(email).await["id"].as_str().unwrap())
    }

    /// Creates an API token, and returns its secret.
    pub(crate) async fn create_api_token(&self, bearer: &str, role: &str) -> String {
        let response = self
            .app
            .post("/api/v1/api-tokens", bearer, json!({ "name": role, "role": role }))
            .await;
        response.assert_status(201).json()["token"].as_str().unwrap().to_owned()
    }

    pub(crate) async fn execute(&self, sql: &'static str) {
        execute(&self.app.shared.store, sql).await;
    }

    /// Simulates 25 hours passing, then runs the daily SSO account check.
    pub(crate) async fn run_daily_check(&self) {
        self.execute("UPDATE identities SET check_at = check_at - 90000000, confirmed_at = confirmed_at - 90000000").await;
        daily::run_once(&self.app.shared, &CancellationToken::new()).await.unwrap();
    }

    /// Returns the audit log, oldest first, with each entry formatted as `actor action subject`.
    pub(crate) async fn audit_log(&self) -> Vec<String> {
        let log = self
            .app
            .get("/api/v1/audit-log?limit=200", &self.owner_token)
            .await
            .assert_status(200)
            .json();
        let format_entry = |entry: &Value| {
            ["actor", "action", "subject"].map(|field| entry[field].as_str().unwrap()).join(" ")
        };
        log["items"].as_array().unwrap().iter().rev().map(format_entry).collect()
    }
}

/// Creates a fixture with an admin who signed in through SSO and received a refresh token. Also
/// returns an API token owned by that admin.
pub(crate) async fn fixture_with_sso_admin() -> (SsoFixture, String) {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    fixture.provider().refresh_token = Some("first".into());
    let session = fixture.sign_in(user_claims("ann", &["ops"])).await.unwrap();
    let token = fixture.create_api_token(&session, "admin").await;
    (fixture, token)
}
