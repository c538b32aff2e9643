//! Compares results across regions for monitors that require their regions to agree.

use super::guarded;
use crate::limits::COMPARED;
use hyperverge_control_base::clock;
use hyperverge_control_core::agreement::{CHECKS_PER_REGION, Difference, RegionReadings, compare, sampling_step};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::comparisons::{self, ComparisonFilter};
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::series::{self, Series};
use hyperverge_control_store::{StoreError, Tx, states};
use hyperverge_protocol::monitor::{Aspect, MonitorSpec};
use std::collections::BTreeMap;
use std::time::Duration;

/// How far a region's results may lag behind those of the other regions.
const BEHIND_MS: TimeDelta = TimeDelta::from_mins(1);
/// Maximum time spent on comparisons per run.
const COMPARING: Duration = Duration::from_millis(500);

/// Compares regions for the organisation's due monitors, and stores any changes.
pub(super) async fn round(
    shared: &Shared,
    lease: &Lease,
    organisation_id: OrganisationId,
) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let due = comparisons::list_due(&mut tx, organisation_id, now, COMPARED).await?;
    if due.is_empty() {
        return Ok(());
    }

    let known = comparisons::load_differences(&mut tx, organisation_id, due.clone()).await?;
    let (mut next, mut changed) = (Vec::new(), BTreeMap::new());
    let began = clock::monotonic();
    for (id, revision, spec) in states::load_specs(&mut tx, organisation_id, &due).await? {
        // Stop early to avoid delaying other tasks. The next run starts with the remaining
        // monitors.
        if began.elapsed() > COMPARING {
            break;
        }

        let before = known.get(&id);
        let monitor = Monitor { organisation_id, id, revision, spec: &spec, now };
        let (found, wait) = monitor.difference(&mut tx, before).await?;
        if found.as_ref() != before {
            changed.insert(id, found);
        }
        next.push((id, now.saturating_add(wait)));
    }
    drop(tx);

    let Some(mut tx) = guarded(shared, lease).await? else { return Ok(()) };
    // Lock verdicts before comparisons, to match the lock order used when editing a monitor.
    let locked = states::lock(&mut tx, organisation_id, changed.keys().copied().collect()).await?;
    for (id, at) in next {
        comparisons::schedule_next(&mut tx, organisation_id, id, at).await?;
    }
    for (id, difference) in &changed {
        comparisons::set_difference(&mut tx, organisation_id, *id, difference.as_ref()).await?;
    }

    let now = tx.now().await?;
    let wait = shared.settings().correlator.group_wait();
    let turned = evaluation::evaluate_locked(&mut tx, organisation_id, locked, wait, now).await?;
    tx.commit().await?;

    turned.record_metrics(&shared.metrics);
    if turned.intents > 0 {
        shared.wake.correlator.notify_one();
    }
    Ok(())
}

struct Monitor<'a> {
    organisation_id: OrganisationId,
    id: MonitorId,
    revision: i64,
    spec: &'a MonitorSpec,
    now: Timestamp,
}

impl Monitor<'_> {
    /// Returns the first aspect in which the regions differ, and the delay until the next
    /// comparison.
    async fn difference(
        &self,
        tx: &mut Tx,
        before: Option<&Difference>,
    ) -> Result<(Option<Difference>, TimeDelta), StoreError> {
        let interval = TimeDelta::from_std(self.spec.interval.0);
        let (mut found, mut wait) = (None, interval);
        let series = series::list_for_monitor(tx, self.organisation_id, self.id, None).await?;
        for aspect in self.spec.agree.iter().copied().filter(|_| self.spec.enabled) {
            let compared = |step: i64| ComparisonFilter {
                revision: self.revision,
                aspect,
                step,
                since: self.now - BEHIND_MS - interval.saturating_mul(step * (CHECKS_PER_REGION as i64 + 2)),
            };
            let mut readings = self.readings(tx, &series, compared(1)).await?;
            let all = readings.iter().flat_map(|region| &region.readings);
            let step = sampling_step(
                self.spec,
                all.map(|reading| reading.ttl).max().unwrap_or(TimeDelta::ZERO),
            );
            if aspect == Aspect::Answers && step > 1 {
                readings = self.readings(tx, &series, compared(step)).await?;
                wait = interval.saturating_mul(step);
            }

            found = compare(self.spec, self.revision, aspect, &readings, before, self.now);
            if found.is_some() {
                break;
            }
        }
        Ok((found, wait))
    }

    async fn readings(
        &self,
        tx: &mut Tx,
        series: &[Series],
        compared: ComparisonFilter,
    ) -> Result<Vec<RegionReadings>, StoreError> {
        let mut regions = Vec::new();
        for series in series {
            let readings = comparisons::load_readings(tx, series, compared, self.now).await?;
            regions.push(RegionReadings { region: series.region.clone(), readings });
        }
        Ok(regions)
    }
}
