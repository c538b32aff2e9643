//! The API requests for one kind of resource.

use crate::backend::{ApiError, Backend, Kind};
use crate::exceptions::{MONITOR, WINDOW};
use crate::limits::MAX_EDITS;
use http::{Method, StatusCode};
use hyperverge_api_types::{ApplyRequest, ApplyResult};
use hyperverge_protocol::placeholders::RFC_3986_RESERVED;
use percent_encoding::utf8_percent_encode;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

/// `hyperverge apply` names its source after the Git repository, whose name has no colon.
const DEFAULT_SOURCE: &str = "provider:terraform";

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
            Ok(resource) if resource["id"].is_string() => Ok(Some(resource)),
            Err(error) if !error.has_status(StatusCode::NOT_FOUND) => Err(error),
            _ => self.confirm_api(kind).await.map(|()| None),
        }
    }

    /// Fails unless the collection exists, so that a wrong URL never looks like a deletion.
    async fn confirm_api(&self, kind: Kind) -> Result<(), ApiError> {
        self.items(&format!("{}?limit=1", kind.path)).await.map(drop)
    }

    /// Returns the first page of a list.
    async fn items(&self, path: &str) -> Result<Vec<Value>, ApiError> {
        parse(self.backend.request(Method::GET, path, None).await?["items"].clone())
    }

    /// Returns whether one of the latest `count` edits of a monitor or channel replaced a secret, or
    /// `None` if the token may not see them.
    pub(crate) async fn has_replaced_secret(
        &self,
        kind: Kind,
        id: &str,
        count: usize,
    ) -> Result<Option<bool>, ApiError> {
        let id = encode(id);
        let (path, field) = if kind.name == MONITOR {
            (format!("monitors/{id}/revisions?limit={}", count.clamp(1, MAX_EDITS)), "secrets")
        } else {
            (format!("audit-log?subject={id}&limit={MAX_EDITS}"), "config")
        };
        let mut edits = match self.items(&path).await {
            Err(error) if error.has_status(StatusCode::FORBIDDEN) => return Ok(None),
            other => other?,
        };
        edits.retain(|edit| edit["changes"] != json!({}));
        let is_replaced = edits.iter().take(count).any(|edit| !edit["changes"][field].is_null());
        Ok(Some(is_replaced || count > MAX_EDITS))
    }

    /// Returns the number of a status page's posts that don't come from a maintenance window.
    pub(crate) async fn count_written_posts(&self, page: &str) -> Result<usize, ApiError> {
        let mut posts = self.backend.list("status-posts").await?;
        posts.retain(|post| post["page"] == page);
        Ok(posts.iter().filter(|post| post["from_window"] != true || post["revision"] != 1).count())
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
            // Files that are applied with `--prune` to the same source never include this path.
            paths: vec!["-".into()],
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
            Err(error) if error.has_status(StatusCode::NOT_FOUND) => self.confirm_api(kind).await,
            other => other.map(drop),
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
        .map_err(|_| ApiError::Failed("unexpected response; check the control plane's URL".into()))
}
