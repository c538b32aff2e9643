//! Replays stored results under a different policy, using `hyperverge_control_core::backtest`.
//!
//! The caller waits for the result, so every query is bounded.

use crate::limits::{BACKTEST_INCIDENTS, BACKTEST_MISSED, BACKTEST_RESULTS};
use hyperverge_control_core::backtest::{Outage, BacktestParams, Report, build_report};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::history::{self, LoadOptions, MonitorSpan};
use hyperverge_control_store::{StoreError, Tx};

/// An error from running a backtest.
#[derive(Debug, thiserror::Error)]
pub enum BacktestError {
    #[error("more than {BACKTEST_RESULTS} results lie in this time")]
    TooMany,
    #[error("the backtest ended before its answer")]
    Ended(#[from] tokio::task::JoinError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Runs the requested backtest for one of the organisation's monitors.
pub async fn backtest(
    mut tx: Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    question: BacktestParams,
) -> Result<Report, BacktestError> {
    let from = question.from.saturating_sub(run_up(&question));
    let span = MonitorSpan { organisation_id, monitor_id, from, until: question.until };
    let most = i64::try_from(BACKTEST_RESULTS).unwrap_or(i64::MAX);
    if history::count_results(&mut tx, span).await? > most {
        return Err(BacktestError::TooMany);
    }

    let depth = LoadOptions { max_results: BACKTEST_RESULTS, max_missed_ranges: BACKTEST_MISSED, include_messages: false };
    let (history, read) = history::load_span(&mut tx, span, depth).await?;
    let asked = MonitorSpan { from: question.from, ..span };
    let sent: Vec<Outage> = history::load_outages(&mut tx, asked, BACKTEST_INCIDENTS).await?;
    drop(tx);

    let answer = tokio::task::spawn_blocking(move || build_report(&question, &history, sent, read));
    Ok(answer.await?)
}

/// Returns how far before the requested range results can still affect the monitor's state.
fn run_up(question: &BacktestParams) -> TimeDelta {
    history::lookback_period(&question.proposed).max(history::lookback_period(&question.current))
}
