//! Routes, which send incidents to more channels, and their tests.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Embedded, Timestamp, Word};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::notification::Labels;
use hyperverge_control_core::notification::escalation::EscalationStep;
use hyperverge_control_core::notification::hours::Hours;
use hyperverge_control_core::notification::route::Match;
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A route. Notifications go to the monitor's channels and to those of every matching route. If
/// there are none, they go to the default channels. A route gets incidents with the scope `local`,
/// or about an agent or a region, only if it names this scope or subject.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Route {
    pub id: Uuid,
    pub name: String,
    #[serde(rename = "match")]
    #[cfg_attr(feature = "openapi", schema(value_type = RouteMatch))]
    pub matches: Embedded<Match>,
    pub channels: Vec<String>,
    /// More channels to notify while nobody acknowledges an incident.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<EscalationStep>))]
    pub escalate: Embedded<Vec<EscalationStep>>,
    /// When the route applies. Empty: always.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<Hours>))]
    pub hours: Embedded<Vec<Hours>>,
    /// Increases with each change.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The source whose files describe it. Absent if it was made by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// The incidents that a route matches. All fields must match.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields, default)]
pub struct RouteMatch {
    /// The incident's monitor must have all of these labels. The value `*` matches any value.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Labels, example = json!({ "team": "payments" })))]
    pub labels: Labels,
    /// `critical`, `warning` or `info`. Empty matches every severity.
    pub severity: Vec<Severity>,
    /// `local`, `regional` or `global`. Empty matches `regional` and `global`.
    pub scope: Vec<Scope>,
    /// `monitor`, `agent`, `region`, `database`, `channel`, `secret`, `latency` or `objective`.
    /// Empty matches `monitor`.
    pub subject: Vec<SubjectKind>,
}

/// An incident to test the routes with.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct RouteTest {
    /// The name of the failing monitor. Its labels and its `notify` are used.
    #[serde(default, deserialize_with = "slugs", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<inputs::Slug>, example = "checkout-api"))]
    pub monitor: Option<String>,
    /// Labels to use instead of the monitor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<inputs::Labels>))]
    pub labels: Option<Labels>,
    /// `critical`, `warning` or `info`. The default follows from the other fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub severity: Option<Severity>,
    /// `down` (the default) or `degraded`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<inputs::FailingVerdict>))]
    pub verdict: Option<Verdict>,
    /// `local`, `regional` or `global` (the default).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scope: Option<Scope>,
    /// `monitor` (the default), `agent`, `region`, `database`, `channel`, `secret` or `latency`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<SubjectKind>,
    /// When the incident begins, for routes with `hours`. The default is now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Timestamp>,
}

/// Who would be notified, and why.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = RouteTested))]
pub struct RouteTestResult {
    /// Whether the incident has low priority. It then goes only to routes that name its scope or
    /// its subject.
    pub quiet: bool,
    #[cfg_attr(feature = "openapi", schema(value_type = Severity))]
    pub severity: Word<Severity>,
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: Word<Scope>,
    pub subject: String,
    /// `channels` (those of the monitor and of matching routes), `defaults` (the default channels)
    /// or `nobody`.
    #[cfg_attr(feature = "openapi", schema(value_type = RouteRecipients))]
    pub told: Word<RouteRecipients>,
    /// The names of the channels that would be notified.
    pub channels: Vec<String>,
    /// Why nobody would be notified.
    pub why: Option<String>,
    /// The silence or maintenance window that suppresses the notification now.
    pub hold: Option<ActiveSuppression>,
    pub routes: Vec<RouteOutcome>,
}

/// A silence or maintenance window that suppresses a notification.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Hold))]
pub struct ActiveSuppression {
    /// `silence` or `maintenance`.
    pub kind: String,
    pub id: Uuid,
    /// The name of the maintenance window, or the comment of the silence.
    pub name: String,
    pub until: Timestamp,
}

/// Whether a route matches the incident.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = JudgedRoute))]
pub struct RouteOutcome {
    pub name: String,
    pub matches: bool,
    /// Why the route does not match. Empty if it matches.
    pub reasons: Vec<String>,
    pub channels: Vec<String>,
    /// Channels to notify later, while nobody acknowledges the incident.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<EscalationStep>))]
    pub escalate: Embedded<Vec<EscalationStep>>,
}

/// Which channels would be notified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum RouteRecipients {
    Channels,
    Defaults,
    Nobody,
}
