//! `GET /incidents/{id}/lanes`.

use crate::caller::Viewer;
use crate::input::Id;
use crate::limits::{LANE_RESULTS, POST_MORTEM_EVENTS};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use hyperverge_control_core::correlation::{RegionState, Thresholds, Verdict};
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::incident::EventKind;
use hyperverge_control_core::notification::DeliveryState;
use hyperverge_control_core::series::{RegionStateSpan, build_state_spans};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::incidents::{self, Event, Incident};
use hyperverge_control_store::results::{self, Direction};
use hyperverge_control_store::{Tx, history, monitors, series};
use serde::Serialize;

/// Extra time shown before the incident starts and after it resolves.
const MARGIN_MS: TimeDelta = TimeDelta::from_mins(5);

/// A timeline of each region's state during an incident.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = IncidentLanes)]
pub(super) struct LanesView {
    from: ApiTimestamp,
    to: ApiTimestamp,
    /// The regions, sorted by name. Empty for incidents that are not about a monitor.
    regions: Vec<LaneView>,
    /// The incident's key events, oldest first.
    marks: Vec<MarkView>,
}

/// One region's state over time.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = IncidentLane)]
struct LaneView {
    region: String,
    spans: Vec<LaneSpanView>,
}

/// A period during which all of a region's checks had the same result.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = IncidentLaneSpan)]
struct LaneSpanView {
    from: ApiTimestamp,
    to: ApiTimestamp,
    /// The region's state: `up`, `degraded`, `down`, or `unknown` if there were no results.
    state: RegionState,
    reason: Option<String>,
    message: Option<String>,
}

/// A key event marked on the incident timeline.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = IncidentMark)]
struct MarkView {
    at: ApiTimestamp,
    /// The event type: `quorum` (enough regions were failing), `notified` (a notification was
    /// delivered), `acknowledged` or `resolved`.
    kind: &'static str,
    /// The event's sequence number in the incident timeline.
    event: i64,
}

/// Returns each region's state over the course of an incident, and the times at which notifications
/// were delivered.
#[utoipa::path(get, path = "/incidents/{id}/lanes", tag = "incidents", operation_id = "get_incident_lanes",
    params(("id" = Uuid, Path, description = "The incident")),
    responses((status = 200, body = LanesView)))]
pub(super) async fn lanes(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<IncidentId>,
) -> Result<Json<LanesView>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let incident = incidents::get(&mut tx, organisation, id)
        .await?
        .ok_or_else(|| Problem::not_found("incident"))?;
    let now = tx.now().await?;
    let from = incident.started_at - MARGIN_MS;
    let to = incident.resolved_at.map_or(now, |at| now.min(at + MARGIN_MS));
    let regions = match incident.monitor_id() {
        Some(monitor_id) => regions(&mut tx, organisation, monitor_id, (from, to)).await?,
        None => Vec::new(),
    };
    let marks = marks(&mut tx, organisation, &incident, to).await?;
    Ok(Json(LanesView {
        from: ApiTimestamp::from(from),
        to: ApiTimestamp::from(to),
        regions,
        marks,
    }))
}

async fn regions(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor_id: MonitorId,
    (from, to): (Timestamp, Timestamp),
) -> Result<Vec<LaneView>, Problem> {
    let specs = monitors::latest_specs(tx, organisation, vec![monitor_id]).await?;
    let gap_ms =
        specs.get(&monitor_id).map_or(TimeDelta::ZERO, |spec| Thresholds::from_spec(spec).stale_after);
    let mut regions = Vec::new();
    for series in series::list_for_monitor(tx, organisation, monitor_id, None).await? {
        // Start before `from`, because the initial state is determined by the preceding check.
        let range = (from - gap_ms).to_micros()..=to.to_micros();
        let checks =
            results::load_range(tx, &series, range, Direction::OldestFirst, LANE_RESULTS).await?;
        if !checks.is_empty() {
            let spans = build_state_spans(checks, gap_ms, (from, to)).into_iter().map(LaneSpanView::from);
            regions.push(LaneView { region: series.region, spans: spans.collect() });
        }
    }
    Ok(regions)
}

async fn marks(
    tx: &mut Tx,
    organisation: OrganisationId,
    incident: &Incident,
    until: Timestamp,
) -> Result<Vec<MarkView>, Problem> {
    let events = incidents::timeline(tx, organisation, incident.id, 0, POST_MORTEM_EVENTS).await?;
    let first = |is: &dyn Fn(&Event) -> bool| events.iter().find(|event| is(event));
    let of_kind = |kind: EventKind| first(&|event| event.kind == kind.as_str());
    let quorum = first(&|event| matches!(event.verdict, Verdict::Down | Verdict::Degraded));
    // Use the last acknowledgement, because any earlier ones have been removed.
    let acknowledged = events.iter().rfind(|event| event.kind == EventKind::Acknowledged.as_str());

    let mark = |kind, event: Option<&Event>| {
        event.map(|event| MarkView { at: ApiTimestamp::from(event.at), kind, event: event.number })
    };
    let mut marks: Vec<MarkView> = [
        mark("quorum", quorum),
        mark("acknowledged", acknowledged.filter(|_| incident.acknowledged_at.is_some())),
        mark("resolved", of_kind(EventKind::Resolved)),
    ]
    .into_iter()
    .flatten()
    .collect();

    let told =
        history::incident_deliveries(tx, organisation, incident.id, incident.resolved_at, until)
            .await?;
    for telling in told {
        let delivery = telling.delivery;
        let arrived = delivery.settled_at.filter(|_| delivery.state == DeliveryState::Delivered);
        let event = match telling.group_lead_id {
            None => delivery.notice.event_number,
            Some(_) => events.iter().rfind(|event| event.at <= telling.created_at).map_or(1, |e| e.number),
        };
        let is_marked = |mark: &MarkView| (mark.kind, mark.event) == ("notified", event);
        if let Some(at) = arrived
            && !marks.iter().any(is_marked)
        {
            marks.push(MarkView { at: ApiTimestamp::from(at), kind: "notified", event });
        }
    }

    marks.sort_by_key(|mark| mark.at);
    Ok(marks)
}

impl From<RegionStateSpan> for LaneSpanView {
    fn from(span: RegionStateSpan) -> Self {
        Self {
            from: ApiTimestamp::from(span.from),
            to: ApiTimestamp::from(span.to),
            state: span.state,
            reason: span.reason,
            message: span.message,
        }
    }
}
