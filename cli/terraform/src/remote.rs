//! The API requests for one kind of resource.

use crate::backend::{ApiError, Backend, Kind};
use crate::exceptions::WINDOW;
use http::{Method, StatusCode};
use hyperverge_api_types::{ApplyRequest, ApplyResult};
use hyperverge_protocol::placeholders::RFC_3986_RESERVED;
use percent_encoding::utf8_percent_encode;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

const DEFAULT_SOURCE: &str = "terraform";

/// A configured provider's connection to the control plane.
pub(crate) struct Remote<B> {
    backend: B,
    source: OnceCell<String>,
}

/// The result of a successful write.
pub(crate) struct Written {
    /// `None` for a maintenance window that has already ended, which isn't stored.
    pub resource: Option<Value>,
    pub warnings: Vec<String>,
}

#[derive(Deserialize)]
struct Caller {
    role: String,
    #[serde(default)]
    teams: Vec<String>,
}

impl<B: Backend> Remote<B> {
    pub(crate) fn new(backend: B, source: Option<String>) -> Self {
        Self { backend, source: OnceCell::new_with(source) }
    }

    /// Returns the source that owns the provider's resources. A team has its own default, because it
    /// can't use a source that manages other teams' resources.
    pub(crate) async fn source(&self) -> Result<&str, ApiError> {
        let find_default = || async {
            let Caller { role, teams } =
                parse(self.backend.request(Method::GET, "me", None).await?)?;
            if role == "viewer" && !teams.is_empty() {
                return Ok(format!("{DEFAULT_SOURCE}-{}", teams.join("-")));
            }
            Ok(DEFAULT_SOURCE.to_owned())
        };
        Ok(self.source.get_or_try_init(find_default).await?)
    }

    pub(crate) async fn get(
        &self,
        kind: Kind,
        name_or_id: &str,
    ) -> Result<Option<Value>, ApiError> {
        let path = format!("{}/{}", kind.path, encode(name_or_id));
        match self.backend.request(Method::GET, &path, None).await {
            // A few names, such as `coverage`, are also the path of another operation.
            Ok(resource) => Ok(resource["id"].is_string().then_some(resource)),
            Err(error) if error.has_status(StatusCode::NOT_FOUND) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the resources with this name that belong to the provider's source.
    pub(crate) async fn find_owned(&self, kind: Kind, name: &str) -> Result<Vec<Value>, ApiError> {
        let path = format!("{}?source={}", kind.path, encode(self.source().await?));
        let name = B::normalise_name(kind, name);
        let mut resources = self.backend.list(&path).await?;
        resources.retain(|resource| {
            B::normalise_name(kind, resource["name"].as_str().unwrap_or_default()) == name
                && (kind.name != WINDOW || resource["state"] != "expired")
        });
        Ok(resources)
    }

    /// Returns a heartbeat monitor's ping URL, or null if the token may not see it.
    pub(crate) async fn ping_url(&self, id: &str) -> Result<Value, ApiError> {
        let path = format!("monitors/{}/heartbeat", encode(id));
        Ok(self.backend.request(Method::GET, &path, None).await?["url"].clone())
    }

    /// Applies one resource. With `take_over`, it may have been created by hand or by another source.
    pub(crate) async fn write(
        &self,
        resource: Value,
        take_over: bool,
    ) -> Result<Written, ApiError> {
        let request = json!(ApplyRequest {
            source: self.source().await?.to_owned(),
            resources: vec![resource],
            take_over: Some(take_over),
            adopt: Some(take_over),
            strict: Some(true),
            return_resources: None,
            prune: false,
            dry_run: false,
            paths: Vec::new(),
            removed_paths: Vec::new(),
            defined_elsewhere: Vec::new(),
            repository: None,
        });
        let response = self.backend.request(Method::POST, "apply", Some(&request)).await?;
        let ApplyResult { resources, items, .. }: ApplyResult = parse(response)?;
        let Some(mut resources) = resources else {
            return Err(ApiError::Failed("the control plane didn't return the resource".into()));
        };
        Ok(Written {
            resource: resources.pop().map(|applied| applied.resource),
            warnings: items.into_iter().flat_map(|item| item.warnings).collect(),
        })
    }

    pub(crate) async fn delete(&self, kind: Kind, id: &str) -> Result<(), ApiError> {
        let path = format!("{}/{}", kind.path, encode(id));
        match self.backend.request(Method::DELETE, &path, None).await {
            Err(error) if !error.has_status(StatusCode::NOT_FOUND) => Err(error),
            _ => Ok(()),
        }
    }
}

/// Converts the body of a `POST` request to a resource of `POST /apply`.
pub(crate) fn to_apply_format(kind: Kind, mut body: Value) -> Value {
    if let Some(own_kind) = body.get_mut("kind").map(Value::take) {
        body["type"] = own_kind;
    }
    body["kind"] = json!(kind.name);
    body
}

fn encode(text: &str) -> String {
    utf8_percent_encode(text, RFC_3986_RESERVED).to_string()
}

/// Leaves out serde's message, which can quote a secret from the response.
fn parse<T: serde::de::DeserializeOwned>(response: Value) -> Result<T, ApiError> {
    serde_json::from_value(response)
        .map_err(|_| ApiError::Failed("the control plane returned an unexpected response".into()))
}
