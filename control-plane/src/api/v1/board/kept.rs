//! Caches the board of each organisation, with the time of each change.
//!
//! Reading all monitors for each console would need too much time, so all consoles share one cache.
//! Its times come from the database. So a console misses nothing if another process answers next.

use super::Shown;
use crate::api::Problem;
use crate::limits::{BOARD_FRESH, BOARD_REMEMBERED_MS};
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::Verdict;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;
use uuid::Uuid;

/// The boards of this process, by organisation.
#[derive(Debug, Default)]
pub(crate) struct Boards(Mutex<BTreeMap<Uuid, Arc<Mutex<Board>>>>);

impl Boards {
    pub(super) async fn of(&self, organisation: Uuid) -> Arc<Mutex<Board>> {
        self.0.lock().await.entry(organisation).or_default().clone()
    }
}

#[derive(Debug, Default)]
pub(super) struct Board {
    /// When the board was last read, and how long that took.
    pub(super) read_at: Option<(Instant, Duration)>,
    /// The database's times of the last and of the first reading.
    now: i64,
    first: i64,
    regions: Vec<String>,
    counts: types::BoardCounts,
    /// Each monitor, with the time at which its last change was noticed.
    items: BTreeMap<Uuid, (i64, Arc<types::BoardItem>)>,
    gone: Vec<(i64, Uuid)>,
}

impl Board {
    /// Whether to read the board again. A large board is read less often, so that it uses at most a
    /// tenth of a core.
    pub(super) fn is_stale(&self) -> bool {
        self.read_at.is_none_or(|(at, took)| at.elapsed() >= BOARD_FRESH.max(took * 10))
    }

    pub(super) fn renew(&mut self, regions: Vec<String>, items: Vec<types::BoardItem>, now: i64) {
        let mut before = std::mem::take(&mut self.items);
        self.counts = types::BoardCounts::default();
        for item in items {
            count(&mut self.counts, &item);
            let same = before.remove(&item.id).filter(|(_, known)| **known == item);
            let (id, next) = (item.id, same.unwrap_or_else(|| (now, Arc::new(item))));
            self.items.insert(id, next);
        }
        let forgotten = now - BOARD_REMEMBERED_MS;
        self.gone.retain(|(at, _)| *at > forgotten);
        self.gone.extend(before.into_keys().map(|id| (now, id)));
        // Monitors that were deleted before the first reading are not known.
        self.first = if self.first == 0 { now } else { self.first.max(forgotten) };
        (self.regions, self.now) = (regions, now);
    }

    pub(super) fn answer(&self, since: Option<i64>) -> Result<types::Board<Shown>, Problem> {
        // `since` may come from another process, and be slightly newer than this cache.
        let known = self.first..self.now.saturating_add(BOARD_REMEMBERED_MS);
        if since.is_some_and(|since| !known.contains(&since)) {
            return Err(Problem::gone("`since` is too old; leave it out"));
        }
        let since = since.unwrap_or(i64::MIN);
        let changed = self.items.values().filter(|(at, _)| *at > since);
        let gone = self.gone.iter().filter(|(at, _)| *at > since && since > i64::MIN);
        Ok(types::Board {
            regions: self.regions.clone(),
            counts: self.counts.clone(),
            next: self.now,
            gone: gone.map(|(_, id)| *id).collect(),
            items: changed.map(|(_, item)| Shown(item.clone())).collect(),
        })
    }
}

fn count(counts: &mut types::BoardCounts, item: &types::BoardItem) {
    let count = match (item.enabled, item.verdict.known()) {
        (false, _) => &mut counts.disabled,
        (_, Some(Verdict::Down)) => &mut counts.down,
        (_, Some(Verdict::Degraded)) => &mut counts.degraded,
        (_, Some(Verdict::Up)) => &mut counts.up,
        _ => &mut counts.unknown,
    };
    *count += 1;
}
