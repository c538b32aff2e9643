//! Status pages and their subscribers.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Embedded, OpenEnum, Timestamp};
use hyperverge_control_core::status_page::{
    Component, ComponentGroup, ComponentStateOverride, MaintenanceNotice, PageLink, PublicRegion,
    SubscriberCounts, SubscriberKind,
};
use hyperverge_protocol::duration::Span;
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
    /// `__redacted__` if the page is password-protected. Omitted otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// When the password was last changed. Omitted if there is no password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_changed_at: Option<Timestamp>,
    /// Components that do not belong to a group.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<StatusPageComponent>))]
    pub parts: Embedded<Vec<StatusPageComponent>>,
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<StatusPageGroup>))]
    pub groups: Embedded<Vec<StatusPageGroup>>,
    /// The logo image, as a `data:` URL.
    pub logo: Option<String>,
    pub colour: Option<String>,
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<PageLink>))]
    pub links: Embedded<Vec<PageLink>>,
    /// The sites that are allowed to embed the page in a frame.
    pub embed_in: Vec<String>,
    /// The regions whose response times the page shows.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<PublicRegion>))]
    pub response_times: Embedded<Vec<PublicRegion>>,
    #[cfg_attr(feature = "openapi", schema(value_type = MaintenanceNotice, required = true))]
    pub maintenance: Option<OpenEnum<MaintenanceNotice>>,
    /// How long an outage must last before the page shows it. Omitted for the default of 2m.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outage_delay: Option<Span>,
    /// The names of missing monitors. Components that use one of these monitors show no data.
    pub unknown_monitors: Vec<String>,
    /// Omitted if the page has no subscribers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subscribers: Option<SubscriberCounts>,
    /// Incremented on every update.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The name of the Git repository or other configuration source that defines this status page.
    /// Omitted if the status page was created manually.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The team that owns the page. Omitted if it belongs to the organisation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team: Option<String>,
}

/// A named group of components.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct StatusPageGroup {
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Title, example = "Payments"))]
    pub name: String,
    pub parts: Vec<StatusPageComponent>,
}

/// A component of your service, with a customer-facing name.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", schema(as = StatusPagePart))]
pub struct StatusPageComponent {
    /// The name, which must be unique on the page.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Title, example = "Payments API"))]
    pub name: String,
    /// The names of the component's monitors, which are not shown on the page. The component shows
    /// an outage when any of them has been down for the page's `outage_delay`.
    #[serde(default, deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<inputs::Slug>, max_items = 50, example = json!([])))]
    pub monitors: Vec<String>,
    /// `automatic` derives the state from monitors and posts. `up`, `degraded` and `disrupted`
    /// override it until you change this setting. Without monitors, `automatic` shows no data,
    /// and posts take precedence over `up`.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(example = "automatic"))]
    pub state: ComponentStateOverride,
    /// Whether the component shows degraded performance while one of its monitors has a warning,
    /// for example from `warn.assert` or `warn.latency`. Certificate and domain expiry warnings are
    /// never shown. Omitted if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub show_warnings: bool,
}

impl From<StatusPageComponent> for Component {
    fn from(component: StatusPageComponent) -> Self {
        let StatusPageComponent { name, monitors, state, show_warnings } = component;
        Self { name, monitors, state, show_warnings }
    }
}

impl From<Component> for StatusPageComponent {
    fn from(Component { name, monitors, state, show_warnings }: Component) -> Self {
        Self { name, monitors, state, show_warnings }
    }
}

impl From<StatusPageGroup> for ComponentGroup {
    fn from(StatusPageGroup { name, parts }: StatusPageGroup) -> Self {
        Self { name, components: parts.into_iter().map(Component::from).collect() }
    }
}

impl From<ComponentGroup> for StatusPageGroup {
    fn from(ComponentGroup { name, components }: ComponentGroup) -> Self {
        Self { name, parts: components.into_iter().map(StatusPageComponent::from).collect() }
    }
}

/// A confirmed subscriber to a status page.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StatusSubscriber {
    pub id: Uuid,
    /// The name of the status page.
    pub page: String,
    /// How the subscriber receives updates: `email` or `webhook`.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub kind: OpenEnum<SubscriberKind>,
    pub address: String,
    /// Why the latest notification could not be delivered. Omitted if it was delivered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_error: Option<String>,
    pub created_at: Timestamp,
}
