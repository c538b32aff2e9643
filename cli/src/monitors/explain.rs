//! The `hyperverge monitors explain` command.

use crate::explained::{checks, confirmation, group, notices, vote};
use crate::print;
use crate::session::{Output, client, in_query, monitor_id};
use anyhow::Result;
use hyperverge_api_types::{ExplanationSource, MomentExplanation, MomentSuppression};

/// Arguments for `hyperverge monitors explain`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Name or ID of the monitor.
    monitor: String,
    /// The point in time to explain, such as 2026-01-31T03:00:00Z. Defaults to now.
    #[arg(long, value_name = "TIME")]
    at: Option<String>,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    let id = monitor_id(&client, &options.monitor).await?;
    let at = options.at.as_deref().map(|at| format!("?at={}", in_query(at)));
    let path = format!("monitors/{id}/explain{}", at.unwrap_or_default());
    options.output.print(&client.get(&path).await?, show)
}

fn show(answer: &MomentExplanation) {
    print::line(&answer.summary);
    print::line("");
    let at = answer.at;
    print::line(&match answer.source.known() {
        Some(ExplanationSource::Stored) => {
            format!("State at {at}, from the decision at {}", print::optional(&answer.decided_at))
        }
        Some(ExplanationSource::Rebuilt) => format!("State at {at}, rebuilt from"),
        Some(ExplanationSource::Forgotten) => format!("The results of {at} are deleted"),
        None => format!("State at {at}"),
    });

    for sentence in &answer.rebuilt_from {
        print::line(&format!("  {sentence}"));
    }
    if let Some(count) = &answer.vote {
        print::line(&count.arithmetic);
        vote(count, "  ");
    }
    if let Some(MomentSuppression { kind, name, until, .. }) = &answer.hold {
        print::line(&format!("Notifications were suppressed by the {kind} {name} until {until}"));
    }

    confirmation(&answer.bursts, &answer.not_asked);
    checks(&answer.checks);
    group(answer.group.as_ref());
    notices(&answer.intents, &answer.deliveries, answer.group.as_ref());
    if let Some(sentence) = &answer.corrected {
        print::line(sentence);
    }
    for sentence in &answer.unknown {
        print::line(&format!("Not known: {sentence}"));
    }
}
