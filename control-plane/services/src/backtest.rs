//! Replays stored results under a different policy, using `hyperverge_control_core::backtest`.
//!
//! The caller waits for the result, so every query is bounded.

use crate::limits::{MAX_BACKTEST_INCIDENTS, MAX_BACKTEST_MISSED_RANGES, MAX_BACKTEST_RESULTS};
use hyperverge_control_core::backtest::{BacktestParams, Outage, Report, build_report};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::history::{self, LoadOptions, MonitorSpan};
use hyperverge_control_store::{StoreError, Tx};

/// An error from running a backtest.
#[derive(Debug, thiserror::Error)]
pub enum BacktestError {
    #[error("more than {MAX_BACKTEST_RESULTS} results lie in this time")]
    TooManyResults,
    #[error("the backtest ended before its answer")]
    Interrupted(#[from] tokio::task::JoinError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Runs the requested backtest for one of the organisation's monitors.
pub async fn backtest(
    mut tx: Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    request: BacktestParams,
) -> Result<Report, BacktestError> {
    let from = request.from.saturating_sub(warm_up_period(&request));
    let span = MonitorSpan { organisation_id, monitor_id, from, until: request.until };
    let max_results = i64::try_from(MAX_BACKTEST_RESULTS).unwrap_or(i64::MAX);
    if history::count_results(&mut tx, span).await? > max_results {
        return Err(BacktestError::TooManyResults);
    }

    let load_options = LoadOptions {
        max_results: MAX_BACKTEST_RESULTS,
        max_missed_ranges: MAX_BACKTEST_MISSED_RANGES,
        include_messages: false,
    };
    let (history, read_stats) = history::load_span(&mut tx, span, load_options).await?;
    let requested_span = MonitorSpan { from: request.from, ..span };
    let actual_outages: Vec<Outage> =
        history::load_outages(&mut tx, requested_span, MAX_BACKTEST_INCIDENTS).await?;
    drop(tx);

    let task = tokio::task::spawn_blocking(move || {
        build_report(&request, &history, actual_outages, read_stats)
    });
    Ok(task.await?)
}

/// Returns how far before the requested range results can still affect the monitor's state.
fn warm_up_period(request: &BacktestParams) -> TimeDelta {
    history::lookback_period(&request.proposed).max(history::lookback_period(&request.current))
}
