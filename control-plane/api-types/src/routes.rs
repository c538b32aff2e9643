//! Notification routes, which send matching incidents to additional channels, and route tests.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Embedded, OpenEnum, Timestamp};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::notification::Labels;
use hyperverge_control_core::notification::Selector;
use hyperverge_control_core::notification::escalation::EscalationStep;
use hyperverge_control_core::notification::hours::Hours;
use hyperverge_control_core::notification::rotation::{self, Rotation};
use hyperverge_control_core::notification::route::RouteMatcher;
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A notification route. Notifications go to the monitor's channels and to the channels of every
/// matching route, or to the default channels if there are none. Incidents with `local` scope, and
/// incidents about an agent or region, only match routes that list that scope or subject
/// explicitly. A `local` failure that lasts for 5 minutes is also sent as a warning to the monitor's
/// channels, including those of routes without a scope.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Route {
    pub id: Uuid,
    pub name: String,
    #[serde(rename = "match")]
    #[cfg_attr(feature = "openapi", schema(value_type = RouteMatch))]
    pub matches: Embedded<RouteMatcher>,
    pub channels: Vec<String>,
    /// Escalation steps, which notify additional channels while an incident is unacknowledged.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<EscalationStep>))]
    pub escalate: Embedded<Vec<EscalationStep>>,
    /// The hours during which the route applies. If empty, it always applies.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<Hours>))]
    pub hours: Embedded<Vec<Hours>>,
    /// Omitted if the route has no on-call rotation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Rotation>))]
    pub rotation: Option<Embedded<Rotation>>,
    /// The rotation's current and next shifts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_call: Option<OnCall>,
    /// Incremented on every update.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The name of the Git repository or other configuration source that defines this route.
    /// Omitted if the route was created manually.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// Who is on call in a route's rotation.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct OnCall {
    /// Null before the rotation starts.
    pub current: Option<Shift>,
    /// The next shift of a different channel. Null if there is no other enabled channel.
    pub next: Option<Shift>,
    /// The channel that is notified after `escalate_after`.
    pub escalates_to: Option<String>,
}

/// An uninterrupted period in which one channel is on call.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Shift {
    pub channel: String,
    pub from: Timestamp,
    /// Null if no other channel will take over.
    pub until: Option<Timestamp>,
}

impl From<rotation::OnCall> for OnCall {
    fn from(rotation::OnCall { current, next, escalates_to }: rotation::OnCall) -> Self {
        let convert = |rotation::Shift { channel, from, until }| Shift {
            channel,
            from: from.into(),
            until: until.map(Timestamp::from),
        };
        Self { current: current.map(convert), next: next.map(convert), escalates_to }
    }
}

/// A request to put a channel on call for a while.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewOverride {
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Slug, example = "ben"))]
    pub channel: String,
    /// Defaults to now. A time without an offset is in the rotation's time zone.
    #[cfg_attr(feature = "openapi", schema(example = "2027-01-12T18:00"))]
    pub from: Option<String>,
    /// Defaults to the end of the shift that contains `from`.
    #[cfg_attr(feature = "openapi", schema(example = "2027-01-13T09:00"))]
    pub until: Option<String>,
}

/// The conditions under which a route matches an incident. All conditions must be met.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields, default)]
pub struct RouteMatch {
    /// The incident's monitor must have all of these labels. The value `*` matches any value.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Labels, example = json!({ "team": "payments" })))]
    pub labels: Labels,
    /// A label selector that must also match, such as `env!=staging,tier in (1,2)`. Its plain
    /// conditions, such as `team=shop`, are stored in `labels`.
    #[serde(default, skip_serializing_if = "Selector::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, example = "env!=staging"))]
    pub selector: Selector,
    /// The severities to match: `critical`, `warning` or `info`. If empty, all severities match.
    pub severity: Vec<Severity>,
    /// How widespread the incident must be: `local`, `regional` or `global`. If empty, `regional`
    /// and `global` incidents match, and so do `local` failures that last.
    pub scope: Vec<Scope>,
    /// What the incident must be about: `monitor`, `agent`, `region`, `database`, `channel`,
    /// `secret`, `latency` or `objective`. If empty, only `monitor` incidents match.
    pub subject: Vec<SubjectKind>,
}

