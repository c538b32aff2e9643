//! A client of the REST API.
//!
//! It signs in again when the access token expires, after some minutes, and waits when the
//! rate limit asks for it. Errors of the API (RFC 9457) become [`ClientError::Problem`], which names each wrong field.

mod lines;
mod pages;
mod retry;
mod tokens;

use anyhow::Context;
use hyperverge_api_types::{
    CreatedEnrollmentToken, Credentials, MonitorOutline, NewEnrollmentToken, ProblemBody,
    RefreshRequest, TokenPair,
};
use hyperverge_protocol::problem::FieldProblem;
use reqwest::{Method, StatusCode};
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;
use tokio::sync::Mutex;

pub use hyperverge_api_types::{Agent, Incident, MonitorRegions, Page, RegionState};
pub(crate) use pages::Pages;
pub(crate) use retry::Patience;
pub use tokens::{TokenFile, Tokens};

/// The longest time of a request, from connecting to the last byte.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Characters that an error message quotes of an answer that is not JSON.
const QUOTED_CHARS: usize = 200;
/// What released control planes say about a path that they lack.
const UNKNOWN_PATH: &str = "there is nothing at this path";

/// A monitor, with the fields of its specification that commands use.
pub(crate) type Monitor = hyperverge_api_types::Monitor<MonitorOutline>;

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error("{base} is not reachable")]
    Unreachable { base: String, source: reqwest::Error },
    #[error("{method} {path} failed with {status}: {detail}")]
    Problem {
        method: Method,
        path: String,
        status: StatusCode,
        detail: String,
        /// The kind of problem in words.
        title: Option<String>,
        /// The wrong fields, each with the rule that it breaks.
        errors: Vec<FieldProblem>,
    },
    #[error("{method} {path} returned an unexpected answer: {detail}")]
    Shape { method: Method, path: String, detail: String },
    #[error("you are not signed in; run `hyperverge login`")]
    NotSignedIn,
    #[error(
        "HYPERVERGE_URL is {wanted}, but you are signed in to {signed_in}; set HYPERVERGE_TOKEN, or run `hyperverge login --url {wanted}`"
    )]
    OtherControlPlane { wanted: String, signed_in: String },
    #[error("the answer of the control plane ended before all results had arrived")]
    Incomplete,
    #[error("the tokens in {path} cannot be used")]
    Tokens { path: String, source: std::io::Error },
}

impl ClientError {
    pub(crate) fn is_not_found(&self) -> bool {
        matches!(self, Self::Problem { status, .. } if *status == StatusCode::NOT_FOUND)
    }

    /// Whether the control plane lacks the path, and not only the resource that the request names.
    pub(crate) fn is_unknown_path(&self) -> bool {
        self.is_not_found()
            && matches!(self, Self::Problem { detail, .. } if detail == UNKNOWN_PATH)
    }

    /// Whether a retry may succeed, for example because the server is restarting.
    pub fn may_pass(&self) -> bool {
        match self {
            Self::Unreachable { .. } | Self::Incomplete => true,
            Self::Problem { status, .. } => status.is_server_error(),
            Self::Shape { .. }
            | Self::NotSignedIn
            | Self::OtherControlPlane { .. }
            | Self::Tokens { .. } => false,
        }
    }
}

/// What a person signs in with.
#[derive(Clone, Default)]
pub struct Login {
    pub email: String,
    pub password: String,
    /// The code of the authenticator, if the account has a second factor.
    pub code: Option<String>,
}

impl std::fmt::Debug for Login {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Login").field("email", &self.email).finish_non_exhaustive()
    }
}

/// Calls the REST API of a control plane as one user.
#[derive(Debug)]
pub struct Client {
    http: reqwest::Client,
    base: String,
    access: Access,
}

/// How the client signs in.
#[derive(Debug)]
enum Access {
    /// With a password. The mutex holds the access token.
    Login(Login, Mutex<Option<String>>),
    /// With the stored tokens of an earlier sign-in.
    Kept(TokenFile),
    /// With an API token.
    Api(String),
}

