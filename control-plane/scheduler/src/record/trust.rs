//! Loads the results that show whether an outage found in late results was its agent's own fault.

use super::apply::ClaimedStep;
use crate::correlator::load_networks;
use hyperverge_control_core::history::{DistrustPeriod, History};
use hyperverge_control_core::record::{SampledMonitor, TrustReview, Window};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::record::{self, ClaimedRecalculation};
use hyperverge_control_store::{StoreError, Tx, history};

/// Replaces each step whose outages can't be believed, or can't be verified yet.
pub(super) async fn review_outages(
    shared: &Shared,
    steps: &mut [ClaimedStep],
    now: Timestamp,
) -> Result<(), StoreError> {
    let mut finished_reviews: Vec<(TrustReview, Option<Vec<DistrustPeriod>>)> = Vec::new();
    for (claim, step) in steps {
        let reviews = step.segment().map(|segment| segment.trust_reviews.clone());
        for review in reviews.into_iter().flatten() {
            let faults =
                match finished_reviews.iter().find(|(finished, _)| finished.covers(&review)) {
                    Some((_, faults)) => faults.clone(),
                    None => {
                        let sample =
                            load_sample(&mut shared.store.read().await?, claim, &review, now)
                                .await?;
                        let faults = sample.map(|sample| review.find_faults(sample, now));
                        finished_reviews.push((review, faults.clone()));
                        faults
                    }
                };
            step.apply_review(faults);
        }
    }
    Ok(())
}

/// Returns `None` while the agents are still uploading the results to compare.
async fn load_sample(
    tx: &mut Tx,
    claim: &ClaimedRecalculation,
    review: &TrustReview,
    now: Timestamp,
) -> Result<Option<Vec<SampledMonitor>>, StoreError> {
    let organisation_id = claim.organisation_id;
    let range = review.read_range(now);
    let ids = record::sample_agent_monitors(tx, organisation_id, review).await?;
    let spans: Vec<_> = ids
        .iter()
        .map(|&monitor_id| history::MonitorSpan { monitor_id, ..claim.span(range.start..now) })
        .collect();
    let watermarks = record::load_watermarks(tx, organisation_id, &spans, Timestamp::MAX).await?;
    if !watermarks.into_iter().all(|watermark| claim.mark.is_ready(watermark, now)) {
        return Ok(None);
    }

    let mut windows =
        vec![Window { range: range.clone(), read_range: range, complete_through: now }; ids.len()];
    let mut windows: Vec<_> = ids.iter().copied().zip(&mut windows).collect();
    let arrivals = record::load_arrivals(tx, organisation_id, &mut windows).await?;
    let contexts = record::load_context(tx, organisation_id, &windows).await?;
    let mut revisions =
        history::load_revisions_by_monitor(tx, organisation_id, ids.clone(), now).await?;
    let mut networks = load_networks(tx, organisation_id, ids.clone(), now).await?;

    let sample =
        ids.iter().zip(arrivals).zip(contexts).map(|((id, arrivals), context)| SampledMonitor {
            history: History {
                revisions: revisions.remove(id).unwrap_or_default(),
                arrivals,
                ..context
            },
            network: networks.remove(id),
        });
    Ok(Some(sample.collect()))
}
