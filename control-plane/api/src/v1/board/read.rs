//! Loads dashboard updates from the database.
//!
//! Each update includes every monitor whose verdict or specification has changed. Unchanged
//! monitors are reloaded in round-robin order to pick up their regions' latest checks.

use super::items::Surroundings;
use crate::limits::{BOARD_CYCLE, BOARD_FULL_SPEED, BOARD_MONITORS, BOARD_READERS};
use futures_util::{StreamExt, TryStreamExt, stream};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::states::{self, MonitorFingerprint};
use hyperverge_control_store::{Store, StoreError};
use std::collections::BTreeMap;
use std::time::Duration;

/// The changes to apply to a dashboard after a refresh.
pub(super) struct Reading {
    pub(super) around: Surroundings,
    pub(super) items: Vec<types::BoardItem>,
    pub(super) gone: Vec<MonitorId>,
}

/// Loads incremental dashboard updates by tracking the state seen in the previous refresh.
#[derive(Debug, Default)]
pub(super) struct Reader {
    at: Timestamp,
    regions: Vec<String>,
    stamps: BTreeMap<MonitorId, MonitorFingerprint>,
    /// Index of the next unchanged monitor to reload.
    next: usize,
}

impl Reader {
    pub(super) async fn read(
        &mut self,
        store: &Store,
        organisation: OrganisationId,
    ) -> Result<Reading, StoreError> {
        let mut tx = store.read().await?;
        let around = Surroundings::read(&mut tx, organisation).await?;
        let (now, regions) = (around.now, around.regions.clone());
        let stamps = states::load_fingerprints(&mut tx, organisation).await?;

        let (count, age) = (stamps.len().max(1), now.abs_diff(self.at).to_std());
        let leaves_time = count > BOARD_FULL_SPEED && states::is_catching_up(&mut tx, now).await?;
        let turn = match (regions == self.regions, leaves_time) {
            (false, _) => count,
            (true, true) => 0,
            (true, false) => unchanged_to_read(count, age),
        };

        let is_next = |place: usize| (place + count - self.next % count) % count < turn;
        let due = stamps.iter().enumerate();
        let due = due
            .filter(|(place, (id, stamp))| is_next(*place) || self.stamps.get(id) != Some(stamp));
        let due: Vec<MonitorId> = due.map(|(_, (id, _))| *id).collect();
        drop(tx);

        // If a monitor changes during this load, its stamp changes too, so the next refresh reloads
        // it.
        let page = |ids| items(store, &around, ids);
        let pages: Vec<_> = due.chunks(BOARD_MONITORS).map(page).collect();
        let items = stream::iter(pages).buffer_unordered(BOARD_READERS).try_concat().await?;

        let gone = self.stamps.keys().filter(|id| !stamps.contains_key(id)).copied().collect();
        *self = Self { at: now, regions, stamps, next: (self.next + turn) % count };
        Ok(Reading { around, items, gone })
    }
}

/// Scales `duration` with the number of monitors, to bound the database load of a large dashboard.
pub(super) fn for_size(time: Duration, count: usize) -> Duration {
    time.mul_f64(count.max(BOARD_FULL_SPEED) as f64 / BOARD_FULL_SPEED as f64)
}

/// Returns the number of unchanged monitors to reload, given the total `count` and the `age` of the
/// last refresh.
fn unchanged_to_read(count: usize, age: Duration) -> usize {
    let share = age.div_duration_f64(for_size(BOARD_CYCLE, count));
    ((count as f64 * share) as usize).max(BOARD_MONITORS).min(count)
}

async fn items(
    store: &Store,
    around: &Surroundings,
    ids: &[MonitorId],
) -> Result<Vec<types::BoardItem>, StoreError> {
    around.items(&mut store.read().await?, ids).await
}
