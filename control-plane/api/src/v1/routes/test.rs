//! `POST /routes/test`.

use crate::caller::Viewer;
use crate::from_stored::FromStored;
use crate::input::JsonBody;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_api_types::RouteRecipients;
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::severity;
use hyperverge_control_core::notification::check_labels;
use hyperverge_control_core::notification::has_labels;
use hyperverge_control_core::notification::route::{IncidentAttributes, Recipients, Route, select_recipients};
use hyperverge_control_core::notification::suppression::matching_suppression;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{Tx, channels, monitors, routes, suppressions};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;

/// Shows which channels would be notified of a hypothetical incident, without sending any
/// notifications.
#[utoipa::path(post, path = "/routes/test", tag = "notification", operation_id = "test_routes",
    request_body = types::RouteTest, responses((status = 200, body = types::RouteTestResult)))]
pub(super) async fn test(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    body: JsonBody,
) -> Result<Json<types::RouteTestResult>, Problem> {
    let asked: Draft<types::RouteTest> = body.draft()?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let at = asked.value.at;
    let (facts, notify) = facts(&mut tx, organisation, asked).await?;
    let now = at.map_or(tx.now().await?, Timestamp::from);
    let suppressions = suppressions::list_active(&mut tx, organisation, now).await?;
    let mut routes = routes::list_all(&mut tx, organisation).await?;

    // Latency anomalies open a separate incident for each route's label set. Adjust the matching
    // routes so that one test incident represents all of those incidents.
    for route in routes.iter_mut().filter(|_| facts.subject == SubjectKind::Latency) {
        if has_labels(&facts.labels, &route.matcher.labels) {
            route.matcher.labels.clone_from(&facts.labels);
        }
    }

    let (told, mut channels, mut why) = match select_recipients(
        &notify,
        routes.iter().filter(|route| route.active_since(now).is_some()),
        &facts,
    ) {
        Recipients::Channels(names) => (RouteRecipients::Channels, names, None),
        Recipients::Nobody { reason: why } => (RouteRecipients::Nobody, Vec::new(), Some(why)),
        Recipients::Defaults => {
            let defaults = channels::list_defaults(&mut tx, organisation).await?;
            let names: Vec<String> = defaults.into_iter().map(|channel| channel.name).collect();
            let why = names.is_empty().then(|| "there is no default channel".to_owned());
            (RouteRecipients::Defaults, names, why)
        }
    };

    let disabled =
        channels::list_all(&mut tx, organisation).await?.into_iter().filter(|it| it.disabled_reason.is_some());
    let disabled: Vec<String> =
        disabled.map(|it| it.name).filter(|name| channels.contains(name)).collect();
    if !disabled.is_empty() {
        channels.retain(|name| !disabled.contains(name));
        why = Some(format!(
            "{} {} disabled",
            disabled.join(", "),
            if disabled.len() == 1 { "is" } else { "are" }
        ));
    }
    let told =
        if channels.is_empty() && !disabled.is_empty() { RouteRecipients::Nobody } else { told };

    Ok(Json(types::RouteTestResult {
        quiet: facts.is_low_priority(),
        severity: facts.severity.into(),
        verdict: facts.verdict.into(),
        scope: facts.scope.into(),
        subject: facts.subject.as_str().to_owned(),
        told: told.into(),
        channels,
        why,
        hold: matching_suppression(&suppressions, &facts, now).map(FromStored::from_stored),
        routes: routes.into_iter().map(|route| judge(route, &facts, now)).collect(),
    }))
}

async fn facts(
    tx: &mut Tx,
    organisation: OrganisationId,
    asked: Draft<types::RouteTest>,
) -> Result<(IncidentAttributes, Vec<String>), Problem> {
    let mut broken = Vec::new();
    let named = match &asked.value.monitor {
        None => None,
        Some(name) => monitors::find_by_name(tx, organisation, name).await?,
    };
    let is_named = asked.value.monitor.is_some();
    if is_named && named.is_none() {
        broken.push(FieldProblem::new("monitor", "names a monitor that does not exist"));
    }

    let subject = asked.value.subject.unwrap_or(SubjectKind::Monitor);
    if is_named && !matches!(subject, SubjectKind::Monitor | SubjectKind::Latency) {
        broken.push(FieldProblem::new("subject", "must be monitor or latency if `monitor` is set"));
    }

    let verdict = asked.value.verdict.unwrap_or(if subject == SubjectKind::Latency {
        Verdict::Degraded
    } else {
        Verdict::Down
    });
    if !matches!(verdict, Verdict::Down | Verdict::Degraded) {
        broken.push(FieldProblem::new("verdict", "must be down or degraded"));
    }
    let labels = asked.value.labels.iter().flat_map(|labels| check_labels(labels, "labels"));
    broken.extend(labels);
    let asked = asked.into_result(broken).map_err(Problem::invalid)?;

    let scope = asked.scope.unwrap_or(Scope::Global);
    let (own, notify) = named.map(|m| (m.spec.labels, m.spec.notify)).unwrap_or_default();
    let labels = asked.labels.unwrap_or(own);
    let severity = asked.severity.unwrap_or_else(|| severity(verdict, scope, &labels));
    let name = asked.monitor.unwrap_or_default();
    Ok((IncidentAttributes { subject, name, labels, severity, verdict, scope }, notify))
}

fn judge(route: Route, facts: &IncidentAttributes, now: Timestamp) -> types::RouteOutcome {
    let mut reasons: Vec<String> =
        route.matcher.mismatches(facts).iter().map(ToString::to_string).collect();
    if route.active_since(now).is_none() {
        reasons.push("the time is outside its hours".to_owned());
    }
    types::RouteOutcome {
        matches: reasons.is_empty(),
        name: route.name,
        reasons,
        channels: route.channels,
        escalate: route.escalate.into(),
    }
}
