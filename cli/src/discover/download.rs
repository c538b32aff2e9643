//! Fetches JSON from a discovery source.

use crate::client::{Transport, web_page};
use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::path::PathBuf;
use std::time::Duration;
use url::Url;

/// Timeout for one request.
pub(super) const TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum size of a response or a target file.
pub(super) const MAX_BYTES: usize = 32 * 1024 * 1024;
/// Maximum number of characters of the server's message to include in an error.
const MESSAGE_CHARS: usize = 300;

#[derive(Debug)]
pub(super) struct Downloader {
    pub(super) transport: Transport,
    /// File containing the bearer token. It is reread for every request, because Kubernetes rotates
    /// the token.
    pub(super) token_file: Option<PathBuf>,
}

/// An error for a response with a non-2xx status or an HTML body.
#[derive(Debug, thiserror::Error)]
#[error("the server returned HTTP {status}{message}")]
pub(super) struct HttpStatusError {
    pub(super) status: reqwest::StatusCode,
    message: String,
}

/// The body of a Kubernetes error response.
#[derive(Deserialize)]
struct Status {
    message: String,
}

impl Downloader {
    pub(super) async fn get<T: DeserializeOwned>(&self, url: Url) -> Result<T> {
        let mut request =
            self.transport.client().await.get(url).header("accept", "application/json");
        if let Some(file) = &self.token_file {
            let token = hyperverge_platform::text::read_file(file)
                .with_context(|| format!("could not read the token in {}", file.display()))?;
            ensure!(!token.trim().is_empty(), "the token file {} is empty", file.display());
            request = request.bearer_auth(token.trim());
        }

        // Strip the URL from errors, because it may contain a password.
        let mut response = request.send().await.map_err(reqwest::Error::without_url)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(reqwest::Error::without_url)? {
            ensure!(
                body.len() + chunk.len() <= MAX_BYTES,
                "the response is larger than {MAX_BYTES} bytes"
            );
            body.extend_from_slice(&chunk);
        }

        let status = response.status();
        if let Some(page) = web_page::describe(&body) {
            bail!(HttpStatusError { status, message: format!(" with {page}") });
        }
        if !status.is_success() {
            let message = serde_json::from_slice(&body)
                .map(|Status { message }| format!(": {message:.MESSAGE_CHARS$}"));
            bail!(HttpStatusError { status, message: message.unwrap_or_default() });
        }
        serde_json::from_slice(&body).context("could not parse the JSON response")
    }
}

/// Parses a command-line argument as an HTTP or HTTPS URL.
pub(super) fn parse_server_url(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or("must be a URL that begins with https:// or http://")
}
