//! The JSON body of a webhook. It borrows its strings, because a large outage produces thousands of
//! webhooks. `make references` publishes the comments on its fields in the manual.

use crate::ids::IncidentId;
use crate::notification::{
    BudgetMonitor, CurrentIncidentState, DeliveryContext, Fact, LikelyCause, Notice,
    NoticeAffectedMonitors, NoticeFollowUp, NoticeGroup, NoticeKind, NoticeRegion, NoticeSubject,
    OutgoingMessage, explain_reason,
};
use crate::time_text::rfc3339;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The request body that a webhook receiver gets.
#[derive(Serialize)]
pub(super) struct WebhookBody<'a> {
    /// The event, such as `incident.opened`.
    r#type: String,
    /// When the notification was created.
    timestamp: String,
    pub(super) data: WebhookData<'a>,
}

#[derive(Serialize)]
pub(super) struct WebhookData<'a> {
    /// The incident's ID.
    incident_id: IncidentId,
    /// A sequence number that increases with each message.
    event_number: i64,
    /// `open` or `resolved`.
    state: &'static str,
    /// A one-line title for display.
    headline: &'a str,
    /// A one-line description for display.
    summary: &'a str,
    /// The monitor or other resource that the incident is about.
    subject: &'a NoticeSubject,
    /// The monitor's title.
    #[serde(skip_serializing_if = "Option::is_none")]
    title: Option<&'a str>,
    /// The monitor's labels.
    labels: &'a BTreeMap<String, String>,
    /// The monitor's target.
    target: &'a Option<String>,
    /// `down`, `degraded` or `unknown`. A failure below the quorum is reported as `degraded`, and
    /// an unconfirmed outage as `down`. A recovery keeps the outage's verdict, so use `state` to
    /// recognise one.
    verdict: &'a str,
    /// `local`, `regional` or `global`.
    scope: &'a str,
    /// `critical`, `warning` or `info`.
    severity: &'a str,
    /// The reason code reported by the most regions.
    cause: &'a Option<String>,
    /// A one-line description of `cause`, for display.
    cause_text: Option<&'a str>,
    /// Up to three likely causes, each a difference between the failing and healthy checks.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    likely_cause: &'a [LikelyCause],
    /// Each region's status.
    regions: Vec<RegionData<'a>>,
    /// When the quorum was reached or, if it never was, when the first region failed.
    started_at: String,
    /// Only present, as `true`, if delayed results may still show that the outage started before
    /// `started_at`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    start_uncertain: bool,
    /// Only present, as `true`, if the duration that a recovery reports is an estimate, because
    /// results are delayed or missing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    duration_uncertain: bool,
    /// Only present, as `true`, if a recovery is reported after the monitor's next outage is
    /// confirmed. A group has this in `details`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_down_again: bool,
    /// When HyperVerge opened the incident.
    opened_at: String,
    /// When HyperVerge closed the incident.
    resolved_at: Option<String>,
    /// When the target recovered, or when the incident was closed without a recovery. Like
    /// `started_at`, this describes one incident, so use `group` for the times of a whole group.
    recovered_at: Option<String>,
    /// How the incident ended.
    end: Option<EndData<'a>>,
    /// The monitor's runbook.
    runbook: &'a Option<String>,
    /// The end of a failed job's log.
    output: &'a Option<String>,
    /// A response excerpt, if the channel enables `include_response`.
    #[serde(skip_serializing_if = "Option::is_none")]
    response: Option<&'a str>,
    /// What triggered a reminder or escalation.
    follow_up: &'a Option<NoticeFollowUp>,
    /// The monitors that have no data because an agent or region is offline.
    affected: &'a Option<NoticeAffectedMonitors>,
    /// In an open SLO alert, up to three monitors that used the error budget, largest share first.
    /// The alert's `runbook` is that of the first.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    budget_monitors: &'a [BudgetMonitor],
    /// Whether this message also replaces an undelivered opening alert.
    opening_included: bool,
    /// The incident's URL in the console.
    incident_url: &'a str,
    /// A confirmation page that acknowledges the monitors routed to this channel. It works for
    /// three days without signing in.
    acknowledge_url: Option<&'a str>,
    /// Like `acknowledge_url`, but creates a silence. Only single-monitor alerts have one.
    silence_url: Option<&'a str>,
    /// The incident group, if the notification is about one.
    group: &'a Option<NoticeGroup>,
    /// The channel's name.
    channel: &'a str,
    /// Whether the notification was resent.
    replayed: bool,
    /// Whether region messages were omitted to fit the size limit.
    truncated: bool,
    #[serde(flatten)]
    late: Option<LateDelivery>,
}

