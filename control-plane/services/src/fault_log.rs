//! Logs a lasting failure of a background loop once, and then as a periodic count.

use crate::limits::FAULT_REMINDER_INTERVAL;
use hyperverge_control_base::clock;
use hyperverge_control_base::telemetry::error_chain;
use std::error::Error;
use std::time::Instant;
use tracing::{error, info};

/// Tracks the consecutive failures of one background loop.
#[derive(Debug)]
pub struct FaultLog {
    task: &'static str,
    message: &'static str,
    failures: u64,
    logged_at: Option<Instant>,
}

impl FaultLog {
    /// Creates a log for `task`. `message` says what failed.
    pub const fn new(task: &'static str, message: &'static str) -> Self {
        Self { task, message, failures: 0, logged_at: None }
    }

    /// Records the outcome of one attempt.
    pub fn record<T>(&mut self, result: &Result<T, impl Error>) {
        match result {
            Ok(_) => self.record_success(),
            Err(error) => self.record_failure(&error_chain(error)),
        }
    }

    pub fn record_success(&mut self) {
        if self.logged_at.take().is_some() {
            let failures = std::mem::take(&mut self.failures);
            info!(task = self.task, failures, "background task has recovered");
        }
    }

    pub fn record_failure(&mut self, error: &str) {
        self.failures += 1;
        if self.logged_at.is_none_or(|at| at.elapsed() >= FAULT_REMINDER_INTERVAL) {
            self.logged_at = Some(clock::monotonic());
            error!(task = self.task, error, failures = self.failures, "{}", self.message);
        }
    }
}
