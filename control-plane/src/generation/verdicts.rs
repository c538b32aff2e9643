//! Stores the verdicts and incidents for generated history. Outages are computed from the stored
//! checks, so that checks, verdicts and incidents are consistent.

use super::subject::{PlannedMonitor, interval};
use anyhow::{Context, Result};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::{
    Announcement, Incident, MissedOutage, Track, backfill_incident,
};
use hyperverge_control_core::record::{Outage, VerdictHistory, Window, compute_history};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::correlator::replay;
use hyperverge_control_store::incidents::{self, NewChange};
use hyperverge_control_store::{Tx, history, record, uptime};
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::json;
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

/// Appended to the summary of each generated incident.
const SUMMARY_SUFFIX: &str = " (generated)";
/// Simulated delay between the start of a check and the resulting incident update.
const RESULT_DELAY: TimeDelta = TimeDelta::from_secs(1);

pub(super) async fn write(tx: &mut Tx, monitor: &PlannedMonitor) -> Result<()> {
    let PlannedMonitor { organisation_id, monitor_id, ref range, .. } = *monitor;
    let mut changes = vec![(range.start, Some(Verdict::Up))];
    if let Some(outage) = monitor.plan.outage {
        let (spec, verdict_history) =
            compute_verdicts(tx, monitor, outage.range(range.end)).await?;
        // Skip the first change, which only repeats the verdict from before the outage.
        changes.extend(verdict_history.changes.into_iter().skip(1));
        for outage in &verdict_history.outages {
            add_incident(tx, monitor, &spec, outage).await?;
        }
    }

    // Clear the verdict at the end of the generated range, so that only real results can mark the
    // monitor as up.
    changes.push((range.end, None));
    let span =
        history::MonitorSpan { organisation_id, monitor_id, from: range.start, until: range.end };
    Ok(uptime::replace(tx, organisation_id, &[(span, &changes)]).await?)
}

/// Computes the verdict history around `outage_range`, and returns it with the monitor spec in
/// effect at that time.
async fn compute_verdicts(
    tx: &mut Tx,
    monitor: &PlannedMonitor,
    outage_range: Range<Timestamp>,
) -> Result<(MonitorSpec, VerdictHistory)> {
    let PlannedMonitor { organisation_id, monitor_id, range: ref full_range, .. } = *monitor;
    let revision =
        monitor.revisions.iter().rfind(|revision| revision.created_at <= outage_range.start);
    let spec = revision.context("the outage starts before the monitor was created")?.spec.clone();

    let margin = history::lookback_period(&spec);
    let range = outage_range.start - TimeDelta::from_millis(1)
        ..(outage_range.end + margin).min(full_range.end);
    let read_range = (range.start - margin).max(full_range.start)..range.end;
    let mut window = Window { range, read_range, complete_through: full_range.end };
    let windows = &mut [(monitor_id, &mut window)];
    let mut inputs =
        record::load_context(tx, organisation_id, windows).await?.pop().unwrap_or_default();
    inputs.arrivals = record::load_arrivals(tx, organisation_id, windows).await?.concat();
    inputs.revisions.clone_from(&monitor.revisions);
    Ok((spec, compute_history(inputs, &[(full_range.start, Some(Verdict::Up))], &window)))
}

/// Stores a resolved incident and its notifications, without sending anything.
async fn add_incident(
    tx: &mut Tx,
    monitor: &PlannedMonitor,
    spec: &MonitorSpec,
    outage: &Outage,
) -> Result<()> {
    let organisation_id = monitor.organisation_id;
    let (ended_at, outcome) = outage
        .ended_at
        .zip(outage.outcome)
        .context("the outage must end before the history does")?;
    // Delay the incident's times by the required number of consecutive failures or successes. A
    // real incident changes state on the last of those checks, whereas the outage history uses the
    // first.
    let detection_delay = |checks: u32| interval(spec) * (i64::from(checks) - 1) + RESULT_DELAY;
    let all_down_at =
        outage.worst_evaluation.regions.iter().filter_map(|region| region.since).max();
    let opened_at =
        all_down_at.unwrap_or(outage.started_at) + detection_delay(spec.policy.fail_after);
    let resolved_at =
        outage.all_up_at.unwrap_or(ended_at) + detection_delay(spec.policy.recover_after);

    let span = outage.started_at..ended_at;
    let detected_outage = MissedOutage {
        recorded: None,
        crash_loop: None,
        spec,
        span,
        worst_evaluation: &outage.worst_evaluation,
        delay: None,
        outcome,
    };
    let (input, mut opening_change, resolving_change) =
        backfill_incident(&detected_outage, TimeDelta::ZERO, opened_at)
            .context("the outage is too short to open an incident")?;
    opening_change.reasons = vec![outage.worst_evaluation.describe_votes()];

    let mut incident = None;
    for (mut change, evidence, changed_at, recovered_at) in [
        (opening_change, json!(input), opened_at, None),
        (resolving_change, json!({ "recorded": true }), resolved_at, Some(ended_at)),
    ] {
        let kind = SubjectKind::Monitor;
        let id = monitor.monitor_id.to_string();
        change.summary += SUMMARY_SUFFIX;
        // A pending request would make the running control plane send a real notification.
        change.intent = None;
        let new_change = NewChange {
            subject: incidents::Subject { kind, id, name: spec.name.clone() },
            track: Track::Verdict,
            incident,
            change,
            evidence,
            recovered_at,
        };
        let id = incidents::record_change(tx, organisation_id, &new_change, changed_at).await?;
        let stored =
            incidents::get(tx, organisation_id, id).await?.context("incident not found")?;
        notify(tx, organisation_id, &stored, changed_at..=resolved_at).await?;
        incident = incidents::get(tx, organisation_id, id).await?;
    }
    Ok(())
}

/// Records the notifications that would have been sent during `period`.
async fn notify(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident: &Incident,
    period: RangeInclusive<Timestamp>,
) -> Result<()> {
    if !incident.is_announced() {
        let announcement = Announcement::new(false, incident.finding(), *period.start());
        let announcements = BTreeMap::from([(incident.id, announcement)]);
        incidents::record_announcements(tx, organisation_id, &announcements).await?;
    }
    Ok(replay::record_notifications(tx, organisation_id, incident.id, period).await?)
}
