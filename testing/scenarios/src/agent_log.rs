//! Parses the `batch acknowledged` events in an agent's log.
//!
//! These events show which results the agent considers durable. A line truncated by `kill -9` is
//! ignored, so its batch counts as unacknowledged.

use anyhow::{Context, Result};
use serde_json::Value;
use std::path::Path;
use uuid::Uuid;

const ACK_MESSAGE: &str = "batch acknowledged";

/// A batch acknowledgement logged by an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchAck {
    /// The queue that the batch was sent from: `live` or `backlog`.
    pub lane: String,
    pub number: i64,
    pub stored: i64,
    pub duplicates: i64,
    pub rejected: i64,
    pub slots: Vec<Slot>,
}

/// Identifies a scheduled check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot {
    pub monitor: Uuid,
    pub revision: i64,
    pub slot: i64,
}

/// Returns the acknowledgements in the log at `path`, in order. A batch may appear twice.
pub fn read_acks(path: &Path) -> Result<Vec<BatchAck>> {
    let text = std::fs::read(path).with_context(|| format!("reading {}", path.display()))?;
    let text = String::from_utf8_lossy(&text);
    let lines = text.lines().filter(|line| line.contains(ACK_MESSAGE));
    let events = lines.filter_map(|line| serde_json::from_str::<Value>(line).ok());
    events.map(|event| parse_ack(&event).with_context(|| format!("reading {event}"))).collect()
}

fn parse_ack(event: &Value) -> Result<BatchAck> {
    let number = |name: &str| event[name].as_i64().with_context(|| format!("no number `{name}`"));
    let slots: Vec<(Uuid, i64, i64)> =
        serde_json::from_str(event["slots"].as_str().context("no `slots`")?)?;
    Ok(BatchAck {
        lane: event["lane"].as_str().context("no `lane`")?.to_owned(),
        number: number("number")?,
        stored: number("stored")?,
        duplicates: number("duplicates")?,
        rejected: number("refused")?,
        slots: slots
            .into_iter()
            .map(|(monitor, revision, slot)| Slot { monitor, revision, slot })
            .collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_acks_and_skips_truncated_line() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("agent.log");
        let monitor = Uuid::from_u128(7);
        let line = format!(
            r#"{{"level":"DEBUG","message":"batch acknowledged","lane":"live","number":4,"stored":1,"duplicates":0,"refused":0,"slots":"[[\"{monitor}\",1,9]]"}}"#
        );
        let truncated = &line[..line.len() - 20];
        std::fs::write(&path, format!("{{\"level\":\"INFO\"}}\n{line}\n{truncated}"))
            .expect("written");

        let batches = read_acks(&path).expect("read");
        assert_eq!(batches.len(), 1);
        assert_eq!((batches[0].number, batches[0].stored), (4, 1));
        assert_eq!(batches[0].slots, [Slot { monitor, revision: 1, slot: 9 }]);
    }
}
