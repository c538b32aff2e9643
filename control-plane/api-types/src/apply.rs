//! Request and response types for `POST /apply`, which manages resources as code.

use crate::OpenEnum;
use hyperverge_control_core::audit::Changes;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Maximum number of names in a resource's `renamed_from`.
pub const MAX_PREVIOUS_NAMES: usize = 16;
/// The `revision` of a resource that must not exist yet.
pub const NEW_REVISION: i64 = 0;

/// A set of resources to create or update.
// Generic over `R` because the server extracts the resources before parsing the rest of the
// request.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Wanted))]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", schema(bound = ""))]
pub struct ApplyRequest<R = Value> {
    /// Identifies where the resources are defined, such as a Git repository. It is stored with each
    /// resource.
    #[cfg_attr(
        feature = "openapi",
        schema(example = "monitoring", min_length = 1, max_length = 200)
    )]
    pub source: String,
    /// The resources to apply. Each has a `kind`: `Monitor`, `Channel`, `Route`,
    /// `MaintenanceWindow`, `StatusPage`, `Secret`, `Objective` or `ReportSchedule`. The remaining
    /// fields are the same as in that kind's `POST` request, except that a resource's own `kind`,
    /// such as `http` or `webhook`, is called `type` here. Set `renamed_from` to rename an existing
    /// resource. The organisation's limit for each kind also applies to the request.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<Object>))]
    pub resources: Vec<R>,
    /// Whether to delete resources that were previously applied from the same `source` and `paths`,
    /// but are missing from this request.
    #[serde(default)]
    pub prune: bool,
    /// Returns the changes without applying them. Viewers can request a dry run, which reveals
    /// nothing about secrets.
    #[serde(default)]
    pub dry_run: bool,
    /// Whether to take over resources managed by another configuration source, such as a different
    /// Git repository. If `false`, such resources are rejected. Defaults to `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub take_over: Option<bool>,
    /// Whether to overwrite resources that were created manually. If `false`, such resources are
    /// rejected. Defaults to `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adopt: Option<bool>,
    /// Requests are strict unless this is `false`, which returns HTTP 200 with the rejected resources
    /// among the `items`, ignores revisions, and makes `take_over` and `adopt` default to `true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strict: Option<bool>,
    /// Whether the response includes the stored resources. Defaults to `true` only if the request
    /// sets `strict` to `true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub return_resources: Option<bool>,
    /// The files and directories that the resources were read from, relative to the repository
    /// root, or `-` for any other input. `prune` keeps the resources that came from other paths.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false, max_items = 100))]
    pub paths: Vec<String>,
    /// Earlier `paths` of this source that no longer exist in the repository. Their resources are
    /// pruned too, if they were applied together with a resource of this request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false, max_items = 100))]
    pub removed_paths: Vec<String>,
    /// Resources that `prune` must keep, because another of this source's paths defines them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub defined_elsewhere: Vec<DefinedResource>,
    /// The path of the Git remote. Different repositories with the same `source` are treated as
    /// separate sources. If omitted, resources are matched by `source` alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(
        feature = "openapi",
        schema(example = "shop/monitoring", min_length = 1, max_length = 200)
    )]
    pub repository: Option<String>,
}

/// A resource, and the path that defines it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct DefinedResource {
    /// The kind of resource, such as `Monitor`.
    pub kind: String,
    /// The resource's name.
    pub name: String,
    /// The file or directory, as in `paths`.
    pub path: String,
}

impl<R> ApplyRequest<R> {
    pub fn is_strict(&self) -> bool {
        self.strict != Some(false)
    }
}

/// The result of applying a set of resources.
// Generic because the server keeps each item serialised to save memory.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Came))]
#[cfg_attr(feature = "openapi", schema(bound = ""))]
pub struct ApplyResult<C = AppliedChange, R = AppliedResource> {
    /// Whether the changes were applied. If any resource is rejected, nothing is changed.
    pub applied: bool,
    /// The number of resources that were already up to date.
    pub unchanged: u32,
    /// The resources that were changed or rejected.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<AppliedChange>))]
    pub items: Vec<C>,
    /// True if validation stopped after 1,000 errors, so other resources may also be invalid.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub truncated: bool,
    /// True for a viewer's dry run, which doesn't report changes to secrets, such as a key in a URL.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub ignores_secrets: bool,
    /// The source's other paths, whose resources `prune` kept because this request didn't read them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub unread_paths: Vec<String>,
    /// The stored resources in request order, including unchanged ones. Present only with
    /// `return_resources`, if the changes were applied. Maintenance windows that have already ended
    /// aren't stored.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Vec<AppliedResource>>))]
    pub resources: Option<Vec<R>>,
}

/// A resource as saved by `POST /apply`.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AppliedResource {
    /// The zero-based index in the request's `resources`.
    pub index: usize,
    pub kind: String,
    /// The resource as `GET` returns it. A new webhook channel also includes its signing `secret`.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub resource: Value,
}
debug_without_fields!(AppliedResource);

/// The change made to one resource.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = CameOf))]
pub struct AppliedChange {
    /// The zero-based index in `resources`. Null for a resource deleted by `prune`.
    pub index: Option<usize>,
    pub kind: String,
    pub name: String,
    /// The action taken on the resource: `created`, `changed`, `ended` (deleted) or `refused`
    /// (rejected).
    #[cfg_attr(feature = "openapi", schema(value_type = ApplyAction))]
    pub action: OpenEnum<ApplyAction>,
    /// The changed fields, each as `[before, after]`, excluding secrets. A change of configuration
    /// source appears as `applied_by`. Empty once the response exceeds 32 MiB.
    #[cfg_attr(feature = "openapi", schema(value_type = Object, example = json!({"interval": ["60s", "30s"]})))]
    pub changes: Changes,
    /// The validation errors that caused the resource to be rejected.
    pub errors: Vec<FieldProblem>,
    /// The number of monitors that the resource's labels and selector match now, if it has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matched_monitors: Option<usize>,
    /// Warnings about a selector, or about a restricted secret or pruned resource that is still in use.
    /// Omitted if there are none, or once the response exceeds 32 MiB.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub warnings: Vec<String>,
}

/// The action taken on a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum ApplyAction {
    Created,
    Changed,
    Ended,
    Refused,
}
