//! `POST /routes/test`.

use crate::api::caller::Viewer;
use crate::api::documentation::inputs;
use crate::api::{Api, Problem, Timestamp, input::JsonBody};
use crate::store::{Tx, channels, monitors, routes, suppressions};
use axum::Json;
use axum::extract::State;
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::incident::severity;
use hyperverge_control_core::notification::route::{Facts, Recipients, Route, recipients};
use hyperverge_control_core::notification::suppression::{ActiveSuppression, matching_suppression};
use hyperverge_control_core::notification::{Labels, check_labels};
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::names::slugs;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// An incident to test the routes with.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct RouteTest {
    /// The name of the failing monitor. Its labels and its `notify` are used.
    #[schema(value_type = Option<inputs::Slug>, example = "checkout-api")]
    #[serde(default, deserialize_with = "slugs")]
    monitor: Option<String>,
    /// Labels to use instead of the monitor's.
    #[serde(default)]
    #[schema(value_type = Option<inputs::Labels>)]
    labels: Option<Labels>,
    /// `critical`, `warning` or `info`. The default follows from the other fields.
    #[schema(value_type = Option<inputs::Severity>)]
    severity: Option<Severity>,
    /// `down` (the default) or `degraded`.
    #[schema(value_type = Option<inputs::FailingVerdict>)]
    verdict: Option<Verdict>,
    /// `local`, `regional` or `global` (the default).
    #[schema(value_type = Option<inputs::Scope>)]
    scope: Option<Scope>,
    /// `monitor` (the default), `agent`, `region`, `database` or `channel`.
    #[schema(value_type = Option<inputs::SubjectKind>)]
    subject: Option<SubjectKind>,
}

/// Who would be notified, and why.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct RouteTested {
    /// Whether the incident has low priority. It then goes only to routes that name its scope or
    /// its subject.
    quiet: bool,
    severity: &'static str,
    verdict: &'static str,
    scope: &'static str,
    subject: &'static str,
    /// `channels` (those of the monitor and of matching routes), `defaults` (the default channels)
    /// or `nobody`.
    told: &'static str,
    /// The names of the channels that would be notified.
    channels: Vec<String>,
    /// Why nobody would be notified.
    why: Option<String>,
    /// The silence or maintenance window that suppresses the notification now.
    hold: Option<HoldView>,
    routes: Vec<JudgedRoute>,
}

/// A silence or maintenance window that suppresses a notification.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Hold)]
pub(super) struct HoldView {
    /// `silence` or `maintenance`.
    kind: &'static str,
    id: Uuid,
    /// The name of the maintenance window, or the comment of the silence.
    name: String,
    until: Timestamp,
}

/// Whether a route matches the incident.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct JudgedRoute {
    name: String,
    matches: bool,
    /// Why the route does not match. Empty if it matches.
    reasons: Vec<String>,
    channels: Vec<String>,
}

/// Shows who would be notified of an incident. Sends nothing.
#[utoipa::path(post, path = "/routes/test", tag = "notification", operation_id = "test_routes",
    request_body = RouteTest, responses((status = 200, body = RouteTested)))]
pub(super) async fn test(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    body: JsonBody,
) -> Result<Json<RouteTested>, Problem> {
    let asked: Draft<RouteTest> = body.draft()?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let (facts, notify) = facts(&mut tx, organisation, asked).await?;
    let now = tx.now().await?;
    let suppressions = suppressions::active(&mut tx, organisation, now).await?;
    let routes = routes::all(&mut tx, organisation).await?;
    let (told, channels, why) = match recipients(&notify, &routes, &facts) {
        Recipients::Channels(names) => ("channels", names, None),
        Recipients::Nobody { why } => ("nobody", Vec::new(), Some(why)),
        Recipients::Defaults => {
            let defaults = channels::defaults(&mut tx, organisation).await?;
            let names: Vec<String> = defaults.into_iter().map(|channel| channel.name).collect();
            let why = names.is_empty().then(|| "there is no default channel".to_owned());
            ("defaults", names, why)
        }
    };
    Ok(Json(RouteTested {
        quiet: facts.quiet(),
        severity: facts.severity.as_str(),
        verdict: facts.verdict.as_str(),
        scope: facts.scope.as_str(),
        subject: facts.subject.as_str(),
        told,
        channels,
        why,
        hold: matching_suppression(&suppressions, &facts, now).map(HoldView::from),
        routes: routes.into_iter().map(|route| judge(route, &facts)).collect(),
    }))
}

async fn facts(
    tx: &mut Tx,
    organisation: Uuid,
    asked: Draft<RouteTest>,
) -> Result<(Facts, Vec<String>), Problem> {
    let mut broken = Vec::new();
    let named = match &asked.value.monitor {
        None => None,
        Some(name) => monitors::by_name(tx, organisation, name).await?,
    };
    let is_named = asked.value.monitor.is_some();
    if is_named && named.is_none() {
        broken.push(FieldProblem::new("monitor", "names a monitor that does not exist"));
    }
    let subject = asked.value.subject.unwrap_or(SubjectKind::Monitor);
    if is_named && subject != SubjectKind::Monitor {
        broken.push(FieldProblem::new("subject", "must be monitor if `monitor` is set"));
    }
    let verdict = asked.value.verdict.unwrap_or(Verdict::Down);
    if !matches!(verdict, Verdict::Down | Verdict::Degraded) {
        broken.push(FieldProblem::new("verdict", "must be down or degraded"));
    }
    let labels = asked.value.labels.iter().flat_map(|labels| check_labels(labels, "labels"));
    broken.extend(labels);
    let asked = asked.judge(broken).map_err(Problem::invalid)?;
    let scope = asked.scope.unwrap_or(Scope::Global);
    let (own, notify) = named.map(|m| (m.spec.labels, m.spec.notify)).unwrap_or_default();
    let labels = asked.labels.unwrap_or(own);
    let severity = asked.severity.unwrap_or_else(|| severity(verdict, scope, &labels));
    let name = asked.monitor.unwrap_or_default();
    Ok((Facts { subject, name, labels, severity, verdict, scope }, notify))
}

fn judge(route: Route, facts: &Facts) -> JudgedRoute {
    let reasons: Vec<String> =
        route.matches.mismatches(facts).iter().map(ToString::to_string).collect();
    JudgedRoute { matches: reasons.is_empty(), name: route.name, reasons, channels: route.channels }
}

impl From<ActiveSuppression> for HoldView {
    fn from(hold: ActiveSuppression) -> Self {
        Self {
            kind: hold.kind.as_str(),
            id: hold.id,
            name: hold.name,
            until: Timestamp(hold.until),
        }
    }
}