#[derive(Serialize)]
struct EndData<'a> {
    /// `recovered`, `no_longer_watched` or `superseded`.
    kind: &'a str,
    reason: &'a Option<String>,
    /// The regions that still fail, although they are too few for the quorum.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    failing_regions: &'a [String],
}

/// Additional fields that are only included in late notifications.
#[derive(Serialize)]
struct LateDelivery {
    /// For a late delivery, the delay.
    late_by_seconds: i64,
    /// For a late delivery, the incident's current `state`, `verdict` and `resolved_at`.
    incident_now: Option<Value>,
}

#[derive(Serialize)]
struct RegionData<'a> {
    region: &'a str,
    /// `up`, `degraded`, `down` or `unknown`. A region that hasn't confirmed the failure is still
    /// `up`, with the `reason` `failing_unconfirmed` or `awaiting_check` if either applies.
    state: &'a str,
    since: Option<String>,
    reason: &'a Option<String>,
    message: Option<&'a str>,
}

impl<'a> WebhookBody<'a> {
    pub(super) fn new(
        outgoing: &'a OutgoingMessage,
        notice: &'a Notice,
        context: &DeliveryContext,
        include_messages: bool,
    ) -> Self {
        let action_url = |label| {
            let link = outgoing.message.actions.iter().find(|link| link.label == label);
            link.map(|link| link.url.as_str())
        };
        let region_data = |region: &'a NoticeRegion| RegionData {
            region: &region.region,
            state: &region.state,
            since: region.since.map(rfc3339),
            reason: &region.reason,
            message: region.message.as_deref().filter(|_| include_messages),
        };

        let data = WebhookData {
            incident_id: notice.incident_id,
            event_number: notice.event_number,
            state: if notice.kind == NoticeKind::Resolved { "resolved" } else { "open" },
            headline: &outgoing.message.headline,
            summary: &outgoing.message.lead,
            subject: &notice.subject,
            title: notice.title.as_deref(),
            labels: &notice.labels,
            target: &notice.target,
            verdict: &notice.verdict,
            scope: &notice.scope,
            severity: &notice.severity,
            cause: &notice.cause,
            cause_text: notice.cause.as_deref().map(explain_reason),
            likely_cause: &notice.likely_cause,
            regions: notice.regions.iter().map(region_data).collect(),
            started_at: rfc3339(notice.started_at),
            start_uncertain: notice.is_start_uncertain,
            duration_uncertain: notice.is_duration_uncertain(),
            is_down_again: notice.resolution().is_some_and(|end| end.is_down_again),
            opened_at: rfc3339(notice.opened_at),
            resolved_at: notice.resolved_at.map(rfc3339),
            recovered_at: notice.recovered_at.or(notice.resolved_at).map(rfc3339),
            end: notice.resolution().map(|end| EndData {
                kind: &end.kind,
                reason: &end.reason,
                failing_regions: &end.failing_regions,
            }),
            runbook: &notice.runbook,
            output: &notice.output,
            response: outgoing.message.fact(Fact::RESPONSE),
            follow_up: &notice.follow_up,
            affected: &notice.affected,
            budget_monitors: &notice.budget_monitors,
            opening_included: notice.opening_included,
            incident_url: &notice.incident_url,
            acknowledge_url: action_url("Acknowledge"),
            silence_url: action_url("Silence"),
            group: &notice.group,
            channel: &outgoing.channel_name,
            replayed: context.replayed,
            truncated: !include_messages,
            late: context.late_by().map(|delay| LateDelivery {
                late_by_seconds: delay.as_secs(),
                incident_now: context.incident_state.as_ref().map(status_json),
            }),
        };

        // Fallback alerts have their own types, because no incident exists for their ID.
        let resource =
            if notice.subject.kind == NoticeSubject::FALLBACK { "fallback" } else { "incident" };
        let event = if notice.is_open_handover() { "handover" } else { notice.kind.as_str() };
        Self { r#type: format!("{resource}.{event}"), timestamp: rfc3339(context.created_at), data }
    }
}

fn status_json(status: &CurrentIncidentState) -> Value {
    json!({
        "state": status.state,
        "verdict": status.verdict,
        "resolved_at": status.resolved_at.map(rfc3339),
    })
}
