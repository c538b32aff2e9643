//! Records metrics and wakes other tasks after notification decisions are committed.

use super::announce::AnnounceOutcome;
use hyperverge_control_services::shared::Shared;

pub(super) fn record_announcements(shared: &Shared, outcome: &AnnounceOutcome) {
    let AnnounceOutcome { changes, enqueued_deliveries, requested_rounds } = outcome;
    let metrics = &shared.metrics;
    for new_group in &changes.plan.new_groups {
        metrics.incident_groups_total.with_label_values(&[new_group.cause.kind.as_str()]).inc();
    }
    for (reason, count) in
        changes.suppressed_notifications.iter().filter_map(|suppressed| suppressed.deferral)
    {
        metrics.notifications_suppressed_total.with_label_values(&[reason.as_str()]).inc_by(count);
    }
    for completed_notification in &changes.processed_notifications {
        metrics
            .notifications_processed_total
            .with_label_values(&[completed_notification.settlement])
            .inc();
    }
    if *requested_rounds > 0 {
        metrics.confirmations_requested_total.inc_by(*requested_rounds);
        shared.wake_signals.confirmations.notify_one();
    }
    if *enqueued_deliveries > 0 {
        shared.wake_signals.delivery.notify_one();
    }
}
