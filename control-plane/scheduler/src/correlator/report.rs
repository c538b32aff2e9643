//! Records metrics for committed announcements and wakes the delivery task.

use super::announce::AnnounceOutcome;
use hyperverge_control_services::shared::Shared;

pub(super) fn record_announcements(shared: &Shared, (changes, enqueued): &AnnounceOutcome) {
    let metrics = &shared.metrics;
    for form in &changes.plan.new_groups {
        metrics.incident_groups_total.with_label_values(&[form.cause.kind.as_str()]).inc();
    }
    for (reason, count) in changes.suppressed.iter().filter_map(|suppressed| suppressed.deferral) {
        metrics.page_intents_held_total.with_label_values(&[reason.as_str()]).inc_by(count);
    }
    for settled in &changes.settled {
        metrics.page_intents_settled_total.with_label_values(&[settled.settlement]).inc();
    }
    if *enqueued > 0 {
        shared.wake.delivery.notify_one();
    }
}