impl Client {
    /// A client that signs in to the control plane at `base` (`http://host:port`) as `login`.
    /// It sends nothing yet. It ignores proxies that the environment names.
    pub fn new(base: &str, login: Login) -> Result<Self, ClientError> {
        let http = connections(base, REQUEST_TIMEOUT)
            .map_err(|source| ClientError::Unreachable { base: base.to_owned(), source })?;
        let access = Access::Login(login, Mutex::new(None));
        Ok(Self { http, base: base.to_owned(), access })
    }

    /// A client that uses the stored tokens of an earlier sign-in.
    pub fn signed_in(file: TokenFile) -> Result<Self, ClientError> {
        let kept = read_tokens(&file)?;
        let http = connections(&kept.url, REQUEST_TIMEOUT)
            .map_err(|source| ClientError::Unreachable { base: kept.url.clone(), source })?;
        Ok(Self { http, base: kept.url, access: Access::Kept(file) })
    }

    /// A client that uses an API token.
    pub fn with_token(base: &str, token: String) -> Result<Self, ClientError> {
        let http = connections(base, REQUEST_TIMEOUT)
            .map_err(|source| ClientError::Unreachable { base: base.to_owned(), source })?;
        Ok(Self { http, base: base.to_owned(), access: Access::Api(token) })
    }

    /// The address of the control plane.
    pub(crate) fn base(&self) -> &str {
        &self.base
    }

    /// Signs in and stores the tokens in `file`.
    pub async fn sign_in(&self, login: &Login, file: &TokenFile) -> Result<(), ClientError> {
        let path = "/auth/login";
        let answer = self.send(Method::POST, path, Some(&credentials(login)), None).await?;
        save_tokens(file, &self.base, &login.email, &answer)
    }

    /// Registers this client's user. The first user of an installation becomes its owner.
    pub async fn register(&self) -> Result<(), ClientError> {
        let Access::Login(login, _) = &self.access else { return Err(ClientError::NotSignedIn) };
        let body = credentials(login);
        self.send::<IgnoredAny>(Method::POST, "/auth/register", Some(&body), None).await.map(drop)
    }

