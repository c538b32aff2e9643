//! Converts a simulated check into a result row.

use super::super::Check;
use crate::world::cast::Cast;
use crate::world::truth::Answer;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::wire::{self, ResultRow};

pub(super) fn row_of(cast: &Cast, check: &Check, answer: &Answer) -> ResultRow {
    let outcome = match answer.outcome {
        Outcome::Ok => wire::Outcome::Ok,
        Outcome::Degraded => wire::Outcome::Degraded,
        Outcome::Fail => wire::Outcome::Fail,
        Outcome::Policy => wire::Outcome::Policy,
        Outcome::Unsupported => wire::Outcome::Unsupported,
    };

    let address = &cast.monitors[check.monitor].monitor.address;
    // Confirmation checks aren't scheduled, so use the start time as the due time.
    let due_us = if check.burst.is_some() { check.started_us } else { check.due_ms * 1_000 };
    ResultRow {
        monitor_id: cast.monitors[check.monitor].id.as_bytes().to_vec().into(),
        revision: check.revision,
        slot: check.slot,
        due_us,
        started_us: check.started_us,
        ended_us: check.started_us + answer.took * 1_000,
        outcome: outcome.into(),
        reason: answer.reason.to_owned(),
        message: message(&cast.monitors[check.monitor].spec, answer),
        address: if answer.reached { address.clone() } else { String::new() },
        status: answer.status,
        burst_id: check.burst.map(|burst| burst.id.as_bytes().to_vec()).unwrap_or_default().into(),
        burst_index: check.burst.map_or(0, |burst| burst.index),
        ..ResultRow::default()
    }
}

/// Returns the message that a real agent would report for a failed status or latency expectation.
fn message(spec: &MonitorSpec, answer: &Answer) -> String {
    let limit = match answer.outcome {
        Outcome::Degraded => spec.warn.latency,
        _ => spec.expect.latency,
    };
    match (answer.reason, limit) {
        ("status", _) => "answered 500, expected 200-299".to_owned(),
        ("latency", Some(limit)) => format!("took {} ms, expected at most {limit}", answer.took),
        _ => String::new(),
    }
}
