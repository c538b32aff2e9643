//! A client for the REST API.
//!
//! The client renews its short-lived access token automatically, and retries requests that are rate
//! limited. API errors (RFC 9457) are returned as [`ClientError::Problem`], which lists any invalid
//! fields.

mod pages;
pub(crate) mod pin;
mod retry;
mod streaming;
mod tokens;
mod transport;
mod version;
pub(crate) mod web_page;

use anyhow::Context;
use hyperverge_api_types::{
    CreatedEnrollmentToken, Credentials, MonitorOutline, NewEnrollmentToken, ProblemBody,
    RefreshRequest, TokenPair,
};
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::version::describe_unsupported_control_plane;
use hyperverge_trust::{Fingerprint, Roots, TlsProblem, Verifier, parse_certificates};
use reqwest::{Method, StatusCode};
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::Mutex;

pub use hyperverge_api_types::{Agent, Incident, MonitorRegions, Page, RegionState};
pub(crate) use pages::Paginator;
use retry::RetryPolicy;
pub use tokens::{TokenFile, Tokens};
pub(crate) use transport::Transport;

/// Sent with every request, because firewalls reject requests that have no `User-Agent`.
const USER_AGENT: &str = concat!("hyperverge-cli/", env!("CARGO_PKG_VERSION"));
/// Timeout for an entire request, from connecting to reading the last byte.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Updating thousands of monitors can take minutes.
const BULK_UPDATE_TIMEOUT: Duration = Duration::from_mins(15);
/// Maximum number of characters from a non-JSON response to include in an error message.
const MAX_EXCERPT_CHARS: usize = 200;

/// A monitor with only the spec fields that the CLI needs.
pub(crate) type Monitor = hyperverge_api_types::Monitor<MonitorOutline>;

/// An error from an API request.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error("the control plane at {base} is not reachable{}", tls_hint(.source))]
    Unreachable { base: String, source: reqwest::Error },
    #[error("{method} {path} failed with {status}: {detail}")]
    Problem {
        method: Method,
        path: String,
        status: StatusCode,
        detail: String,
        /// Human-readable summary of the problem type.
        title: Option<String>,
        /// Validation errors for individual fields.
        errors: Vec<FieldProblem>,
    },
    #[error("{method} {path} returned an unexpected response: {detail}")]
    UnexpectedResponse { method: Method, path: String, detail: String },
    #[error("{}", describe_unsupported_control_plane(.0))]
    UnsupportedVersion(String),
    #[error(
        "this control plane does not accept credentials over plain HTTP from other hosts, so none were sent; run `hyperverge login {0}`, or set HYPERVERGE_URL to that URL"
    )]
    HttpsRequired(String),
    #[error("you are not signed in; run `hyperverge login`")]
    NotSignedIn,
    #[error(
        "HYPERVERGE_URL is {wanted}, but you are signed in to {signed_in}; set HYPERVERGE_TOKEN, or run `hyperverge login --url {wanted}`"
    )]
    ControlPlaneMismatch { wanted: String, signed_in: String },
    #[error("the connection to the control plane closed before all results arrived; try again")]
    IncompleteResponse,
    #[error("could not access the saved session in {path} (XDG_CONFIG_HOME sets its directory)")]
    TokenStorage { path: String, source: std::io::Error },
}

impl ClientError {
    pub(crate) fn is_not_found(&self) -> bool {
        matches!(self, Self::Problem { status, .. } if *status == StatusCode::NOT_FOUND)
    }

    /// Returns `true` if a retry may succeed, for example because the server is restarting.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unreachable { .. } | Self::IncompleteResponse => true,
            Self::Problem { status, .. } => status.is_server_error(),
            Self::UnexpectedResponse { .. }
            | Self::UnsupportedVersion(_)
            | Self::HttpsRequired(_)
            | Self::NotSignedIn
            | Self::ControlPlaneMismatch { .. }
            | Self::TokenStorage { .. } => false,
        }
    }
}

/// A user's sign-in credentials.
#[derive(Clone, Default)]
pub struct Login {
    pub email: String,
    pub password: String,
    /// The authenticator code, if the account uses two-factor authentication.
    pub code: Option<String>,
}

impl std::fmt::Debug for Login {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Login").field("email", &self.email).finish_non_exhaustive()
    }
}

/// An authenticated client for a control plane's REST API.
#[derive(Debug)]
pub struct Client {
    transport: Transport,
    base_url: String,
    auth: AuthMethod,
    is_version_checked: AtomicBool,
}