    /// Sends a GET below `/api/v1`.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        self.authenticated(Method::GET, path, None).await
    }

    /// Sends a POST below `/api/v1`.
    pub async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.authenticated(Method::POST, path, Some(&json!(body))).await
    }

    /// Sends a PATCH below `/api/v1`.
    pub async fn patch<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.authenticated(Method::PATCH, path, Some(&json!(body))).await
    }

    /// Sends a PUT below `/api/v1`.
    pub async fn put<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.authenticated(Method::PUT, path, Some(&json!(body))).await
    }

    /// Sends a DELETE below `/api/v1`.
    pub async fn delete(&self, path: &str) -> Result<(), ClientError> {
        self.authenticated_bytes(Method::DELETE, path, None).await.map(drop)
    }

    /// Creates a token for one agent in `region`, and the region if it is new.
    pub async fn enrollment_token(&self, region: &str) -> Result<String, ClientError> {
        let new = NewEnrollmentToken {
            region: region.to_owned(),
            expires_in: None,
            ephemeral: None,
            private: None,
            uses: None,
        };
        Ok(self.post::<CreatedEnrollmentToken>("enrollment-tokens", &new).await?.token)
    }

    /// Creates a monitor and returns its id.
    pub async fn create_monitor(&self, spec: &Value) -> Result<String, ClientError> {
        Ok(self.post::<Monitor>("monitors", spec).await?.id.to_string())
    }

    /// Creates a channel and returns it. Only this answer has the `secret` of a webhook.
    pub async fn create_channel(&self, spec: &impl Serialize) -> Result<Value, ClientError> {
        self.post("channels", spec).await
    }

    /// A monitor's verdict, and its state in each region.
    pub async fn monitor_regions(&self, monitor: &str) -> Result<MonitorRegions, ClientError> {
        self.get(&format!("monitors/{monitor}/regions")).await
    }

    /// The newest incidents, including resolved ones.
    pub async fn incidents(&self) -> Result<Vec<Incident>, ClientError> {
        Ok(self.get::<Page<Incident>>("incidents?limit=100").await?.items)
    }

    /// All agents.
    pub async fn agents(&self) -> Result<Vec<Agent>, ClientError> {
        Ok(self.get::<Page<Agent>>("agents?limit=100").await?.items)
    }

    /// Sends a GET below `/api/v1` and returns the answer as text.
    pub async fn get_text(&self, path: &str) -> Result<String, ClientError> {
        let bytes = self.authenticated_bytes(Method::GET, path, None).await?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Reads a public page as text. A status page may need its `password`.
    pub async fn page(&self, path: &str, password: Option<&str>) -> Result<String, ClientError> {
        let mut request = self.http.get(format!("{}{path}", self.base));
        if password.is_some() {
            request = request.basic_auth("", password);
        }
        let bytes = self.answer(request, Method::GET, path).await?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    async fn authenticated<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<T, ClientError> {
        let bytes = self.authenticated_bytes(method.clone(), path, body).await?;
        read(method, path, &bytes)
    }

    async fn authenticated_bytes(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Vec<u8>, ClientError> {
        let path = format!("/api/v1/{path}");
        let token = self.token(None).await?;
        match self.exchange(method.clone(), &path, body, Some(&token)).await {
            Err(ClientError::Problem { status: StatusCode::UNAUTHORIZED, .. }) => {
                let token = self.token(Some(&token)).await?;
                self.exchange(method, &path, body, Some(&token)).await
            }
            other => other,
        }
    }

    /// The present access token, or a new one if there is none or it is the `expired` one.
    async fn token(&self, expired: Option<&str>) -> Result<String, ClientError> {
        let (login, held) = match &self.access {
            Access::Login(login, held) => (login, held),
            Access::Kept(file) => return self.kept_token(file, expired).await,
            Access::Api(token) => return Ok(token.clone()),
        };
        let mut held = held.lock().await;
        if let Some(token) = held.as_ref()
            && Some(token.as_str()) != expired
        {
            return Ok(token.clone());
        }
        let path = "/auth/login";
        let answer: TokenPair =
            self.send(Method::POST, path, Some(&credentials(login)), None).await?;
        Ok(held.insert(answer.access_token).clone())
    }

    async fn kept_token(
        &self,
        file: &TokenFile,
        expired: Option<&str>,
    ) -> Result<String, ClientError> {
        let kept = read_tokens(file)?;
        if expired.is_none_or(|expired| kept.access_token != expired) {
            return Ok(kept.access_token);
        }
        let failed =
            |source| ClientError::Tokens { path: file.path().display().to_string(), source };
        let _lock = file.lock().map_err(failed)?;
        // Another process may have refreshed the tokens while this one waited.
        let kept = read_tokens(file)?;
        if Some(kept.access_token.as_str()) != expired {
            return Ok(kept.access_token);
        }
        let path = "/auth/refresh";
        let body = json!(RefreshRequest { refresh_token: Some(kept.refresh_token) });
        let answer: TokenPair = self.send(Method::POST, path, Some(&body), None).await?;
        save_tokens(file, &kept.url, &kept.email, &answer)?;
        Ok(answer.access_token)
    }

    async fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        token: Option<&str>,
    ) -> Result<T, ClientError> {
        let bytes = self.exchange(method.clone(), path, body, token).await?;
        read(method, path, &bytes)
    }

    async fn exchange(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        token: Option<&str>,
    ) -> Result<Vec<u8>, ClientError> {
        let mut request = self.http.request(method.clone(), format!("{}{path}", self.base));
        if let Some(body) = body {
            request = request.json(body);
        }
        if let Some(token) = token {
            request = request.bearer_auth(token);
        }
        self.answer(request, method, path).await
    }

    async fn answer(
        &self,
        request: reqwest::RequestBuilder,
        method: Method,
        path: &str,
    ) -> Result<Vec<u8>, ClientError> {
        let response = retry::send(request, Patience::USUAL)
            .await
            .map_err(|source| self.unreachable(source))?;
        let status = response.status();
        let bytes = response.bytes().await.map_err(|source| self.unreachable(source))?;
        if status.is_success() {
            Ok(bytes.to_vec())
        } else {
            Err(problem(method, path, status, &bytes))
        }
    }

    fn unreachable(&self, source: reqwest::Error) -> ClientError {
        ClientError::Unreachable { base: self.base.clone(), source }
    }
}

fn credentials(login: &Login) -> Value {
    let Login { email, password, code } = login.clone();
    json!(Credentials { email, password, code, cookie: false, setup_code: None })
}

fn read<T: DeserializeOwned>(method: Method, path: &str, bytes: &[u8]) -> Result<T, ClientError> {
    let bytes = if bytes.is_empty() { b"null".as_slice() } else { bytes };
    serde_json::from_slice(bytes).map_err(|error| ClientError::Shape {
        method,
        path: path.to_owned(),
        detail: format!("{error} in {}", quoted(bytes)),
    })
}

fn read_tokens(file: &TokenFile) -> Result<Tokens, ClientError> {
    let failed = |source| ClientError::Tokens { path: file.path().display().to_string(), source };
    file.load().map_err(failed)?.ok_or(ClientError::NotSignedIn)
}

fn save_tokens(
    file: &TokenFile,
    url: &str,
    email: &str,
    answer: &TokenPair,
) -> Result<(), ClientError> {
    let tokens = Tokens {
        url: url.to_owned(),
        email: email.to_owned(),
        access_token: answer.access_token.clone(),
        refresh_token: answer.refresh_token.clone(),
    };
    let failed = |source| ClientError::Tokens { path: file.path().display().to_string(), source };
    file.save(&tokens).map_err(failed)
}

/// Connects to the control plane at `base`. Plain HTTP needs no certificate store, which
/// a minimal container may not have.
pub(crate) fn connections(base: &str, timeout: Duration) -> reqwest::Result<reqwest::Client> {
    builder(base, timeout).no_proxy().build()
}

/// A client for `base`, with the trusted authorities.
pub(crate) fn builder(base: &str, timeout: Duration) -> reqwest::ClientBuilder {
    let builder = reqwest::Client::builder().timeout(timeout);
    match TRUSTED.get() {
        _ if base.starts_with("http:") => builder.tls_certs_only([]),
        Some(authorities) => builder.tls_certs_merge(authorities.iter().cloned()),
        None => builder,
    }
}

/// Authorities that new connections trust in addition to those of the system.
static TRUSTED: OnceLock<Vec<reqwest::Certificate>> = OnceLock::new();

/// Trusts the authorities in a PEM file.
pub(crate) fn trust(file: &Path) -> anyhow::Result<()> {
    TRUSTED.set(authorities(file)?).ok();
    Ok(())
}

/// Reads the authorities in a PEM file.
pub(crate) fn authorities(file: &Path) -> anyhow::Result<Vec<reqwest::Certificate>> {
    let name = file.display();
    let pem = std::fs::read(file).with_context(|| format!("reading the authorities in {name}"))?;
    let authorities = reqwest::Certificate::from_pem_bundle(&pem).unwrap_or_default();
    anyhow::ensure!(!authorities.is_empty(), "{name} has no PEM certificate");
    Ok(authorities)
}

/// The problem that an answer describes. Other answers are quoted.
fn problem(method: Method, path: &str, status: StatusCode, bytes: &[u8]) -> ClientError {
    let ProblemBody { title, detail, errors, .. } =
        serde_json::from_slice(bytes).unwrap_or_default();
    let [title, detail] = [title, detail].map(|text| Some(text).filter(|text| !text.is_empty()));
    let detail = detail.or_else(|| title.clone()).unwrap_or_else(|| quoted(bytes));
    ClientError::Problem { method, path: path.to_owned(), status, detail, title, errors }
}

fn quoted(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).chars().take(QUOTED_CHARS).collect()
}
