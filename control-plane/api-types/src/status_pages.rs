//! Status pages, and their subscribers.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Embedded, Timestamp, Word};
use hyperverge_control_core::status_page::{
    Group, MaintenanceNotice, PageLink, Part, PartWord, PublicRegion, SubscriberKind,
};
use hyperverge_protocol::egress::Cidr;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A status page.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StatusPage {
    pub id: Uuid,
    pub name: String,
    pub title: String,
    pub published: bool,
    pub host: Option<String>,
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub networks: Embedded<Vec<Cidr>>,
    /// `__redacted__` if visitors need a password. Absent otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// When the password was set. Absent without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_changed_at: Option<Timestamp>,
    /// The components without a group.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<StatusPagePart>, required = true))]
    pub parts: Embedded<Vec<StatusPagePart>>,
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<StatusPageGroup>))]
    pub groups: Embedded<Vec<StatusPageGroup>>,
    /// The image, as a `data:` URL.
    pub logo: Option<String>,
    pub colour: Option<String>,
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<PageLink>, required = true))]
    pub links: Embedded<Vec<PageLink>>,
    /// The sites that may show the page in a frame.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub embed_in: Vec<String>,
    /// The regions whose response times the page shows.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<PublicRegion>, required = true))]
    pub response_times: Embedded<Vec<PublicRegion>>,
    #[cfg_attr(feature = "openapi", schema(value_type = MaintenanceNotice, required = true))]
    pub maintenance: Option<Word<MaintenanceNotice>>,
    /// Names in the components for which there is no monitor now. Such a component shows no data.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub unknown_monitors: Vec<String>,
    /// Increases with each change.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The source whose files describe it. Absent if it was made by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// A group of components with a heading.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct StatusPageGroup {
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Title, example = "Payments"))]
    pub name: String,
    pub parts: Vec<StatusPagePart>,
}

/// A component of your service, with a name that customers know.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct StatusPagePart {
    /// The name, which must be unique on the page.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Title, example = "Payments API"))]
    pub name: String,
    /// The names of monitors. If one of them is down for 2 minutes, the component is disrupted. The
    /// page does not show them.
    #[serde(default, deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<inputs::Slug>, max_items = 50, example = json!([])))]
    pub monitors: Vec<String>,
    /// `automatic` follows the monitors and posts. `up` and `disrupted` stay until you change them.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(example = "automatic"))]
    pub state: PartWord,
}

impl From<StatusPagePart> for Part {
    fn from(StatusPagePart { name, monitors, state }: StatusPagePart) -> Self {
        Self { name, monitors, state }
    }
}

impl From<Part> for StatusPagePart {
    fn from(Part { name, monitors, state }: Part) -> Self {
        Self { name, monitors, state }
    }
}

impl From<StatusPageGroup> for Group {
    fn from(StatusPageGroup { name, parts }: StatusPageGroup) -> Self {
        Self { name, parts: parts.into_iter().map(Part::from).collect() }
    }
}

impl From<Group> for StatusPageGroup {
    fn from(Group { name, parts }: Group) -> Self {
        Self { name, parts: parts.into_iter().map(StatusPagePart::from).collect() }
    }
}

/// A subscriber who has confirmed the subscription.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StatusSubscriber {
    pub id: Uuid,
    /// The name of the status page.
    pub page: String,
    /// `email` or `webhook`.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub kind: Word<SubscriberKind>,
    pub address: String,
    pub created_at: Timestamp,
}
