//! Caches each organisation's dashboard, recording when each item last changed.
//!
//! All consoles share one cache, because loading every monitor for each console would be too slow.
//! Timestamps come from the database, so a console does not miss changes when its next request goes
//! to another process.

use super::CachedItem;
use super::read::{BoardUpdate, scale_by_monitor_count};
use crate::Problem;
use crate::limits::{
    DASHBOARD_CHANGE_RETENTION, DASHBOARD_PAGE_SIZE, DASHBOARD_REFRESH_INTERVAL, MAX_DASHBOARD_AGE,
};
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::RegionState;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

#[derive(Debug, Default)]
pub(super) struct CachedDashboard {
    /// When the last refresh happened, and how long it took.
    pub(super) last_refresh: Option<(Instant, Duration)>,
    /// The database time of the last refresh.
    refreshed_at: Timestamp,
    /// The earliest database time for which changes can be listed. Initially, this is the time of
    /// the first refresh.
    history_start: Timestamp,
    regions: Vec<String>,
    counts: types::BoardCounts,
    lag_seconds: Option<i64>,
    /// Each monitor's item, with the time at which its last change was detected.
    items: BTreeMap<MonitorId, (Timestamp, Arc<types::BoardItem>)>,
    deleted_monitors: Vec<(Timestamp, MonitorId)>,
}

impl CachedDashboard {
    /// Returns `true` if a refresh is due. The interval grows when refreshes are slow.
    pub(super) fn is_stale(&self) -> bool {
        self.last_refresh.is_none_or(|(refreshed_at, duration)| {
            refreshed_at.elapsed()
                >= (duration * 10).clamp(DASHBOARD_REFRESH_INTERVAL, self.max_age() / 3)
        })
    }

    /// Returns `true` if requests can be served from the cache while a refresh is in progress.
    pub(super) fn can_serve_stale(&self) -> bool {
        self.items.len() > DASHBOARD_PAGE_SIZE
            && self
                .last_refresh
                .is_some_and(|(refreshed_at, _)| refreshed_at.elapsed() < self.max_age())
    }

    fn max_age(&self) -> Duration {
        scale_by_monitor_count(MAX_DASHBOARD_AGE, self.items.len())
    }

    pub(super) fn apply_refresh(
        &mut self,
        BoardUpdate { context: ctx, items, removed_ids: deleted_ids }: BoardUpdate,
    ) {
        let now = ctx.now;
        for mut item in items {
            item.held_until = ctx.suppressed_until(&item);
            // On a large dashboard, always resend unhealthy monitors. Replicas refresh them at
            // different times, so a console may have missed the change.
            let mut regions = item.seats.iter().flatten();
            let should_resend = self.items.len() > DASHBOARD_PAGE_SIZE
                && item.enabled
                && regions.any(|region| {
                    region.failing_unconfirmed || region.state.known() != Some(RegionState::Up)
                });
            if should_resend
                || self
                    .items
                    .get(&MonitorId::from_uuid(item.id))
                    .is_none_or(|(_, cached_item)| **cached_item != item)
            {
                self.items.insert(MonitorId::from_uuid(item.id), (now, Arc::new(item)));
            }
        }

        let retention_cutoff = now - DASHBOARD_CHANGE_RETENTION;
        self.deleted_monitors.retain(|(deleted_at, _)| *deleted_at > retention_cutoff);
        for id in deleted_ids {
            self.deleted_monitors.extend(self.items.remove(&id).map(|_| (now, id)));
        }

        self.counts = types::BoardCounts::default();
        for (changed_at, item) in self.items.values_mut() {
            self.counts.add(item.enabled, item.verdict.known());
            self.counts.failing_unconfirmed += u32::from(item.failing_unconfirmed);
            let suppressed_until = ctx.suppressed_until(item);
            if item.held_until != suppressed_until {
                (*changed_at, Arc::make_mut(item).held_until) = (now, suppressed_until);
            }
        }

        // Change history cannot start before the first refresh, because earlier deletions are
        // unknown.
        self.history_start = if self.history_start == Timestamp::UNIX_EPOCH {
            now
        } else {
            self.history_start.clamp(retention_cutoff, now)
        };
        (self.regions, self.lag_seconds, self.refreshed_at) = (ctx.regions, ctx.lag_seconds, now);
    }

    pub(super) fn changes_since(
        &self,
        since: Option<Timestamp>,
    ) -> Result<types::Board<CachedItem>, Problem> {
        // Accept a `since` slightly newer than this cache, because it may have come from another
        // process.
        let valid_range =
            self.history_start..self.refreshed_at.saturating_add(DASHBOARD_CHANGE_RETENTION);
        if since.is_some_and(|since| !valid_range.contains(&since)) {
            return Err(Problem::gone("`since` is too old; omit it to get all monitors"));
        }

        let since = since.unwrap_or(Timestamp::MIN);
        let changed_items = self.items.values().filter(|(changed_at, _)| *changed_at > since);
        let deleted_monitors = self
            .deleted_monitors
            .iter()
            .filter(|(deleted_at, _)| *deleted_at > since && since > Timestamp::MIN);
        Ok(types::Board {
            regions: self.regions.clone(),
            counts: self.counts.clone(),
            behind_seconds: self.lag_seconds,
            next: self.refreshed_at.as_millis(),
            gone: deleted_monitors.map(|(_, id)| id.as_uuid()).collect(),
            items: changed_items.map(|(_, item)| CachedItem(item.clone())).collect(),
        })
    }
}
