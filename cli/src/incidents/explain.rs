//! The `hyperverge incidents explain` command.

use super::One;
use crate::explained::{checks, confirmation, group, notices, vote};
use crate::print;
use anyhow::Result;
use hyperverge_api_types::{ExplainedDecision, IncidentExplanation};

pub(super) async fn run(one: One) -> Result<()> {
    let (client, incident) = one.incident.find().await?;
    let path = format!("{incident}/explain");
    one.output.print(&client.get(&path).await?, show)
}

fn show(answer: &IncidentExplanation) {
    print::line(&answer.summary);
    print::line("");
    print::line("Decisions");
    answer.decisions.iter().for_each(decided);
    confirmation(&answer.bursts, &answer.not_asked);
    checks(&answer.checks);
    group(answer.group.as_ref());
    notices(&answer.intents, &answer.deliveries, answer.group.as_ref());
    for sentence in &answer.left_out {
        print::line(&format!("Not shown: {sentence}"));
    }
}

fn decided(decision: &ExplainedDecision) {
    let ExplainedDecision { number, at, kind, summary, reasons, replay, .. } = decision;
    print::line(&format!("  {number}  {at}  {kind}  {summary}"));
    for reason in reasons {
        print::line(&format!("       because {reason}"));
    }
    if let Some(count) = &decision.vote {
        vote(count, "       ");
    }
    print::line(&format!("       decided again: {}", replay.result));
    for sentence in &replay.with {
        print::line(&format!("         {sentence}"));
    }
}
