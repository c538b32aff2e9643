//! Verifies stored data against HyperVerge's durability guarantees.

use crate::Bed;
use crate::agent_log::acknowledged;
use crate::database::{Database, Series};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Verifies that every result an agent logged as acknowledged is stored exactly once, and returns
/// the number of slots checked.
///
/// `stored` is awaited after the logs are read, because the agents keep running.
pub async fn every_acknowledged_result_is_stored_once(
    bed: &Bed,
    stored: impl Future<Output = Result<BTreeMap<Series, BTreeMap<i64, i64>>>>,
) -> Result<usize> {
    let mut claims = Vec::new();
    for agent in &bed.agents {
        let mut claimed = BTreeSet::new();
        for batch in acknowledged(&agent.log_path())? {
            ensure!(batch.refused == 0, "{} had rows refused: {batch:?}", agent.region());
            claimed.extend(batch.slots);
        }
        ensure!(!claimed.is_empty(), "{} was acknowledged nothing", agent.region());
        claims.push((agent, claimed));
    }

    let stored = stored.await?;
    let mut checked = 0;
    for (agent, claimed) in claims {
        checked += claimed.len();
        for slot in claimed {
            let series = Series {
                monitor: slot.monitor,
                region: agent.region().to_owned(),
                revision: slot.revision,
            };
            let copies = stored.get(&series).and_then(|slots| slots.get(&slot.slot));
            ensure!(
                copies == Some(&1),
                "acknowledged but stored {copies:?} times: {slot:?} of {series:?}"
            );
        }
    }
    Ok(checked)
}

/// Verifies that each lane's batch numbers have no gaps, and that its counter follows the highest
/// stored batch, so no later number was acknowledged.
pub async fn counters_agree_with_batches(database: &Database) -> Result<()> {
    let lanes = database.lanes().await?;
    ensure!(!lanes.is_empty(), "no agent ever sent a batch");
    for lane in lanes {
        let (Some(lowest), Some(highest)) = (lane.lowest, lane.highest) else { continue };
        ensure!(lane.next_number == highest + 1, "the counter is off: {lane:?}");
        ensure!(lane.batches == highest - lowest + 1, "a number was left out: {lane:?}");
    }
    Ok(())
}

/// Waits until there are `series_count` series, and every slot between the first and last of each
/// has a result or is reported as missed.
pub async fn until_no_gaps(database: &Database, series: usize, within: Duration) -> Result<()> {
    poll_until("no slot is unaccounted for", within, async || {
        let mut known: BTreeMap<Series, BTreeSet<i64>> = BTreeMap::new();
        let stored = database.slots().await?;
        for (name, slots) in &stored {
            known.entry(name.clone()).or_default().extend(slots.keys());
        }
        for (name, first, last, _) in database.missed().await? {
            known.entry(name).or_default().extend(first..=last);
        }
        if known.len() != series {
            return Ok(PollStatus::Pending(format!("{} series", known.len())));
        }

        for (name, slots) in &known {
            let (first, last) = (slots.first(), slots.last());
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
