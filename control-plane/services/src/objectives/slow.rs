//! Computes the periods in which a monitor exceeded an SLO's latency threshold.
//!
//! Completed days are cached, and only recalculated if late results arrive.

use crate::limits::LATENCY_SCAN_BATCH_DAYS;
use hyperverge_control_core::objective::slow::{SlowPolicy, SlowRule};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::Timeline;
use hyperverge_control_store::slow_days::{self, SlowDay, SlowDayKey};
use hyperverge_control_store::{Store, StoreError, Tx, durations, history, series};
use std::ops::Range;

const DAY: TimeDelta = TimeDelta::from_days(1);

/// Returns the timeline of slow periods for all days that overlap `range`.
pub(super) async fn load_timeline(
    store: &Store,
    key: SlowDayKey,
    range: &Range<Timestamp>,
) -> Result<Timeline, StoreError> {
    let mut tx = store.read().await?;
    let day_number = |at: Timestamp| (at - Timestamp::UNIX_EPOCH) / DAY;
    let now = tx.now().await?;
    let days = day_number(range.start)..=day_number(range.end - TimeDelta::MILLISECOND);
    let revisions = history::load_revisions(&mut tx, key.organisation, key.monitor, now).await?;
    let policies =
        revisions.iter().map(|revision| SlowPolicy::from_spec(&revision.spec, revision.created_at));
    let Some(rule) = SlowRule::new(key.limit, policies.collect()) else {
        return Ok(Timeline::default());
    };

    let mut cached_days = slow_days::load(&mut tx, key, &days).await?;
    let mut counts = slow_days::check_counts(&mut tx, key, &days).await?;
    // Include today even if it has no checks yet, because the state from yesterday's last checks
    // continues past midnight.
    if days.contains(&day_number(now)) {
        counts.entry(day_number(now)).or_default();
    }
    counts.retain(|day, checks| cached_days.get(day).is_none_or(|entry| entry.checks < *checks));

    let outdated_days = Vec::from_iter(counts);
    let mut recalculated_days = Vec::new();
    for consecutive_days in outdated_days.chunk_by(|previous, next| previous.0 + 1 == next.0) {
        for batch in consecutive_days.chunks(LATENCY_SCAN_BATCH_DAYS) {
            recalculated_days.extend(calculate_days(&mut tx, key, &rule, batch, now).await?);
        }
    }
    drop(tx);

    let completed_count =
        recalculated_days.partition_point(|entry| day_range(entry.day).end + rule.margin() <= now);
    if completed_count > 0 {
        let mut tx = store.begin().await?;
        for day in &recalculated_days[..completed_count] {
            slow_days::upsert(&mut tx, key, day).await?;
        }
        tx.commit().await?;
    }

    cached_days.extend(recalculated_days.into_iter().map(|entry| (entry.day, entry)));
    Ok(Timeline::merge_worst(cached_days.values().map(|entry| &entry.timeline)))
}

/// Calculates the slow periods of consecutive `days`, given as `(day, check count)` pairs.
async fn calculate_days(
    tx: &mut Tx,
    key: SlowDayKey,
    rule: &SlowRule,
    days: &[(i64, i64)],
    now: Timestamp,
) -> Result<Vec<SlowDay>, StoreError> {
    let first_day = day_range(days[0].0);
    let last_day = day_range(days[days.len() - 1].0);
    let query_range = first_day.start - rule.margin()..last_day.end + rule.margin();
    let mut regions = Vec::new();
    for series in series::list_for_monitor(tx, key.organisation, key.monitor, None).await? {
        regions.push(rule.region_timeline(
            &durations::load_timings(tx, series.id, &query_range).await?,
            now.min(query_range.end),
        ));
    }

    let combined_timeline = rule.monitor_timeline(
        regions,
        &(first_day.start..last_day.end.min(now + TimeDelta::MILLISECOND)),
    );
    let to_slow_day = |&(day, checks)| SlowDay {
        day,
        checks,
        timeline: combined_timeline.restrict_to(&[day_range(day)]),
    };
    Ok(days.iter().map(to_slow_day).collect())
}

fn day_range(day: i64) -> Range<Timestamp> {
    let start = Timestamp::UNIX_EPOCH + day * DAY;
    start..start + DAY
}
