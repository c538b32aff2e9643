//! Simulates retrying a failed check before reporting it. Other systems' probes do this, but
//! HyperVerge agents don't.

use super::World;
use super::cast::{AgentIndex, MonitorIndex};
use super::truth::Answer;
use hyperverge_protocol::outcome::Outcome;

/// A policy for retrying failed checks.
#[derive(Debug, Clone, Copy)]
pub struct Retries {
    /// Maximum number of attempts, including the first.
    pub attempts: u32,
    /// Delay between the end of the first attempt and the start of the second, in milliseconds.
    pub wait: i64,
    /// Percentage by which the delay increases after each retry.
    pub growth: i64,
}

impl World {
    /// Makes all agents retry failed checks.
    pub fn retry(&mut self, retries: Retries) {
        self.retries = Some(retries);
    }

    /// Runs a check starting now, including any retries, and returns the final response.
    pub(super) fn answer(&mut self, monitor: MonitorIndex, agent: AgentIndex) -> Answer {
        let (mut took, mut attempt) = (0, 1);
        let mut wait = self.retries.map_or(0, |retries| retries.wait);
        loop {
            let at = self.now + took;
            let answer = self.truth.answer(&self.cast, monitor, agent, at, &mut self.probes);
            self.counts.checks += 1;
            took += answer.took;

            let fails = !matches!(answer.outcome, Outcome::Ok | Outcome::Degraded);
            let again = self.retries.filter(|it| fails && attempt < it.attempts);
            let Some(retries) = again else { return Answer { took, ..answer } };
            (attempt, took) = (attempt + 1, took + wait);
            wait += wait * retries.growth / 100;
        }
    }
}
