//! Monitors as code: the request and the answer of `POST /apply`.

use crate::Word;
use hyperverge_control_core::audit::Changes;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Resources to create or change.
// The server takes the resources out before it parses the rest.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Wanted))]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", schema(bound = ""))]
pub struct ApplyRequest<R = Value> {
    /// A name for the origin of the resources, such as their Git repository. It is stored with each resource.
    #[cfg_attr(
        feature = "openapi",
        schema(example = "monitoring", min_length = 1, max_length = 200)
    )]
    pub source: String,
    /// Each resource has a `kind`: `Monitor`, `Channel`, `Route`, `MaintenanceWindow`, `StatusPage`, `Secret`,
    /// `Objective` or `ReportSchedule`.
    /// With `renamed_from`, the resource of that name gets the new one.
    /// Its other fields are those of the `POST` request for this kind. If that has a `kind` too, such as
    /// `http` or `webhook`, it is called `type` here. A request may have as many of each kind as an organisation.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<Object>))]
    pub resources: Vec<R>,
    /// Also deletes resources of the same source that are missing in this request.
    #[serde(default)]
    pub prune: bool,
    /// Only returns what would change. A viewer may ask for this, and learns nothing about secrets.
    #[serde(default)]
    pub dry_run: bool,
    /// Whether resources of another source become this one's. `false` refuses them. Without the field
    /// they are taken over, because older clients do not send it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub take_over: Option<bool>,
    /// The files and folders that were read, from the root of their repository. `prune` warns before
    /// it deletes what came from elsewhere.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false, max_items = 100))]
    pub paths: Vec<String>,
    /// The path of the Git remote. Two repositories with one `source` count as two sources. A request
    /// without it counts as each of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(
        feature = "openapi",
        schema(example = "shop/monitoring", min_length = 1, max_length = 200)
    )]
    pub repository: Option<String>,
}

/// The changes.
// The server holds each item as text, which takes less memory.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Came))]
#[cfg_attr(feature = "openapi", schema(bound = ""))]
pub struct ApplyResult<C = AppliedChange> {
    /// Whether the changes were made. If one resource is refused, nothing changes.
    pub applied: bool,
    /// The number of resources that need no change.
    pub unchanged: u32,
    /// The resources that change or are refused.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<AppliedChange>))]
    pub items: Vec<C>,
    /// True if the work stopped after 1,000 errors. Other resources may have errors too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub truncated: bool,
}

/// The change of one resource.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = CameOf))]
pub struct AppliedChange {
    /// Position in `resources`, from 0. Null for a resource that `prune` deletes.
    pub index: Option<usize>,
    pub kind: String,
    pub name: String,
    /// `created`, `changed`, `ended` or `refused`.
    #[cfg_attr(feature = "openapi", schema(value_type = ApplyAction))]
    pub action: Word<ApplyAction>,
    /// The fields that changed, each as `[before, after]`. Secrets are left out. `applied_by`
    /// is the change of its source. Empty after the
    /// first 32 MiB of the answer.
    #[cfg_attr(feature = "openapi", schema(value_type = Object, example = json!({"interval": ["60s", "30s"]})))]
    pub changes: Changes,
    /// Why the resource is refused.
    pub errors: Vec<FieldProblem>,
    /// For a resource that `prune` deletes: what still names it, and that it came from other `paths`.
    /// Absent if there are none, and after the first 32 MiB of the answer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub warnings: Vec<String>,
}

/// What happens to a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum ApplyAction {
    Created,
    Changed,
    Ended,
    Refused,
}
