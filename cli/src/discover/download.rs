//! Reads JSON from the server of a source.

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::path::PathBuf;
use std::time::Duration;
use url::Url;

/// The longest time of one request.
pub(super) const TIMEOUT: Duration = Duration::from_secs(20);
/// The largest answer or file, in bytes.
pub(super) const BYTES: usize = 32 * 1024 * 1024;
/// Characters that an error quotes of the server's message.
const MESSAGE_CHARS: usize = 300;

#[derive(Debug)]
pub(super) struct Downloader {
    pub(super) http: reqwest::Client,
    /// It is read for each request, because Kubernetes replaces the token.
    pub(super) token_file: Option<PathBuf>,
}

/// An answer with another status than 2xx.
#[derive(Debug, thiserror::Error)]
#[error("the server answered {status}{message}")]
pub(super) struct Refusal {
    pub(super) status: reqwest::StatusCode,
    message: String,
}

/// How Kubernetes explains a refusal.
#[derive(Deserialize)]
struct Status {
    message: String,
}

impl Downloader {
    pub(super) async fn get<T: DeserializeOwned>(&self, url: Url) -> Result<T> {
        let mut request = self.http.get(url).header("accept", "application/json");
        if let Some(file) = &self.token_file {
            let token = std::fs::read_to_string(file)
                .with_context(|| format!("reading the token in {}", file.display()))?;
            ensure!(!token.trim().is_empty(), "{} has no token", file.display());
            request = request.bearer_auth(token.trim());
        }
        // A URL can hold a password.
        let mut response = request.send().await.map_err(reqwest::Error::without_url)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(reqwest::Error::without_url)? {
            ensure!(body.len() + chunk.len() <= BYTES, "the answer is longer than {BYTES} bytes");
            body.extend_from_slice(&chunk);
        }
        let status = response.status();
        if !status.is_success() {
            let message = serde_json::from_slice(&body)
                .map(|Status { message }| format!(": {message:.MESSAGE_CHARS$}"));
            bail!(Refusal { status, message: message.unwrap_or_default() });
        }
        serde_json::from_slice(&body).context("the answer is not the expected JSON")
    }
}

/// Reads an argument that names a server.
pub(super) fn server_url(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or("must be a URL that begins with https:// or http://")
}
