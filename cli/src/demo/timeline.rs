//! Prints the control plane's decisions about `checkout`, including those that send no
//! notification.

use super::scene::Scene;
use super::screen::note;
use crate::client::ClientError;
use hyperverge_api_types::{ExplainedDecision, IncidentExplanation};
use hyperverge_control_core::incident::IncidentState;
use std::convert::Infallible;
use std::time::Duration;

const POLL_EVERY: Duration = Duration::from_secs(1);

/// Tracks how much of the latest incident has been printed.
#[derive(Default)]
struct Position {
    incident: String,
    decision: i64,
    is_resolved: bool,
}

/// Polls for new decisions and prints them.
pub(super) async fn follow(scene: &Scene) -> Infallible {
    let mut position = Position::default();
    loop {
        // Ignore errors, because the next poll catches up and the `s` command shows any persistent
        // error.
        print_news(scene, &mut position).await.ok();
        tokio::time::sleep(POLL_EVERY).await;
    }
}

async fn print_news(scene: &Scene, position: &mut Position) -> Result<(), ClientError> {
    let Some(newest) = scene.incidents().await?.into_iter().next() else { return Ok(()) };
    let incident = newest.id.to_string();
    if position.incident != incident {
        *position = Position { incident, ..Position::default() };
    } else if position.is_resolved {
        return Ok(());
    }

    let path = format!("incidents/{}/explain", newest.id);
    let explanation: IncidentExplanation = scene.client.get(&path).await?;
    position.is_resolved = explanation.incident.state.is(IncidentState::Resolved);
    for decision in &explanation.decisions {
        if decision.number > position.decision {
            position.decision = decision.number;
            print(decision);
        }
    }
    Ok(())
}

fn print(decision: &ExplainedDecision) {
    let ExplainedDecision { kind, summary, reasons, flapping_until, .. } = decision;
    match kind.as_str() {
        "opened" | "widened" | "resolved" => note(&format!("incident {kind}: {summary}")),
        "held" if flapping_until.is_some() => {
            note(&format!("no all-clear yet: {summary}"));
            // Skip the first reason, which is just the region count.
            for reason in reasons.iter().skip(1) {
                note(&format!("why: {reason}"));
            }
        }
        "held" => note(&format!("no notification yet: {summary}")),
        _ => {}
    }
}
