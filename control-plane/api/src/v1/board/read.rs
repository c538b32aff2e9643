//! Reads the monitors of a board: all whose verdict or specification has changed, and the next of
//! the others, for the newest checks of their regions.

use crate::Timestamp;
use crate::limits::{BOARD_CYCLE, BOARD_FULL_SPEED, BOARD_MONITORS, BOARD_READERS};
use futures_util::{StreamExt, TryStreamExt, stream};
use hyperverge_api_types as types;
use hyperverge_control_core::notification::suppression::Suppression;
use hyperverge_control_store::states::{self, MonitorRegions, RegionItem, Stamp};
use hyperverge_control_store::{Store, StoreError, regions, suppressions};
use std::collections::BTreeMap;
use std::time::Duration;
use uuid::Uuid;

/// What one reading changes on a board.
pub(super) struct Reading {
    pub(super) now: i64,
    pub(super) regions: Vec<String>,
    pub(super) suppressions: Vec<Suppression>,
    pub(super) items: Vec<types::BoardItem>,
    pub(super) gone: Vec<Uuid>,
}

/// What was read last.
#[derive(Debug, Default)]
pub(super) struct Reader {
    at: i64,
    regions: Vec<String>,
    stamps: BTreeMap<Uuid, Stamp>,
    /// The position of the next unchanged monitor to read.
    next: usize,
}

impl Reader {
    pub(super) async fn read(
        &mut self,
        store: &Store,
        organisation: Uuid,
    ) -> Result<Reading, StoreError> {
        let mut tx = store.read().await?;
        let now = tx.now().await?;
        let regions = regions::names(&mut tx, organisation).await?;
        let suppressions = suppressions::active(&mut tx, organisation, now).await?;
        let stamps = states::stamps(&mut tx, organisation).await?;
        let (count, age) = (stamps.len().max(1), Duration::from_millis(now.abs_diff(self.at)));
        let turn = if regions == self.regions { unchanged_to_read(count, age) } else { count };
        let is_next = |place: usize| (place + count - self.next % count) % count < turn;
        let due = stamps.iter().enumerate();
        let due = due
            .filter(|(place, (id, stamp))| is_next(*place) || self.stamps.get(id) != Some(stamp));
        let due: Vec<Uuid> = due.map(|(_, (id, _))| *id).collect();
        drop(tx);
        // A monitor that changes meanwhile gets another stamp, so the next reading has it again.
        let page = |ids| items(store, organisation, ids, &regions, now);
        let pages: Vec<_> = due.chunks(BOARD_MONITORS).map(page).collect();
        let items = stream::iter(pages).buffer_unordered(BOARD_READERS).try_concat().await?;
        let gone = self.stamps.keys().filter(|id| !stamps.contains_key(id)).copied().collect();
        *self =
            Self { at: now, regions: regions.clone(), stamps, next: (self.next + turn) % count };
        Ok(Reading { now, regions, suppressions, items, gone })
    }
}

/// Stretches `time` for a board of `count` monitors, so that its share of the database is bounded.
pub(super) fn for_size(time: Duration, count: usize) -> Duration {
    time.mul_f64(count.max(BOARD_FULL_SPEED) as f64 / BOARD_FULL_SPEED as f64)
}

/// How many of `count` monitors have their turn after `age`.
fn unchanged_to_read(count: usize, age: Duration) -> usize {
    let share = age.div_duration_f64(for_size(BOARD_CYCLE, count));
    ((count as f64 * share) as usize).max(BOARD_MONITORS).min(count)
}

async fn items(
    store: &Store,
    organisation: Uuid,
    ids: &[Uuid],
    regions: &[String],
    now: i64,
) -> Result<Vec<types::BoardItem>, StoreError> {
    let seen = states::overview(&mut store.read().await?, organisation, ids, now).await?;
    Ok(seen.into_iter().map(|seen| item(seen, regions)).collect())
}

fn item(seen: MonitorRegions, regions: &[String]) -> types::BoardItem {
    let mut seats: Vec<Option<types::BoardRegion>> = regions.iter().map(|_| None).collect();
    for region in seen.items {
        if let Ok(place) = regions.binary_search(&region.region) {
            seats[place] = Some(seat(region));
        }
    }
    let spec = std::sync::Arc::unwrap_or_clone(seen.spec);
    types::BoardItem {
        id: seen.monitor_id,
        name: spec.name,
        title: spec.title,
        kind: spec.kind.into(),
        target: spec.target,
        labels: spec.labels,
        enabled: spec.enabled,
        verdict: seen.verdict.into(),
        scope: seen.scope.map(Into::into),
        since: Timestamp(seen.since),
        held_until: None,
        seats,
    }
}

fn seat(region: RegionItem) -> types::BoardRegion {
    types::BoardRegion {
        state: region.state.into(),
        // Rounded to a tenth of a millisecond.
        duration: region.phases.map(|phases| (phases.total().as_secs_f64() * 1e4).round() / 10.0),
        reason: region.reason,
    }
}
