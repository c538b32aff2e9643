//! Replays stored results under a different policy, using `hyperverge_control_core::backtest`.
//!
//! The caller waits for the result, so every query is bounded.

use crate::limits::{BACKTEST_INCIDENTS, BACKTEST_MISSED, BACKTEST_RESULTS};
use hyperverge_control_core::backtest::{Outage, BacktestParams, Report, build_report};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::history::{self, Depth, Span};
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
    let span = Span { organisation_id, monitor_id, from, until: question.until };
    let most = i64::try_from(BACKTEST_RESULTS).unwrap_or(i64::MAX);
    if history::count(&mut tx, span).await? > most {
        return Err(BacktestError::TooMany);
    }

    let depth = Depth { results: BACKTEST_RESULTS, ranges: BACKTEST_MISSED, messages: false };
    let (history, read) = history::read(&mut tx, span, depth).await?;
    let asked = Span { from: question.from, ..span };
    let sent: Vec<Outage> = history::outages(&mut tx, asked, BACKTEST_INCIDENTS).await?;
    drop(tx);

    let answer = tokio::task::spawn_blocking(move || build_report(&question, &history, sent, read));
    Ok(answer.await?)
}

/// Returns how far before the requested range results can still affect the monitor's state.
fn run_up(question: &BacktestParams) -> TimeDelta {
    history::run_up(&question.proposed).max(history::run_up(&question.current))
}
