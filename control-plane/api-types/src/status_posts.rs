//! Posts on status pages.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Timestamp, Word};
use hyperverge_control_core::status_page::{PostKind, PostState};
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
    pub kind: Word<PostKind>,
    pub title: String,
    pub parts: Vec<String>,
    pub starts_at: Timestamp,
    pub ends_at: Option<Timestamp>,
    /// The incident that it was written from. Visitors do not see it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub incident_id: Option<Uuid>,
    /// Whether it announces an occurrence of a repeating maintenance window. Absent means no.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub from_window: bool,
    /// The updates, the oldest first.
    pub updates: Vec<StatusUpdate>,
    /// Increases with each change.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
}

/// An update of a post.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StatusUpdate {
    pub at: Timestamp,
    #[cfg_attr(feature = "openapi", schema(value_type = PostState))]
    pub state: Word<PostState>,
    /// With the state `over`: the work does not take place. Absent means no.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cancelled: bool,
    pub text: String,
}

/// A new post.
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
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Title, example = "Card payments fail"))]
    pub title: String,
    /// The names of the affected components. The page shows them as disrupted, or with planned work, until
    /// the post is `over`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(max_items = 200, example = json!([])))]
    pub parts: Option<Vec<String>>,
    /// The incident that it is about. It gives the defaults: its start, and the components with its monitor.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub incident_id: Option<Uuid>,
    /// When the incident or the work starts. The default is now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Timestamp>,
    /// When the work ends. Only planned work needs it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Timestamp>,
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(max_items = 200))]
    pub updates: Vec<NewStatusUpdate>,
}

/// A new update of a post.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewStatusUpdate {
    /// The time of the update. The default is now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<Timestamp>,
    /// For an incident `looking`, `found`, `watching` or `over`. For planned work `planned`,
    /// `under_way` or `over`.
    #[cfg_attr(feature = "openapi", schema(example = "over"))]
    pub state: PostState,
    /// With the state `over`: cancels planned work. Work that is over before it begins is always cancelled.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(example = false))]
    pub cancelled: bool,
    /// Simple Markdown: emphasis, code, lists, quotes and links. HTML is shown as text.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Text, example = "Card payments work again."))]
    pub text: String,
}
