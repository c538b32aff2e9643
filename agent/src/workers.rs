//! Chooses the threads that run checks.
//!
//! Handing a check to another thread adds up to half of its CPU time, so checks share the
//! engine's thread until the agent is busy. Only then do they move to a pool of worker threads.

use crate::clock;
use crate::limits::{BUSY_CPU_PERCENT, BUSY_HOLD_TIME, LOAD_SAMPLE_INTERVAL};
use std::io;
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Handle, Runtime};

/// The threads for checks. The default has no pool.
#[derive(Debug, Default)]
pub struct Workers {
    pool: Option<Runtime>,
    load: Load,
}

impl Workers {
    /// Starts a pool of `count` threads, or one for each CPU if there are fewer. A pool of one
    /// thread would gain nothing, so it is omitted.
    pub fn new(count: usize) -> io::Result<Self> {
        let count = std::thread::available_parallelism().map_or(1, usize::from).min(count);
        if count <= 1 {
            return Ok(Self::default());
        }
        let pool = Builder::new_multi_thread().worker_threads(count).enable_all().build()?;
        Ok(Self { pool: Some(pool), load: Load::default() })
    }

    /// Returns the runtime for the checks that start at `now`.
    pub(crate) fn select(&mut self, now: Instant) -> Handle {
        match &self.pool {
            Some(pool) if self.load.is_busy(now, clock::cpu_time) => pool.handle().clone(),
            _ => Handle::current(),
        }
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        // The engine drops the pool from a task, which must not block.
        if let Some(pool) = self.pool.take() {
            pool.shutdown_background();
        }
    }
}

/// Tracks the CPU usage of the whole process, which doesn't depend on where the checks run.
#[derive(Debug, Default)]
struct Load {
    /// The time of the latest sample, and the CPU time used until then.
    sample: Option<(Instant, Duration)>,
    busy_at: Option<Instant>,
}

impl Load {
    fn is_busy(&mut self, now: Instant, read_cpu_time: impl Fn() -> Duration) -> bool {
        let (sampled_at, previous_cpu_time) =
            *self.sample.get_or_insert_with(|| (now, read_cpu_time()));
        let elapsed = now.saturating_duration_since(sampled_at);
        if elapsed >= LOAD_SAMPLE_INTERVAL {
            let cpu_time = read_cpu_time();
            self.sample = Some((now, cpu_time));
            if cpu_time.saturating_sub(previous_cpu_time) * 100 > elapsed * BUSY_CPU_PERCENT {
                self.busy_at = Some(now);
            }
        }
        self.busy_at.is_some_and(|at| now.saturating_duration_since(at) < BUSY_HOLD_TIME)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agent_is_busy_from_a_high_sample_until_the_hold_time_ends() {
        let mut load = Load::default();
        let mut now = clock::monotonic();
        let mut cpu_time = Duration::ZERO;
        let mut advance = |elapsed: Duration, percent: u32| {
            now += elapsed;
            cpu_time += elapsed * percent / 100;
            load.is_busy(now, || cpu_time)
        };

        assert!(!advance(Duration::ZERO, 0));
        assert!(!advance(LOAD_SAMPLE_INTERVAL, 30));
        assert!(advance(LOAD_SAMPLE_INTERVAL, 95));
        assert!(advance(BUSY_HOLD_TIME / 2, 1));
        assert!(!advance(BUSY_HOLD_TIME / 2, 1));
    }

    #[tokio::test]
    async fn checks_leave_the_engines_thread_only_while_busy() {
        let pool = Builder::new_multi_thread().worker_threads(2).build().unwrap();
        let mut workers = Workers { pool: Some(pool), load: Load::default() };
        let now = clock::monotonic();
        let engine_thread = std::thread::current().id();
        let check = || async { std::thread::current().id() };

        assert_eq!(workers.select(now).spawn(check()).await.unwrap(), engine_thread);
        workers.load.busy_at = Some(now);
        assert_ne!(workers.select(now).spawn(check()).await.unwrap(), engine_thread);
    }
}
