//! Reads secrets from the Vault or OpenBao key-value engine (version 1 or 2).

use super::{Managers, SecretReadError, file};
use http::StatusCode;
use hyperverge_protocol::placeholders::url_encode;
use serde::Deserialize;
use serde_json::{Map, Value};
use url::Url;

#[derive(Deserialize)]
struct Answer {
    data: Map<String, Value>,
}

/// Reads the secret at `path` and returns its fields as a JSON object.
pub(super) async fn read(managers: &Managers, path: &str) -> Result<String, SecretReadError> {
    let settings = &managers.settings;
    let token = match settings.vault_token_path.as_str() {
        "" => settings.vault_token.expose().to_owned(),
        path => file::read(path.to_owned(), None)
            .await
            .map_err(|why| why.in_token_file("vault_token_path"))?,
    };
    let path: Vec<String> = path.split('/').map(url_encode).collect();
    let url = format!("{}/v1/{}", settings.vault_url.trim_end_matches('/'), path.join("/"));

    let get = |url: &str| {
        let request = http::Request::get(url).header("x-vault-token", token.trim());
        // Vault proxies may require this header.
        let mut request = request.header("x-vault-request", "true");
        if !settings.vault_namespace.is_empty() {
            request = request.header("x-vault-namespace", &settings.vault_namespace);
        }
        managers.send(request.body(Vec::new()))
    };

    let mut response = get(&url).await?;
    if let Some(active) = active_server(&url, &response) {
        response = get(active.as_str()).await?;
    }

    let advice = match response.status() {
        StatusCode::OK => return fields(response.body()),
        StatusCode::TEMPORARY_REDIRECT => {
            "; only one redirect is followed, and none from https to http"
        }
        StatusCode::NOT_FOUND if fields(response.body()).is_ok() => {
            "; the newest version of the secret is deleted or destroyed"
        }
        StatusCode::NOT_FOUND => {
            "; a path of version 2 has `data` after its mount, as in secret/data/shop"
        }
        StatusCode::FORBIDDEN => "; the token has expired, or its policy lacks this path",
        StatusCode::SERVICE_UNAVAILABLE => "; it may be sealed",
        _ => "",
    };
    Err(SecretReadError::VaultStatus { status: response.status(), advice })
}

/// Returns the active server's URL if a standby server responded with a redirect.
///
/// Redirects from HTTPS to HTTP are ignored, because they would expose the token.
fn active_server(asked: &str, response: &http::Response<Vec<u8>>) -> Option<Url> {
    if response.status() != StatusCode::TEMPORARY_REDIRECT {
        return None;
    }
    let location = response.headers().get(http::header::LOCATION)?;
    let asked = Url::parse(asked).ok()?;
    let active = asked.join(location.to_str().ok()?).ok()?;
    (active.scheme() == "https" || asked.scheme() == "http").then_some(active)
}

fn fields(body: &[u8]) -> Result<String, SecretReadError> {
    let Answer { data } =
        serde_json::from_slice(body).map_err(|_| SecretReadError::InvalidVaultResponse)?;
    let is_versioned = data.get("metadata").is_some_and(|it| it.get("version").is_some());
    Ok(match data.get("data").filter(|_| is_versioned) {
        Some(inner) => inner.to_string(),
        None => Value::Object(data).to_string(),
    })
}