/// The client's authentication method.
#[derive(Debug)]
enum AuthMethod {
    /// Signs in with a password, and caches the access token in the mutex.
    Password(Login, Mutex<Option<String>>),
    /// Uses the tokens stored by an earlier sign-in.
    StoredSession(TokenFile),
    /// Uses an API token.
    ApiToken(String),
}

impl Client {
    /// Creates a client for `base_url` (`http://host:port`) that signs in with `login` on first
    /// use.
    pub fn new(base_url: &str, login: Login) -> Result<Self, ClientError> {
        let transport = api_transport(base_url, pin::tls_config(pin::selected(), None))?;
        let auth = AuthMethod::Password(login, Mutex::new(None));
        Ok(Self::from_parts(transport, base_url, auth))
    }

    /// Creates a client that uses the tokens stored by an earlier sign-in.
    pub fn from_token_file(file: TokenFile) -> Result<Self, ClientError> {
        let stored_tokens = read_tokens(&file)?;
        let pin = pin::selected().or(stored_tokens.pin());
        let tls = pin::tls_config(pin, stored_tokens.ca_file.as_deref());
        let transport = api_transport(&stored_tokens.url, tls)?;
        Ok(Self::from_parts(transport, &stored_tokens.url, AuthMethod::StoredSession(file)))
    }

    /// Creates a client that authenticates with an API token.
    pub fn with_token(base_url: &str, token: String) -> Result<Self, ClientError> {
        let transport = api_transport(base_url, pin::tls_config(pin::selected(), None))?;
        Ok(Self::from_parts(transport, base_url, AuthMethod::ApiToken(token)))
    }

    /// Creates a client for requests without credentials.
    fn anonymous(base_url: &str, pin: Option<Fingerprint>) -> Result<Self, ClientError> {
        let transport = api_transport(base_url, pin::tls_config(pin, None))?;
        Ok(Self::from_parts(transport, base_url, AuthMethod::ApiToken(String::new())))
    }

    fn from_parts(transport: Transport, base_url: &str, auth: AuthMethod) -> Self {
        let is_version_checked = AtomicBool::new(false);
        Self { transport, base_url: base_url.to_owned(), auth, is_version_checked }
    }

    /// Returns the URL of the control plane.
    pub(crate) fn base_url(&self) -> &str {
        &self.base_url
    }

    /// Returns the URL that visitors can open without a warning about a self-signed certificate.
    pub(crate) fn anonymous_url(&self) -> String {
        let session_pin = match &self.auth {
            AuthMethod::StoredSession(file) => {
                read_tokens(file).ok().and_then(|tokens| tokens.pin())
            }
            _ => None,
        };
        let has_port = url::Url::parse(&self.base_url).is_ok_and(|url| url.port().is_some());
        if has_port && pin::selected().or(session_pin).is_some() {
            return self.base_url.replacen("https://", "http://", 1);
        }
        self.base_url.clone()
    }

    pub(crate) fn uses_api_token(&self) -> bool {
        matches!(self.auth, AuthMethod::ApiToken(_))
    }

    /// Signs in and stores the tokens in `file`.
    pub async fn sign_in(&self, login: &Login, file: &TokenFile) -> Result<(), ClientError> {
        let path = "/auth/login";
        let TokenPair { access_token, refresh_token, .. } =
            self.send_json(Method::POST, path, Some(&credentials(login)), None).await?;
        let ca_file = CUSTOM_TLS.get().and_then(|tls| std::path::absolute(&tls.ca_file).ok());
        let fingerprint = pin::selected().map(|pin| pin.to_string());
        let url = self.base_url.clone();
        let email = login.email.clone();
        save_tokens(file, &Tokens { url, email, access_token, refresh_token, ca_file, fingerprint })
    }

    /// Registers this client's user. The first user of an installation becomes its owner.
    pub async fn register(&self, setup_code: Option<&str>) -> Result<(), ClientError> {
        let AuthMethod::Password(login, _) = &self.auth else {
            return Err(ClientError::NotSignedIn);
        };
        let mut body = credentials(login);
        body["setup_code"] = json!(setup_code);
        self.send_json::<IgnoredAny>(Method::POST, "/auth/register", Some(&body), None)
            .await
            .map(drop)
    }

