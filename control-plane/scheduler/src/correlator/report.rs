//! Records metrics for committed announcements and wakes the delivery task.

use super::announce::Written;
use hyperverge_control_services::shared::Shared;

pub(super) fn announcements(shared: &Shared, (changes, delivered): &Written) {
    let metrics = &shared.metrics;
    for form in &changes.plan.forms {
        metrics.incident_groups_total.with_label_values(&[form.cause.kind.as_str()]).inc();
    }
    for (reason, count) in changes.suppressed.iter().filter_map(|suppressed| suppressed.waits) {
        metrics.page_intents_held_total.with_label_values(&[reason.as_str()]).inc_by(count);
    }
    for settled in &changes.settled {
        metrics.page_intents_settled_total.with_label_values(&[settled.by]).inc();
    }
    if *delivered > 0 {
        shared.wake.delivery.notify_one();
    }
}
