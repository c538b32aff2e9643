//! Caches each organisation's dashboard, recording when each item last changed.
//!
//! All consoles share one cache, because loading every monitor for each console would be too slow.
//! Timestamps come from the database, so a console does not miss changes when its next request goes
//! to another process.

use super::Shown;
use super::read::{Reading, for_size};
use crate::Problem;
use crate::limits::{BOARD_FRESH, BOARD_MONITORS, BOARD_OLDEST, BOARD_REMEMBERED_MS};
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::RegionState;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

#[derive(Debug, Default)]
pub(super) struct Board {
    /// When the last refresh happened, and how long it took.
    pub(super) read_at: Option<(Instant, Duration)>,
    /// The database time of the last refresh.
    now: Timestamp,
    /// The earliest database time from which changes are known, initially that of the first
    /// refresh.
    first: Timestamp,
    regions: Vec<String>,
    counts: types::BoardCounts,
    behind_seconds: Option<i64>,
    /// Each monitor's item, with the time at which its last change was detected.
    items: BTreeMap<MonitorId, (Timestamp, Arc<types::BoardItem>)>,
    gone: Vec<(Timestamp, MonitorId)>,
}

impl Board {
    /// Returns `true` if a refresh is due. The interval grows when refreshes are slow.
    pub(super) fn is_stale(&self) -> bool {
        self.read_at.is_none_or(|(at, took)| {
            at.elapsed() >= (took * 10).clamp(BOARD_FRESH, self.oldest() / 3)
        })
    }

    /// Returns `true` if requests can be served from the cache while a refresh is in progress.
    pub(super) fn answers_meanwhile(&self) -> bool {
        self.items.len() > BOARD_MONITORS
            && self.read_at.is_some_and(|(at, _)| at.elapsed() < self.oldest())
    }

    fn oldest(&self) -> Duration {
        for_size(BOARD_OLDEST, self.items.len())
    }

    pub(super) fn renew(&mut self, Reading { around, items, gone }: Reading) {
        let now = around.now;
        for mut item in items {
            item.held_until = around.held_until(&item);
            // On a large dashboard, always resend unhealthy monitors. Replicas refresh them at
            // different times, so a console may have missed the change.
            let mut regions = item.seats.iter().flatten();
            let repeats = self.items.len() > BOARD_MONITORS
                && item.enabled
                && regions.any(|region| region.state.known() != Some(RegionState::Up));
            if repeats
                || self
                    .items
                    .get(&MonitorId::from_uuid(item.id))
                    .is_none_or(|(_, known)| **known != item)
            {
                self.items.insert(MonitorId::from_uuid(item.id), (now, Arc::new(item)));
            }
        }

        let forgotten = now - BOARD_REMEMBERED_MS;
        self.gone.retain(|(at, _)| *at > forgotten);
        for id in gone {
            self.gone.extend(self.items.remove(&id).map(|_| (now, id)));
        }

        self.counts = types::BoardCounts::default();
        for (changed_at, item) in self.items.values_mut() {
            self.counts.add(item.enabled, item.verdict.known());
            let until = around.held_until(item);
            if item.held_until != until {
                (*changed_at, Arc::make_mut(item).held_until) = (now, until);
            }
        }

        // Change history cannot start before the first refresh, because earlier deletions are
        // unknown.
        self.first =
            if self.first == Timestamp::UNIX_EPOCH { now } else { self.first.max(forgotten) };
        (self.regions, self.behind_seconds, self.now) =
            (around.regions, around.behind_seconds, now);
    }

    pub(super) fn answer(&self, since: Option<Timestamp>) -> Result<types::Board<Shown>, Problem> {
        // Accept a `since` slightly newer than this cache, because it may have come from another
        // process.
        let known = self.first..self.now.saturating_add(BOARD_REMEMBERED_MS);
        if since.is_some_and(|since| !known.contains(&since)) {
            return Err(Problem::gone("`since` is too old; leave it out"));
        }

        let since = since.unwrap_or(Timestamp::MIN);
        let changed = self.items.values().filter(|(at, _)| *at > since);
        let gone = self.gone.iter().filter(|(at, _)| *at > since && since > Timestamp::MIN);
        Ok(types::Board {
            regions: self.regions.clone(),
            counts: self.counts.clone(),
            behind_seconds: self.behind_seconds,
            next: self.now.as_millis(),
            gone: gone.map(|(_, id)| id.as_uuid()).collect(),
            items: changed.map(|(_, item)| Shown(item.clone())).collect(),
        })
    }
}
