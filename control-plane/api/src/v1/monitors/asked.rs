//! Collects each region's result for an on-demand check, either as a single response or as an
//! NDJSON stream.

use super::preview::PreviewReader;
use crate::limits::TRIAL_POLL;
use crate::{Api, Problem};
use axum::body::Body;
use futures_util::stream;
use http::HeaderMap;
use http::header::ACCEPT;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{OrganisationId, RegionId, TrialId};
use hyperverge_control_core::results::{NewResult, parse_result};
use hyperverge_control_core::trial::predict_verdict;
use hyperverge_control_store::results;
use hyperverge_control_store::trials::{self, TrialRegionResult};
use hyperverge_protocol::monitor::Quorum;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::wire::ResultRow;
use prost::Message;
use std::time::{Duration, Instant};

/// The content type for newline-delimited JSON.
pub(super) const LINES: &str = "application/x-ndjson";

pub(super) fn absent(region: String, why: impl Into<String>) -> types::MissingRegion {
    types::MissingRegion { region, why: why.into() }
}

/// Returns `true` if the `Accept` header includes newline-delimited JSON.
pub(super) fn takes_lines(headers: &HeaderMap) -> bool {
    let accepted = headers.get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
    accepted.into_iter().any(|accepted| accepted.contains(LINES))
}

/// An on-demand check that is waiting for results from agents.
pub(super) struct Asked {
    pub(super) api: Api,
    pub(super) organisation: OrganisationId,
    pub(super) id: TrialId,
    pub(super) quorum: Quorum,
    pub(super) trace_url: Option<String>,
    /// Regions with no agent able to run the check.
    pub(super) missing: Vec<types::MissingRegion>,
    pub(super) began: Instant,
    pub(super) wait: Duration,
    pub(super) preview: Option<PreviewReader>,
}

/// The number of results received so far, and whether the check has finished.
#[derive(Clone, Copy)]
struct Progress {
    answers: usize,
    is_over: bool,
}

impl Asked {
    /// Waits until every region has responded or the timeout expires.
    pub(super) async fn all(self) -> Result<types::Check, Problem> {
        Ok(self.after(usize::MAX).await?.0)
    }

    /// Streams the cumulative results as NDJSON, emitting a line whenever a region responds. The
    /// last line matches the output of [`Self::wait_for_all`].
    pub(super) fn lines(self) -> Body {
        let begin = Progress { answers: 0, is_over: false };
        Body::from_stream(stream::unfold((self, begin), |(asked, before)| async move {
            if before.is_over {
                return None;
            }
            let line = asked.after(before.answers).await.and_then(|(view, progress)| {
                let line = serde_json::to_string(&view).map_err(Problem::internal)?;
                Ok((line + "\n", progress))
            });
            match line {
                Ok((line, progress)) => Some((Ok(line), (asked, progress))),
                Err(_) => {
                    let end = Progress { is_over: true, ..before };
                    Some((Err(std::io::Error::other("the answers cannot be read")), (asked, end)))
                }
            }
        }))
    }

    /// Waits until more than `known_count` results have arrived, or until the check finishes.
    async fn after(&self, known: usize) -> Result<(types::Check, Progress), Problem> {
        loop {
            let mut tx = self.api.shared.store.read().await?;
            let found = trials::list_results(&mut tx, self.organisation, self.id).await?;
            drop(tx);

            let answers = found.iter().filter(|one| one.answer.is_some()).count();
            let is_over = answers == found.len() || self.began.elapsed() >= self.wait;
            if is_over || answers > known {
                let progress = Progress { answers, is_over };
                let mut check = view(
                    self.quorum,
                    self.trace_url.as_deref(),
                    self.missing.clone(),
                    found,
                    is_over,
                );
                if let Some(preview) = &self.preview {
                    preview.add_to(&mut check, is_over).await?;
                }
                return Ok((check, progress));
            }
            tokio::time::sleep(TRIAL_POLL).await;
        }
    }
}

/// Builds the API response from the results received so far. `missing` lists the regions that the
/// check was not sent to.
pub(super) fn view(
    quorum: Quorum,
    trace_url: Option<&str>,
    mut missing: Vec<types::MissingRegion>,
    answers: Vec<TrialRegionResult>,
    is_over: bool,
) -> types::Check {
    let regions = u32::try_from(answers.len() + missing.len()).unwrap_or(u32::MAX);
    let (mut outcomes, mut items) = (Vec::new(), Vec::new());
    for TrialRegionResult { region, agent_id, answer } in answers {
        match answer.as_deref().map(read) {
            Some(Some((outcome, row))) => {
                outcomes.push(outcome);
                items.push(super::results::result_view(
                    results::build_result((RegionId::nil(), region), agent_id, row),
                    trace_url,
                ));
            }
            Some(None) => missing.push(absent(region, "its agent's answer cannot be read")),
            None if is_over => {
                missing.push(absent(region, "its agent did not answer in time"));
            }
            None => {}
        }
    }

    missing.sort_by(|one, other| one.region.cmp(&other.region));
    let verdict = predict_verdict(quorum, regions, &outcomes).into();
    types::Check { verdict, items, missing, preview: None }
}

fn read(answer: &[u8]) -> Option<(Outcome, NewResult)> {
    parse_result(&ResultRow::decode(answer).ok()?).ok()
}
