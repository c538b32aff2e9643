//! Rejects a control plane that is older than the minimum version, or that requires HTTPS.
//!
//! The check precedes the first request, because an old control plane may ignore part of a request
//! instead of rejecting it, and a rejected password has already crossed the network.

use super::{Client, ClientError};
use hyperverge_api_types::HTTPS_URL_HEADER;
use hyperverge_control_core::client_address::is_loopback_url;
use hyperverge_protocol::version::is_unsupported;
use serde::Deserialize;
use std::sync::atomic::Ordering;
use std::time::Duration;
use url::Url;

const VERSION_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Deserialize)]
struct LiveResponse {
    version: String,
}

impl Client {
    /// Returns the HTTP client for API requests, unless [`Self::check_connection`] fails. The check
    /// is repeated after a failure, so that long-running commands recover.
    pub(super) async fn api_client(&self) -> Result<&reqwest::Client, ClientError> {
        if !self.is_version_checked.load(Ordering::Relaxed) {
            match self.check_connection().await {
                Ok(()) => self.is_version_checked.store(true, Ordering::Relaxed),
                // Where credentials are safe anyway, the request itself reports the error.
                Err(ClientError::Unreachable { .. }) if !self.is_remote_plain_http() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(self.transport.client().await)
    }

    /// Requests `/live`. An unknown version is accepted, because a proxy may block that path.
    pub(super) async fn check_connection(&self) -> Result<(), ClientError> {
        let mut request = self.transport.client().await.get(format!("{}/live", self.base_url));
        if !self.is_remote_plain_http() {
            request = request.timeout(VERSION_TIMEOUT);
        }
        let response = request.send().await.map_err(|source| self.unreachable_error(source))?;
        if let Some(url) = self.required_https_url(&response) {
            return Err(ClientError::HttpsRequired(url.to_owned()));
        }
        match response.json().await {
            Ok(LiveResponse { version }) if is_unsupported(&version) => {
                Err(ClientError::UnsupportedVersion(version))
            }
            _ => Ok(()),
        }
    }

    /// Returns the HTTPS URL that the response to `/live` specifies or was redirected to.
    fn required_https_url<'a>(&self, response: &'a reqwest::Response) -> Option<&'a str> {
        if self.is_remote_plain_http() && response.url().scheme() == "https" {
            return response.url().as_str().strip_suffix("/live");
        }
        response.headers().get(HTTPS_URL_HEADER)?.to_str().ok()
    }

    fn is_remote_plain_http(&self) -> bool {
        Url::parse(&self.base_url).is_ok_and(|url| url.scheme() == "http" && !is_loopback_url(&url))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::response::IntoResponse;
    use axum::routing::{get, post};
    use axum::{Json, Router};
    use serde_json::{Value, json};

    /// Sends a write to a control plane whose `/live` returns `live_response`.
    async fn write_to(
        live_response: impl IntoResponse + Clone + Send + Sync + 'static,
    ) -> Result<Value, ClientError> {
        hyperverge_trust::crypto_provider().install_default().ok();
        let router = Router::new()
            .route("/live", get(async || live_response))
            .route("/api/v1/monitors", post(async || Json("saved")));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async { axum::serve(listener, router).await });
        Client::with_token(&url, "token".to_owned())?.post("monitors", &json!({})).await
    }

    #[tokio::test]
    async fn control_plane_before_the_minimum_version_is_rejected() {
        let error = write_to(Json(json!({ "version": "0.5.0" }))).await.unwrap_err().to_string();
        assert!(error.contains("0.5.0") && error.contains("upgrade it to 0.6.0"), "{error}");
    }

    #[tokio::test]
    async fn no_token_is_sent_to_a_control_plane_that_requires_https() {
        let error = write_to([(HTTPS_URL_HEADER, "https://a.example:4000")]).await.unwrap_err();
        assert!(error.to_string().contains("login https://a.example:4000"), "{error}");
    }

    #[tokio::test]
    async fn supported_or_unknown_version_is_accepted() {
        for response in [json!({ "version": "0.6.0" }), json!("blocked by a proxy")] {
            assert_eq!(write_to(Json(response)).await.unwrap(), "saved");
        }
    }
}
