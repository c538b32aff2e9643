//! Simulates retrying a failed check before reporting it. Other systems' probes do this, but
//! HyperVerge agents don't.

use super::World;
use super::topology::AgentIndex;
use super::truth::CheckResponse;
use crate::agent::Check;
use crate::random::Random;
use hyperverge_protocol::outcome::Outcome;

/// A policy for retrying failed checks.
#[derive(Debug, Clone, Copy)]
pub struct RetryPolicy {
    /// Maximum number of attempts, including the first.
    pub max_attempts: u32,
    /// Delay between the end of the first attempt and the start of the second, in milliseconds.
    pub initial_delay_ms: i64,
    /// Percentage by which the delay increases after each retry.
    pub backoff_percent: i64,
}

impl World {
    /// Makes all agents retry failed checks.
    pub fn set_retry_policy(&mut self, policy: RetryPolicy) {
        self.retry_policy = Some(policy);
    }

    /// Runs a check starting now, including any retries, and returns the final response.
    pub(super) fn run_check(&mut self, check: &Check, agent: AgentIndex) -> CheckResponse {
        let monitor = check.monitor;
        let region = self.topology.agents[agent].region;
        let due_at = if check.confirmation.is_some() { self.now } else { check.due_ms };
        let mut random = Random::for_check(self.topology.seed, monitor, region, due_at);

        let mut elapsed = 0;
        let mut attempt = 1;
        let mut wait = self.retry_policy.map_or(0, |retries| retries.initial_delay_ms);
        loop {
            let at = self.now + elapsed;
            let response =
                self.truth.simulate_check(&self.topology, monitor, agent, at, &mut random);
            self.counts.checks += 1;
            elapsed += response.duration_ms;

            let failed = !matches!(response.outcome, Outcome::Ok | Outcome::Degraded);
            let retry = self.retry_policy.filter(|policy| failed && attempt < policy.max_attempts);
            let Some(retries) = retry else {
                return CheckResponse { duration_ms: elapsed, ..response };
            };
            (attempt, elapsed) = (attempt + 1, elapsed + wait);
            wait += wait * retries.backoff_percent / 100;
        }
    }
}
