//! Computes the periods in which a monitor exceeded an SLO's latency threshold.
//!
//! Completed days are cached, and only recalculated if late results arrive.

use crate::limits::SLOW_DAYS_READ;
use hyperverge_control_core::objective::slow::{SlowPolicy, SlowRule};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::Timeline;
use hyperverge_control_store::slow_days::{self, SlowDay, SlowDayKey};
use hyperverge_control_store::{Store, StoreError, Tx, durations, history, series};
use std::ops::Range;

const DAY_MS: TimeDelta = TimeDelta::from_days(1);

/// Returns the timeline of slow periods for all days that overlap `range`.
pub(super) async fn timeline(
    store: &Store,
    key: SlowDayKey,
    range: &Range<Timestamp>,
) -> Result<Timeline, StoreError> {
    let mut tx = store.read().await?;
    let day_of = |at: Timestamp| (at - Timestamp::UNIX_EPOCH) / DAY_MS;
    let (now, days) =
        (tx.now().await?, day_of(range.start)..=day_of(range.end - TimeDelta::MILLISECOND));
    let revisions = history::load_revisions(&mut tx, key.organisation, key.monitor, now).await?;
    let policies = revisions.iter().map(|it| SlowPolicy::from_spec(&it.spec, it.created_at));
    let Some(rule) = SlowRule::new(key.limit, policies.collect()) else {
        return Ok(Timeline::default());
    };

    let mut known = slow_days::load(&mut tx, key, &days).await?;
    let mut counts = slow_days::check_counts(&mut tx, key, &days).await?;
    // Include today even if it has no checks yet, because yesterday's last checks carry over.
    if days.contains(&day_of(now)) {
        counts.entry(day_of(now)).or_default();
    }
    counts.retain(|day, checks| known.get(day).is_none_or(|it| it.checks < *checks));

    let (outdated, mut new) = (Vec::from_iter(counts), Vec::new());
    for run in outdated.chunk_by(|one, next| one.0 + 1 == next.0) {
        for some in run.chunks(SLOW_DAYS_READ) {
            new.extend(calculate(&mut tx, key, &rule, some, now).await?);
        }
    }
    drop(tx);

    let over = new.partition_point(|it| time_of(it.day).end + rule.margin() <= now);
    if over > 0 {
        let mut tx = store.begin().await?;
        for day in &new[..over] {
            slow_days::upsert(&mut tx, key, day).await?;
        }
        tx.commit().await?;
    }

    known.extend(new.into_iter().map(|it| (it.day, it)));
    Ok(Timeline::merge_worst(known.values().map(|it| &it.timeline)))
}

/// Calculates the slow periods of consecutive `days`, given as `(day, check count)` pairs.
async fn calculate(
    tx: &mut Tx,
    key: SlowDayKey,
    rule: &SlowRule,
    days: &[(i64, i64)],
    now: Timestamp,
) -> Result<Vec<SlowDay>, StoreError> {
    let (first, last) = (time_of(days[0].0), time_of(days[days.len() - 1].0));
    let read = first.start - rule.margin()..last.end + rule.margin();
    let mut regions = Vec::new();
    for series in series::list_for_monitor(tx, key.organisation, key.monitor, None).await? {
        regions
            .push(rule.region_timeline(&durations::load_timings(tx, series.id, &read).await?, now.min(read.end)));
    }

    let whole = rule.monitor_timeline(regions, &(first.start..last.end.min(now + TimeDelta::MILLISECOND)));
    let to_slow_day =
        |&(day, checks)| SlowDay { day, checks, timeline: whole.restrict_to(&[time_of(day)]) };
    Ok(days.iter().map(to_slow_day).collect())
}

fn time_of(day: i64) -> Range<Timestamp> {
    let start = Timestamp::UNIX_EPOCH + day * DAY_MS;
    start..start + DAY_MS
}
