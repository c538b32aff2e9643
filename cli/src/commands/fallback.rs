//! The `hyperverge channels fallback` command.

use crate::print::{self, row};
use crate::session::{Output, client};
use anyhow::Result;
use hyperverge_api_types::FallbackStatus;
use serde_json::Value;

pub(super) async fn print_status(output: Output) -> Result<()> {
    let response: Value = client()?.get("fallback").await?;
    output.print(&response, |status: &FallbackStatus| {
        if status.channels.is_empty() {
            return print::line(
                "No fallback channels. Add one with \
                 `hyperverge channels edit NAME --fallback-region REGION`.",
            );
        }
        print_tables(status);
        print_warnings(status);
    })
}

/// Prints the fallback channels' warnings, such as the reminder to rotate the credentials that a
/// revoked agent held.
pub(super) async fn print_current_warnings() -> Result<()> {
    // The caller's change has succeeded, so this error must not fail the command.
    match client()?.get::<FallbackStatus>("fallback").await {
        Ok(status) => print_warnings(&status),
        Err(error) => {
            print::stderr_line(&format!("Warning: could not check the fallback channels: {error}"));
        }
    }
    Ok(())
}

fn print_tables(status: &FallbackStatus) {
    let mut agents = Vec::new();
    let mut messages = Vec::new();
    for channel in &status.channels {
        for agent in &channel.agents {
            agents.push(row![
                channel.name,
                agent.region,
                agent.host_name,
                agent.state,
                agent.monitors
            ]);
        }
        for message in &channel.messages {
            let result = message.error.as_deref().unwrap_or("received");
            messages.push(row![
                message.sent_at,
                channel.name,
                message.region,
                message.kind,
                result
            ]);
        }
    }

    print::table(&["CHANNEL", "REGION", "AGENT", "STATE", "MONITORS"], &agents);
    if !messages.is_empty() {
        print::line("");
        print::table(&["SENT", "CHANNEL", "REGION", "MESSAGE", "RESULT"], &messages);
    }
}

fn print_warnings(status: &FallbackStatus) {
    for channel in &status.channels {
        for warning in &channel.warnings {
            print::stderr_line(&format!("warning: fallback channel {}: {warning}", channel.name));
        }
    }
}
