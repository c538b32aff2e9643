//! Posts on status pages.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{OpenEnum, Timestamp};
use hyperverge_control_core::status_page::{Impact, PostKind, PostState};
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A post on a status page.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StatusPost {
    pub id: Uuid,
    pub page: String,
    #[cfg_attr(feature = "openapi", schema(value_type = PostKind))]
    pub kind: OpenEnum<PostKind>,
    pub title: String,
    pub parts: Vec<String>,
    pub starts_at: Timestamp,
    pub ends_at: Option<Timestamp>,
    /// The incident that the post was created from. It is not shown to visitors.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub incident_id: Option<Uuid>,
    /// Whether the post announces an occurrence of a recurring maintenance window. Omitted if
    /// false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub from_window: bool,
    /// The post's updates, oldest first.
    pub updates: Vec<StatusUpdate>,
    /// The number of notifications about this post that are waiting to be sent to subscribers, or to
    /// be retried. Omitted if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queued_notifications: Option<i64>,
    /// Incremented on every change.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

/// An update to a post.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StatusUpdate {
    pub at: Timestamp,
    #[cfg_attr(feature = "openapi", schema(value_type = PostState))]
    pub state: OpenEnum<PostState>,
    /// The incident's new impact. Omitted if this update did not set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Impact>))]
    pub impact: Option<OpenEnum<Impact>>,
    /// Whether the scheduled maintenance was cancelled. Applies only to the state `over`, and is
    /// omitted if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cancelled: bool,
    pub text: String,
}

/// A request to create a post.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewStatusPost {
    /// The name of the status page.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Slug, example = "store"))]
    pub page: String,
    #[cfg_attr(feature = "openapi", schema(example = "incident"))]
    pub kind: PostKind,
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Title, example = "Card payments are failing"))]
    pub title: String,
    /// The names of the affected components. They show the incident's impact, or are marked as
    /// under maintenance, until the post is resolved.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(max_items = 200, example = json!([])))]
    pub parts: Option<Vec<String>>,
    /// The related incident. If set, the post defaults to the incident's start time and to the
    /// components that include its monitor.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub incident_id: Option<Uuid>,
    /// When the incident or maintenance starts. Defaults to now. Only maintenance can start in the
    /// future.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Timestamp>,
    /// When the maintenance ends. Required only for scheduled maintenance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Timestamp>,
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(max_items = 200))]
    pub updates: Vec<NewStatusUpdate>,
}

/// An update to add to a post.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewStatusUpdate {
    /// The time of the update, which must not be in the future. Defaults to now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<Timestamp>,
    /// For an incident: `looking` (investigating), `found` (identified), `watching` (monitoring) or
    /// `over` (resolved). For scheduled maintenance: `planned`, `under_way` or `over`.
    #[cfg_attr(feature = "openapi", schema(example = "over"))]
    pub state: PostState,
    /// How the incident affects its components: `degraded` (degraded performance) or `disrupted`
    /// (outage). Omit it to keep the current impact, which is `disrupted` for a new incident.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
    /// To cancel scheduled maintenance, set this field to `true` and `state` to `over`. Maintenance
    /// marked `over` before its start time is always treated as cancelled.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(example = false))]
    pub cancelled: bool,
    /// The message, in basic Markdown (emphasis, code, lists, quotes and links). HTML is escaped.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Text, example = "This incident has been resolved."))]
    pub text: String,
}
