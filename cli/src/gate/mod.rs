//! The `hyperverge test` command, a deployment gate that runs a set of monitors immediately without
//! storing the results.

mod candidates;
mod junit;
mod progress;
mod report;
mod round;
mod selection;

use crate::check::exit_code;
use crate::client::Client;
use crate::code::read::Resource;
use crate::session::{Output, client, not_found};
use anyhow::{Result, bail};
use hyperverge_api_types::TestedMonitor;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_protocol::duration::Span;
use progress::Progress;
use report::{Report, State};
use selection::Selection;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// Minimum value of `--for` and `--every`.
const SHORTEST: Span = Span::from_secs(1);
/// Maximum value of `--for` and `--every`.
const LONGEST: Span = Span::from_secs(24 * 3_600);

/// Arguments for `hyperverge test`.
#[derive(Debug, clap::Args)]
pub struct Options {
    #[command(flatten)]
    selection: selection::Options,
    /// Run the checks against this URL, replacing the scheme, host and port of every URL target.
    #[arg(long, value_name = "URL")]
    base_url: Option<String>,
    /// Repeat the checks for this long, such as 5m. The test stops at the first failure.
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    duration: Option<Duration>,
    /// Delay between rounds when using --for.
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10s", requires = "duration")]
    every: Duration,
    /// Write the results to this file, as JUnit XML.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    output: Output,
}

fn duration(text: &str) -> Result<Duration, String> {
    match text.parse::<Span>() {
        Ok(span) if (SHORTEST..=LONGEST).contains(&span) => Ok(span.0),
        Ok(_) => Err(format!("must be {SHORTEST} to {LONGEST}")),
        Err(error) => Err(error.to_string()),
    }
}

pub(crate) async fn run(options: Options) -> Result<ExitCode> {
    let mut report = Report::default();
    // Write a failing report first, so that a killed run can't leave behind an earlier passing
    // report.
    if let Some(file) = &options.junit {
        junit::write(file, &report, Some("the test has not ended"))?;
    }

    let ended = test(&options, &mut report).await;
    if let Some(file) = &options.junit {
        let error = ended.as_ref().err().map(|error| format!("{error:#}"));
        junit::write(file, &report, error.as_deref())?;
    }

    ended?;
    options.output.printed(&json!(report));
    Ok(exit_code(report.passed))
}

/// Runs the monitors in `resources` once, and returns the reason for each failure, keyed by monitor
/// name.
pub(crate) async fn failures(
    client: &Client,
    resources: Vec<Resource>,
) -> Result<BTreeMap<String, String>> {
    let (monitors, secrets) = candidates::among(resources)?;
    let mut items = Vec::new();
    for request in &Selection::written(monitors, &secrets).requests {
        round::send(client, request, |item| items.push(item)).await?;
    }

    let why = |item: &TestedMonitor| {
        report::reasons(item).into_iter().next().unwrap_or_else(|| report::word(item))
    };
    let is_unknown = |item: &&TestedMonitor| {
        item.check.as_ref().is_some_and(|it| it.verdict.is(Verdict::Unknown))
    };
    if let Some(first) = items.first()
        && items.iter().all(|item| is_unknown(&item))
    {
        bail!("no agent could check the monitors: {}", why(first));
    }

    items.retain(|item| State::of(item) == State::Failed);
    Ok(items.iter().map(|item| (item.name.clone(), why(item))).collect())
}

async fn test(options: &Options, report: &mut Report) -> Result<()> {
    let client = client()?;
    let selection = Selection::of(&client, &options.selection, options.base_url.as_deref()).await?;
    let progress = Progress { output: options.output };
    let round = async || next_round(&client, &selection, progress, report).await;
    repeat(options.duration, options.every, round).await
}

/// Runs each selected monitor once, and returns `true` if none failed.
async fn next_round(
    client: &Client,
    selection: &Selection,
    progress: Progress,
    report: &mut Report,
) -> Result<bool> {
    *report = Report { rounds: report.rounds + 1, ..Report::default() };
    for request in &selection.requests {
        round::send(client, request, |mut item| {
            selection.locate(&mut item);
            progress.monitor(report, selection.count, &item);
            report.items.push(item);
        })
        .await?;
    }

    let counts = report.counts();
    if counts.skipped == report.items.len() {
        return Err(not_found("no monitor to check: each one was skipped").into());
    }
    report.passed = counts.failed == 0;
    progress.round(report);
    Ok(report.passed)
}

/// Runs rounds until one fails or `duration` elapses. A final round starts when `duration` elapses.
async fn repeat(
    duration: Option<Duration>,
    pause: Duration,
    mut round: impl AsyncFnMut() -> Result<bool>,
) -> Result<()> {
    let mut end = std::pin::pin!(tokio::time::sleep(duration.unwrap_or_default()));
    let mut is_last = duration.is_none();
    while round().await? && !is_last {
        is_last = tokio::time::timeout(pause, &mut end).await.is_ok();
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn rounds_cover_the_duration_and_stop_at_a_failure() {
        for (seconds, failing, expected) in [(None, 0, 1), (Some(25), 0, 4), (Some(25), 2, 2)] {
            let mut rounds = 0;
            let round = async || {
                rounds += 1;
                Ok(rounds != failing)
            };
            repeat(seconds.map(Duration::from_secs), Duration::from_secs(10), round).await.unwrap();
            assert_eq!(rounds, expected);
        }
    }
}
