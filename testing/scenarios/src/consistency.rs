//! Verifies stored data against HyperVerge's durability guarantees.

use crate::Testbed;
use crate::agent_log::read_acks;
use crate::database::{Database, Series};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Verifies that every result an agent logged as acknowledged is stored exactly once, and returns
/// the number of results checked.
///
/// `stored_counts` is awaited after the logs are read, because the agents keep running.
pub async fn verify_acknowledged_results(
    testbed: &Testbed,
    stored_counts: impl Future<Output = Result<BTreeMap<Series, BTreeMap<i64, i64>>>>,
) -> Result<usize> {
    let mut acked_by_agent = Vec::new();
    for agent in &testbed.agents {
        let mut acked_slots = BTreeSet::new();
        for batch in read_acks(&agent.log_path())? {
            ensure!(batch.rejected == 0, "{} had rows refused: {batch:?}", agent.region());
            acked_slots.extend(batch.slots);
        }
        ensure!(!acked_slots.is_empty(), "{} was acknowledged nothing", agent.region());
        acked_by_agent.push((agent, acked_slots));
    }

    let stored_counts = stored_counts.await?;
    let mut checked_count = 0;
    for (agent, acked_slots) in acked_by_agent {
        checked_count += acked_slots.len();
        for slot in acked_slots {
            let series = Series {
                monitor: slot.monitor,
                region: agent.region().to_owned(),
                revision: slot.revision,
            };
            let copies = stored_counts.get(&series).and_then(|slots| slots.get(&slot.slot));
            ensure!(
                copies == Some(&1),
                "acknowledged but stored {copies:?} times: {slot:?} of {series:?}"
            );
        }
    }
    Ok(checked_count)
}

/// Verifies that the batch numbers stored for each agent queue have no gaps. The next expected
/// number must directly follow the highest, which shows that no later batch was acknowledged.
pub async fn verify_batch_numbers(database: &Database) -> Result<()> {
    let lanes = database.lanes().await?;
    ensure!(!lanes.is_empty(), "no agent ever sent a batch");
    for lane in lanes {
        let (Some(lowest), Some(highest)) = (lane.min_number, lane.max_number) else { continue };
        ensure!(lane.next_number == highest + 1, "the counter is off: {lane:?}");
        ensure!(lane.batch_count == highest - lowest + 1, "a number was left out: {lane:?}");
    }
    Ok(())
}

/// Waits until there are `series_count` result series with no gaps: every scheduled check between
/// the first and last must have a result or be reported as missed.
pub async fn wait_for_no_gaps(
    database: &Database,
    series_count: usize,
    timeout: Duration,
) -> Result<()> {
    poll_until("no slot is unaccounted for", timeout, async || {
        let mut reported_slots: BTreeMap<Series, BTreeSet<i64>> = BTreeMap::new();
        let stored_counts = database.slot_counts().await?;
        for (name, slots) in &stored_counts {
            reported_slots.entry(name.clone()).or_default().extend(slots.keys());
        }
        for (name, first, last, _) in database.missed_slots().await? {
            reported_slots.entry(name).or_default().extend(first..=last);
        }
        if reported_slots.len() != series_count {
            return Ok(PollStatus::Pending(format!("{} series", reported_slots.len())));
        }

        for (name, slots) in &reported_slots {
            let first = slots.first();
            let last = slots.last();
            let (first, last) = first.zip(last).context("a series without slots")?;
            let gaps: Vec<_> = (*first..=*last).filter(|slot| !slots.contains(slot)).collect();
            if !gaps.is_empty() {
                return Ok(PollStatus::Pending(format!("{name:?} lacks {gaps:?}")));
            }
        }
        Ok(PollStatus::Ready(()))
    })
    .await
}
