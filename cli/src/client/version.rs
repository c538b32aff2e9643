//! Rejects a control plane that is older than the minimum version.
//!
//! The check precedes the first request, because such a control plane may ignore part of a request
//! instead of rejecting it.

use super::{Client, ClientError};
use hyperverge_protocol::version::is_unsupported;
use serde::Deserialize;
use std::sync::atomic::Ordering;
use std::time::Duration;

const VERSION_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Deserialize)]
struct LiveResponse {
    version: String,
}

impl Client {
    /// Returns the HTTP client for API requests, unless the control plane's version is unsupported.
    pub(super) async fn api_client(&self) -> Result<&reqwest::Client, ClientError> {
        let http = self.transport.client().await;
        // An unknown version is accepted, because a proxy may block `/live`, and the request itself
        // reports a connection error. The check is repeated after a connection error or a
        // rejection, so that long-running commands recover.
        if !self.is_version_checked.load(Ordering::Relaxed)
            && let Ok(version) = self.fetch_version(http).await
        {
            if let Some(version) = version.filter(|version| is_unsupported(version)) {
                return Err(ClientError::UnsupportedVersion(version));
            }
            self.is_version_checked.store(true, Ordering::Relaxed);
        }
        Ok(http)
    }

    async fn fetch_version(&self, http: &reqwest::Client) -> reqwest::Result<Option<String>> {
        let request = http.get(format!("{}/live", self.base_url)).timeout(VERSION_TIMEOUT);
        let response = request.send().await?.json::<LiveResponse>().await;
        Ok(response.ok().map(|response| response.version))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::routing::{get, post};
    use axum::{Json, Router};
    use serde_json::{Value, json};

    /// Sends a write to a control plane whose `/live` returns `live_response`.
    async fn write_to(live_response: Value) -> Result<Value, ClientError> {
        rustls::crypto::ring::default_provider().install_default().ok();
        let router = Router::new()
            .route("/live", get(async || Json(live_response)))
            .route("/api/v1/monitors", post(async || Json("saved")));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async { axum::serve(listener, router).await });
        Client::with_token(&url, "token".to_owned())?.post("monitors", &json!({})).await
    }

    #[tokio::test]
    async fn control_plane_before_the_minimum_version_is_rejected() {
        let error = write_to(json!({ "version": "0.5.0" })).await.unwrap_err().to_string();
        assert!(error.contains("0.5.0") && error.contains("upgrade it to 0.6.0"), "{error}");
    }

    #[tokio::test]
    async fn supported_or_unknown_version_is_accepted() {
        for response in [json!({ "version": "0.6.0" }), json!("blocked by a proxy")] {
            assert_eq!(write_to(response).await.unwrap(), "saved");
        }
    }
}