/// A hypothetical incident for testing routes.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct RouteTest {
    /// The name of the failing monitor, whose labels and `notify` channels are used.
    #[serde(default, deserialize_with = "slugs", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<inputs::Slug>, example = "checkout-api"))]
    pub monitor: Option<String>,
    /// Labels to use instead of the monitor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<inputs::Labels>))]
    pub labels: Option<Labels>,
    /// The test incident's severity: `critical`, `warning` or `info`. By default, it is derived
    /// from the other fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub severity: Option<Severity>,
    /// The monitor's status in the test incident: `down` (the default) or `degraded`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<inputs::FailingVerdict>))]
    pub verdict: Option<Verdict>,
    /// How widespread the test incident is: `local`, `regional` or `global` (the default).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scope: Option<Scope>,
    /// What the test incident is about: `monitor` (the default), `agent`, `region`, `database`,
    /// `channel`, `secret` or `latency`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<SubjectKind>,
    /// The incident's start time, which affects routes with `hours` or a `rotation`. Defaults to now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Timestamp>,
}

/// The channels that would be notified, and why.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = RouteTested))]
pub struct RouteTestResult {
    /// Whether the incident is low-priority, in which case it only matches routes that explicitly
    /// list its `scope` or `subject`.
    pub quiet: bool,
    #[cfg_attr(feature = "openapi", schema(value_type = Severity))]
    pub severity: OpenEnum<Severity>,
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: OpenEnum<Verdict>,
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: OpenEnum<Scope>,
    pub subject: String,
    /// Who would be notified: `channels` (the channels of the monitor and matching routes),
    /// `defaults` (the default channels) or `nobody`.
    #[cfg_attr(feature = "openapi", schema(value_type = RouteRecipients))]
    pub told: OpenEnum<RouteRecipients>,
    /// The names of the channels that would be notified.
    pub channels: Vec<String>,
    /// The additional channels that get a warning if a `local` failure lasts for 5 minutes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lasting_channels: Vec<String>,
    /// The reason, if no channel would be notified.
    pub why: Option<String>,
    /// The silence or maintenance window that would currently suppress the notification.
    pub hold: Option<ActiveSuppression>,
    /// The monitors that the tested monitor depends on.
    pub dependencies: Vec<RouteDependency>,
    pub routes: Vec<RouteOutcome>,
}

/// How a dependency of the tested monitor affects the notification.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RouteDependency {
    /// The dependency's monitor name.
    pub name: String,
    /// Whether an outage of the dependency suppresses the notification. A dependency only
    /// suppresses alerts of its own severity or lower.
    pub suppresses: bool,
    /// Whether the dependency is currently down.
    pub is_down: bool,
}

/// A silence or maintenance window that suppresses a notification.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Hold))]
pub struct ActiveSuppression {
    /// What is suppressing the notification: `silence` or `maintenance`.
    pub kind: String,
    pub id: Uuid,
    /// The maintenance window's name or the silence's comment.
    pub name: String,
    pub until: Timestamp,
}

/// The result of matching one route against the incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = JudgedRoute))]
pub struct RouteOutcome {
    pub name: String,
    pub matches: bool,
    /// The reasons that the route does not match. Empty if it matches.
    pub reasons: Vec<String>,
    pub channels: Vec<String>,
    /// The escalation steps that would follow while the incident is unacknowledged.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<EscalationStep>))]
    pub escalate: Embedded<Vec<EscalationStep>>,
    /// The shifts at the tested time. `channels` and `escalate` include the rotation's channels.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_call: Option<OnCall>,
}

/// The set of channels that would be notified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum RouteRecipients {
    Channels,
    Defaults,
    Nobody,
}
