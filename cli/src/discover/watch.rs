//! Implements `--watch`, which polls the source until a signal stops the command.

use super::Options;
use super::plan::Plan;
use super::sync::Synchroniser;
use crate::client::ClientError;
use crate::{print, signals};
use anyhow::Result;
use hyperverge_protocol::duration::{Span, SpanError};
use reqwest::StatusCode;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::MissedTickBehavior;

const MIN_INTERVAL: Duration = Duration::from_secs(1);
const MAX_INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// How often an unchanged plan is reapplied, to revert manual edits and retry rejected monitors.
const RESYNC_INTERVAL: Duration = Duration::from_secs(300);

pub(super) fn parse_interval(text: &str) -> Result<Span, String> {
    let span: Span = text.parse().map_err(|error: SpanError| error.to_string())?;
    let is_allowed = (MIN_INTERVAL..=MAX_INTERVAL).contains(&span.0);
    is_allowed.then_some(span).ok_or_else(|| "must be between 1s and 24h".to_owned())
}

pub(super) async fn run(
    options: &Options,
    synchroniser: Synchroniser<'_>,
    build_plan: impl AsyncFn() -> Plan,
) -> Result<()> {
    // Handle signals explicitly, because PID 1 in a container ignores signals that have no handler.
    let shutdown = signals::shutdown()?;
    tokio::select! {
        result = sync_loop(options, synchroniser, build_plan) => result,
        () = shutdown => Ok(()),
    }
}

async fn sync_loop(
    options: &Options,
    mut synchroniser: Synchroniser<'_>,
    build_plan: impl AsyncFn() -> Plan,
) -> Result<()> {
    let mut ticks = tokio::time::interval(options.interval.0);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let start = ticks.tick().await;
    let mut now = Duration::ZERO;
    let mut next_resync = Duration::ZERO;
    let mut applied_plan = None;
    let mut printed_messages = None::<BTreeSet<String>>;

    loop {
        let plan = build_plan().await;
        if applied_plan.as_ref() != Some(&plan) || now >= next_resync {
            match synchroniser.run(&plan, now).await {
                Ok(report) => {
                    let messages = Some(report.messages());
                    if report.has_changes() || messages != printed_messages {
                        report.print_new(options.output, &printed_messages.unwrap_or_default());
                    }
                    let deadline = synchroniser.vanished_targets.next_deadline(now);
                    next_resync = deadline.unwrap_or(Duration::MAX).min(now + RESYNC_INTERVAL);
                    (applied_plan, printed_messages) = (Some(plan), messages);
                }
                Err(error) if is_temporary(&error) => {
                    let _exit_code = print::report_error(&error.into());
                    (applied_plan, printed_messages) = (None, None);
                }
                Err(error) => return Err(error.into()),
            }
        }
        now = ticks.tick().await - start;
    }
}

/// Returns `true` if the error is worth retrying. Other errors, such as a revoked token, stop the
/// command so that they get noticed.
fn is_temporary(error: &ClientError) -> bool {
    let retryable_statuses =
        [StatusCode::TOO_MANY_REQUESTS, StatusCode::CONFLICT, StatusCode::REQUEST_TIMEOUT];
    error.is_transient()
        || matches!(error, ClientError::Problem { status, .. } if retryable_statuses.contains(status))
}
