//! Loads dashboard updates from the database.
//!
//! Each update includes every monitor whose verdict or specification has changed. Unchanged
//! monitors are reloaded in round-robin order to pick up their regions' latest checks.

use super::items::DashboardContext;
use crate::limits::{
    DASHBOARD_FULL_REFRESH_PERIOD, DASHBOARD_PAGE_SIZE, DASHBOARD_SCALING_THRESHOLD,
    MAX_DASHBOARD_READERS,
};
use futures_util::{StreamExt, TryStreamExt, stream};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::states::{self, MonitorFingerprint};
use hyperverge_control_store::{Store, StoreError};
use std::collections::BTreeMap;
use std::time::Duration;

/// The changes to apply to a dashboard after a refresh.
pub(super) struct BoardUpdate {
    pub(super) context: DashboardContext,
    pub(super) items: Vec<types::BoardItem>,
    pub(super) removed_ids: Vec<MonitorId>,
}

/// Loads incremental dashboard updates by tracking the state seen in the previous refresh.
#[derive(Debug, Default)]
pub(super) struct BoardReader {
    last_read_at: Timestamp,
    regions: Vec<String>,
    fingerprints: BTreeMap<MonitorId, MonitorFingerprint>,
    /// Index of the next unchanged monitor to reload.
    next_index: usize,
}

impl BoardReader {
    pub(super) async fn read(
        &mut self,
        store: &Store,
        organisation: OrganisationId,
    ) -> Result<BoardUpdate, StoreError> {
        let mut tx = store.read().await?;
        let context = DashboardContext::load(&mut tx, organisation).await?;
        let now = context.now;
        let regions = context.regions.clone();
        let fingerprints = states::load_fingerprints(&mut tx, organisation).await?;

        let count = fingerprints.len().max(1);
        let age = now.abs_diff(self.last_read_at).to_std();
        let is_ingest_lagging =
            count > DASHBOARD_SCALING_THRESHOLD && states::is_catching_up(&mut tx, now).await?;
        let batch_size = match (regions == self.regions, is_ingest_lagging) {
            (false, _) => count,
            (true, true) => 0,
            (true, false) => refresh_batch_size(count, age),
        };

        let is_in_batch =
            |index: usize| (index + count - self.next_index % count) % count < batch_size;
        let indexed_monitors = fingerprints.iter().enumerate();
        let monitors_to_reload = indexed_monitors.filter(|(index, (id, fingerprint))| {
            is_in_batch(*index) || self.fingerprints.get(id) != Some(fingerprint)
        });
        let ids_to_reload: Vec<MonitorId> = monitors_to_reload.map(|(_, (id, _))| *id).collect();
        drop(tx);

        // If a monitor changes during this load, its fingerprint changes too, so the next refresh
        // reloads it.
        let load_page = |ids| load_items(store, &context, ids);
        let pages: Vec<_> = ids_to_reload.chunks(DASHBOARD_PAGE_SIZE).map(load_page).collect();
        let items =
            stream::iter(pages).buffer_unordered(MAX_DASHBOARD_READERS).try_concat().await?;

        let removed_ids =
            self.fingerprints.keys().filter(|id| !fingerprints.contains_key(id)).copied().collect();
        *self = Self {
            last_read_at: now,
            regions,
            fingerprints,
            next_index: (self.next_index + batch_size) % count,
        };
        Ok(BoardUpdate { context, items, removed_ids })
    }
}

/// Scales `duration` with the number of monitors, to bound the database load of a large dashboard.
pub(super) fn scale_by_monitor_count(duration: Duration, count: usize) -> Duration {
    duration
        .mul_f64(count.max(DASHBOARD_SCALING_THRESHOLD) as f64 / DASHBOARD_SCALING_THRESHOLD as f64)
}

/// Returns the number of unchanged monitors to reload, given the total `count` and the `age` of the
/// last refresh.
fn refresh_batch_size(count: usize, age: Duration) -> usize {
    let fraction =
        age.div_duration_f64(scale_by_monitor_count(DASHBOARD_FULL_REFRESH_PERIOD, count));
    ((count as f64 * fraction) as usize).max(DASHBOARD_PAGE_SIZE).min(count)
}

async fn load_items(
    store: &Store,
    context: &DashboardContext,
    ids: &[MonitorId],
) -> Result<Vec<types::BoardItem>, StoreError> {
    context.load_items(&mut store.read().await?, ids).await
}