    /// Sends a GET request to `path`, relative to `/api/v1`.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, ClientError> {
        self.request_json(Method::GET, path, None).await
    }

    /// Sends a POST request to `path`, relative to `/api/v1`.
    pub async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.request_json(Method::POST, path, Some(&json!(body))).await
    }

    /// Sends a PATCH request to `path`, relative to `/api/v1`.
    pub async fn patch<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.request_json(Method::PATCH, path, Some(&json!(body))).await
    }

    /// Sends a PUT request to `path`, relative to `/api/v1`.
    pub async fn put<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, ClientError> {
        self.request_json(Method::PUT, path, Some(&json!(body))).await
    }

    /// Sends a DELETE request to `path`, relative to `/api/v1`.
    pub async fn delete(&self, path: &str) -> Result<(), ClientError> {
        // Parse the body, so that a proxy's sign-in page isn't mistaken for success.
        self.request_json::<IgnoredAny>(Method::DELETE, path, None).await.map(drop)
    }

    /// Creates a single-use enrolment token for `region`, creating the region if necessary.
    pub async fn create_enrollment_token(&self, region: &str) -> Result<String, ClientError> {
        let request = NewEnrollmentToken {
            region: region.to_owned(),
            expires_in: None,
            ephemeral: None,
            private: None,
            uses: None,
        };
        Ok(self.post::<CreatedEnrollmentToken>("enrollment-tokens", &request).await?.token)
    }

    /// Creates a monitor and returns its ID.
    pub async fn create_monitor(&self, spec: &Value) -> Result<String, ClientError> {
        Ok(self.post::<Monitor>("monitors", spec).await?.id.to_string())
    }

    /// Creates a channel and returns it. A webhook's `secret` is only included in this response.
    pub async fn create_channel(&self, spec: &impl Serialize) -> Result<Value, ClientError> {
        self.post("channels", spec).await
    }

    /// Fetches a monitor's verdict and its state in each region.
    pub async fn monitor_regions(&self, monitor: &str) -> Result<MonitorRegions, ClientError> {
        self.get(&format!("monitors/{monitor}/regions")).await
    }

    /// Fetches the latest incidents, including resolved ones.
    pub async fn incidents(&self) -> Result<Vec<Incident>, ClientError> {
        Ok(self.get::<Page<Incident>>("incidents?limit=100").await?.items)
    }

    /// Fetches up to 100 agents.
    pub async fn agents(&self) -> Result<Vec<Agent>, ClientError> {
        Ok(self.get::<Page<Agent>>("agents?limit=100").await?.items)
    }

    /// Sends a GET request to `path`, relative to `/api/v1`, and returns the body as text.
    pub async fn get_text(&self, path: &str) -> Result<String, ClientError> {
        let bytes = self.request_bytes(Method::GET, path, None).await?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Fetches a public page as text, using `password` if it is a protected status page.
    pub async fn get_public_page(
        &self,
        path: &str,
        password: Option<&str>,
    ) -> Result<String, ClientError> {
        let http = if password.is_some() {
            self.api_client().await?
        } else {
            self.transport.client().await
        };
        let mut request = http.get(format!("{}{path}", self.base_url));
        if password.is_some() {
            request = request.basic_auth("", password);
        }
        let bytes = self.execute(request, Method::GET, path).await?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    pub(crate) async fn request_json<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<T, ClientError> {
        let bytes = self.request_bytes(method.clone(), path, body).await?;
        parse_response(method, path, &bytes)
    }

    async fn request_bytes(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Vec<u8>, ClientError> {
        let path = format!("/api/v1/{path}");
        let token = self.access_token(None).await?;
        match self.send_raw(method.clone(), &path, body, Some(&token)).await {
            Err(ClientError::Problem { status: StatusCode::UNAUTHORIZED, .. }) => {
                let token = self.access_token(Some(&token)).await?;
                self.send_raw(method, &path, body, Some(&token)).await
            }
            other => other,
        }
    }

    /// Returns the current access token, first obtaining a new one if there is none or if it equals
    /// `expired_token`.
    async fn access_token(&self, expired_token: Option<&str>) -> Result<String, ClientError> {
        let (login, token_cache) = match &self.auth {
            AuthMethod::Password(login, token_cache) => (login, token_cache),
            AuthMethod::StoredSession(file) => {
                return self.stored_access_token(file, expired_token).await;
            }
            AuthMethod::ApiToken(token) => return Ok(token.clone()),
        };

        let mut cached_token = token_cache.lock().await;
        if let Some(token) = cached_token.as_ref()
            && Some(token.as_str()) != expired_token
        {
            return Ok(token.clone());
        }

        let path = "/auth/login";
        let response: TokenPair =
            self.send_json(Method::POST, path, Some(&credentials(login)), None).await?;
        Ok(cached_token.insert(response.access_token).clone())
    }

    async fn stored_access_token(
        &self,
        file: &TokenFile,
        expired_token: Option<&str>,
    ) -> Result<String, ClientError> {
        let stored_tokens = read_tokens(file)?;
        if expired_token.is_none_or(|expired| stored_tokens.access_token != expired) {
            return Ok(stored_tokens.access_token);
        }

        let to_error =
            |source| ClientError::TokenStorage { path: file.path().display().to_string(), source };
        let _lock = file.lock().map_err(to_error)?;
        // Reread the file, because another process may have refreshed the tokens while we waited
        // for the lock.
        let stored_tokens = read_tokens(file)?;
        if Some(stored_tokens.access_token.as_str()) != expired_token {
            return Ok(stored_tokens.access_token);
        }

        let path = "/auth/refresh";
        let body = json!(RefreshRequest { refresh_token: Some(stored_tokens.refresh_token) });
        let TokenPair { access_token, refresh_token, .. } =
            self.send_json(Method::POST, path, Some(&body), None).await?;
        let tokens = Tokens { access_token, refresh_token, ..stored_tokens };
        save_tokens(file, &tokens)?;
        Ok(tokens.access_token)
    }

    async fn send_json<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        token: Option<&str>,
    ) -> Result<T, ClientError> {
        let bytes = self.send_raw(method.clone(), path, body, token).await?;
        parse_response(method, path, &bytes)
    }

    async fn send_raw(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
        token: Option<&str>,
    ) -> Result<Vec<u8>, ClientError> {
        let mut request =
            self.api_client().await?.request(method.clone(), format!("{}{path}", self.base_url));
        if method == Method::PATCH && path == "/api/v1/monitors" {
            request = request.timeout(BULK_UPDATE_TIMEOUT);
        }
        if let Some(body) = body {
            request = request.json(body);
        }
        if let Some(token) = token {
            request = request.bearer_auth(token);
        }
        self.execute(request, method, path).await
    }

    async fn execute(
        &self,
        request: reqwest::RequestBuilder,
        method: Method,
        path: &str,
    ) -> Result<Vec<u8>, ClientError> {
        let response = retry::send(request, RetryPolicy::DEFAULT)
            .await
            .map_err(|source| self.unreachable_error(source))?;
        let status = response.status();
        // Responses that aren't JSON, such as reports, carry their warning in a header.
        if let Some(warning) = response.headers().get("hyperverge-warning") {
            let warning = String::from_utf8_lossy(warning.as_bytes());
            crate::print::stderr_line(&format!("Warning: {warning}"));
        }
        let headers = response.headers().clone();
        let bytes = response.bytes().await.map_err(|source| self.unreachable_error(source))?;
        if !status.is_success() {
            return Err(parse_problem(method, path, status, &bytes));
        }
        if let Some(detail) = web_page::describe_interception(status, &headers, &bytes) {
            return Err(ClientError::UnexpectedResponse { method, path: path.to_owned(), detail });
        }
        Ok(bytes.to_vec())
    }

    fn unreachable_error(&self, source: reqwest::Error) -> ClientError {
        ClientError::Unreachable { base: self.base_url.clone(), source }
    }
}

fn credentials(login: &Login) -> Value {
    let Login { email, password, code } = login.clone();
    json!(Credentials {
        email,
        password,
        code,
        cookie: false,
        setup_code: None,
        organisation: None
    })
}

fn parse_response<T: DeserializeOwned>(
    method: Method,
    path: &str,
    bytes: &[u8],
) -> Result<T, ClientError> {
    let bytes = if bytes.is_empty() { b"null".as_slice() } else { bytes };
    serde_json::from_slice(bytes).map_err(|error| ClientError::UnexpectedResponse {
        method,
        path: path.to_owned(),
        detail: web_page::describe(bytes)
            .unwrap_or_else(|| format!("{error} in {}", excerpt(bytes))),
    })
}

fn read_tokens(file: &TokenFile) -> Result<Tokens, ClientError> {
    let to_error =
        |source| ClientError::TokenStorage { path: file.path().display().to_string(), source };
    file.load().map_err(to_error)?.ok_or(ClientError::NotSignedIn)
}

fn save_tokens(file: &TokenFile, tokens: &Tokens) -> Result<(), ClientError> {
    let to_error =
        |source| ClientError::TokenStorage { path: file.path().display().to_string(), source };
    file.save(tokens).map_err(to_error)
}

/// Builds an HTTP client for a control plane that this process started.
#[cfg(unix)]
pub(crate) fn http_client(base_url: &str, timeout: Duration) -> reqwest::Result<reqwest::Client> {
    http_client_builder(base_url, timeout).no_proxy().build()
}

fn api_transport(
    base_url: &str,
    tls: Option<rustls::ClientConfig>,
) -> Result<Transport, ClientError> {
    let builder = || match &tls {
        Some(tls) => base_client_builder(REQUEST_TIMEOUT).tls_backend_preconfigured(tls.clone()),
        None => http_client_builder(base_url, REQUEST_TIMEOUT),
    };
    Transport::new(&format!("{base_url}/live"), builder)
        .map_err(|source| ClientError::Unreachable { base: base_url.to_owned(), source })
}

/// Returns the builder that all of the CLI's HTTP clients start from.
pub(crate) fn base_client_builder(timeout: Duration) -> reqwest::ClientBuilder {
    reqwest::Client::builder().user_agent(USER_AGENT).timeout(timeout)
}

/// Returns an HTTP client builder for `base_url` that trusts any additional CAs. Plain HTTP
/// doesn't load the certificate store, which a minimal container may lack.
pub(crate) fn http_client_builder(base_url: &str, timeout: Duration) -> reqwest::ClientBuilder {
    let builder = base_client_builder(timeout);
    match CUSTOM_TLS.get() {
        _ if base_url.starts_with("http:") => builder.tls_certs_only([]),
        Some(tls) => builder.tls_backend_preconfigured(tls.config.clone()),
        None => builder,
    }
}

/// The TLS configuration of new clients, if they trust a CA file as well as the system roots.
static CUSTOM_TLS: OnceLock<CustomTls> = OnceLock::new();

struct CustomTls {
    ca_file: PathBuf,
    config: rustls::ClientConfig,
}

/// Makes new clients trust the CA certificates in a PEM file.
pub(crate) fn trust_ca_file(file: &Path) -> anyhow::Result<()> {
    let config = Verifier::new(load_roots(Some(file))?).client_config()?;
    CUSTOM_TLS.set(CustomTls { ca_file: file.to_owned(), config }).ok();
    Ok(())
}

fn load_roots(ca_file: Option<&Path>) -> anyhow::Result<Arc<Roots>> {
    let mut roots = Roots::default();
    if let Some(file) = ca_file {
        roots = roots
            .with_pem(&read_ca_file(file)?)
            .with_context(|| format!("{} does not contain a PEM certificate", file.display()))?;
    }
    Ok(Arc::new(roots.with_host_store()))
}

fn read_ca_file(file: &Path) -> anyhow::Result<Vec<u8>> {
    std::fs::read(file)
        .with_context(|| format!("could not read CA certificates from {}", file.display()))
}

/// Explains a TLS failure in parentheses. Returns an empty string for other errors.
fn tls_hint(error: &reqwest::Error) -> String {
    match TlsProblem::find(error) {
        Some(TlsProblem::Untrusted | TlsProblem::MarkedAsCa) if pin::selected().is_some() => {
            " (its certificate doesn't have the expected fingerprint; compare it with the output of \
             `hyperverge-control-plane fingerprint`)".to_owned()
        }
        Some(TlsProblem::Untrusted | TlsProblem::MarkedAsCa) => {
            " (its certificate is not trusted; pass it or its CA with --ca-file, or its fingerprint with \
             --fingerprint. If it has changed, run `hyperverge login` again)".to_owned()
        }
        Some(problem) => format!(" ({problem})"),
        None => String::new(),
    }
}

/// Reads the CA certificates from a PEM file.
pub(crate) fn read_ca_certificates(file: &Path) -> anyhow::Result<Vec<reqwest::Certificate>> {
    let name = file.display();
    let pem = read_ca_file(file)?;
    let certificates = parse_certificates(&pem)
        .with_context(|| format!("{name} does not contain a PEM certificate"))?;
    certificates.iter().map(|der| Ok(reqwest::Certificate::from_der(der)?)).collect()
}

/// Converts an error response to a `ClientError`, using an excerpt of the body if it isn't a
/// problem document.
fn parse_problem(method: Method, path: &str, status: StatusCode, bytes: &[u8]) -> ClientError {
    if let Some(page) = web_page::describe(bytes) {
        return ClientError::Problem {
            method,
            path: path.to_owned(),
            status,
            detail: format!("received {page}"),
            title: Some(format!("HTTP {status}")),
            errors: Vec::new(),
        };
    }

    let ProblemBody { title, detail, errors, .. } =
        serde_json::from_slice(bytes).unwrap_or_default();
    let [title, detail] = [title, detail].map(|text| Some(text).filter(|text| !text.is_empty()));
    let detail = detail.or_else(|| title.clone()).unwrap_or_else(|| excerpt(bytes));
    ClientError::Problem { method, path: path.to_owned(), status, detail, title, errors }
}

fn excerpt(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).chars().take(MAX_EXCERPT_CHARS).collect()
}
