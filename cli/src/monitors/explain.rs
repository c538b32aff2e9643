//! The `hyperverge monitors explain` command.

use super::MonitorSelector;
use crate::explained::{
    print_checks, print_confirmations, print_group, print_notifications, print_region_states,
};
use crate::session::{Output, client, with_query};
use crate::{print, times};
use anyhow::Result;
use hyperverge_api_types::{ExplanationSource, MomentExplanation, MomentSuppression};

/// Arguments for `hyperverge monitors explain`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    monitors: MonitorSelector,
    /// The point in time to explain, such as 2026-01-31T03:00:00Z. Defaults to now.
    #[arg(long, value_name = "TIME", value_parser = times::expand_past)]
    at: Option<String>,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let client = client()?;
    let explain = async |id: &str| {
        let path = with_query(&format!("monitors/{id}/explain"), [("at", options.at.clone())]);
        options.output.print(&client.get(&path).await?, print_explanation)
    };
    options.monitors.run_each(&client, options.output, explain).await
}

fn print_explanation(explanation: &MomentExplanation) {
    print::line(&explanation.summary);
    print::line("");
    let at = times::display_with_seconds(explanation.at);
    print::line(&match explanation.source.known() {
        Some(ExplanationSource::Stored) => {
            format!(
                "Status on {at} (evaluated on {})",
                print::display_or_empty(&explanation.decided_at.map(times::display_with_seconds))
            )
        }
        Some(ExplanationSource::Rebuilt) => format!("Status on {at}, reconstructed from:"),
        Some(ExplanationSource::Forgotten) => format!("No check results are available for {at}"),
        None => format!("Status on {at}"),
    });

    for input in &explanation.rebuilt_from {
        print::line(&format!("  {input}"));
    }
    if let Some(vote_count) = &explanation.vote {
        print::line(&vote_count.arithmetic);
        print_region_states(vote_count, "  ");
    }
    if let Some(MomentSuppression { kind, name, until, .. }) = &explanation.hold {
        print::line(&format!(
            "Notifications were suppressed by the {kind} {name} until {}",
            times::display(*until)
        ));
    }

    print_confirmations(&explanation.bursts, &explanation.not_asked);
    print_checks(&explanation.checks);
    print_group(explanation.group.as_ref());
    print_notifications(&explanation.intents, &explanation.deliveries, explanation.group.as_ref());
    if let Some(correction) = &explanation.corrected {
        print::line(correction);
    }
    for caveat in &explanation.unknown {
        print::line(&format!("Note: {caveat}"));
    }
}
