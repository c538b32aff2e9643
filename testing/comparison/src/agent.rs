//! Runs a real agent against a mock control plane and measures its resource usage.

use crate::clock;
use crate::control_plane::MockControlPlane;
use crate::delay_server::command_with_mock_dns;
use crate::measure::{self, Window};
use crate::monitors::{self, Workload};
use crate::nginx::{Arrival, Nginx};
use crate::process::{self, ChildProcess, PROBER_CORE, pinned_command};
use crate::tally::{AgentResults, CheckRow, Gap};
use anyhow::Context;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

/// Delay between the end of the measurement window and stopping the agent.
const SHUTDOWN_DELAY: Duration = Duration::from_secs(2);

/// The agent binary and its working directory.
#[derive(Debug)]
pub(crate) struct Agent {
    pub(crate) binary: PathBuf,
    pub(crate) dir: PathBuf,
}

/// The measurements from running one workload.
#[derive(Debug)]
pub(crate) struct AgentRun {
    /// The number of checks per second that the workload schedules.
    pub(crate) offered_rate: f64,
    pub(crate) window: Window,
    /// Resident memory at the end of the window, and the peak since startup, in MB.
    pub(crate) memory_mb: (f64, f64),
    /// Wall-clock time at which the measurement window started.
    pub(crate) window_start_ms: i64,
    pub(crate) window_end_ms: i64,
    /// Wall-clock time from which checks were scheduled.
    pub(crate) schedule_start_ms: i64,
    /// All reported results, including those outside the window.
    pub(crate) results: AgentResults,
    /// Describes the type of socket that the agent used for pings.
    pub(crate) ping_socket_kind: &'static str,
    interval_ms: u64,
    monitor_count: usize,
}

impl Agent {
    /// Runs `workload` on a new agent and measures it for `seconds`, starting `warm_up` after the
    /// first check is due.
    pub(crate) async fn run(
        &self,
        workload: Workload,
        nginx: &Nginx,
        warm_up: Duration,
        seconds: u64,
    ) -> anyhow::Result<AgentRun> {
        let offered_rate = workload.rate();
        let interval_ms = workload.interval_ms;
        let use_mock_dns = workload.use_mock_dns;
        let monitor_count = workload.specs.len();
        let control_plane = MockControlPlane::start(workload)?;
        let dir = tempfile::tempdir_in(&self.dir)?;
        let config = self.write_config(dir.path(), nginx)?;
        self.enroll(&config, &control_plane).await?;

        let log = std::fs::File::create(self.dir.join("agent.log"))?;
        let mut command = if use_mock_dns {
            command_with_mock_dns(dir.path(), &self.binary)?
        } else {
            pinned_command(PROBER_CORE, &self.binary)
        };
        command.args(["run", "--config"]).arg(&config).stderr(log).stdout(Stdio::null());
        let agent = ChildProcess::start(&mut command)?;

        let schedule_start_ms =
            control_plane.wait_for_acceptance().await.context("see agent.log")?;
        let measure_from_ms = schedule_start_ms + i64::try_from(warm_up.as_millis())?;
        let wait_ms = u64::try_from(measure_from_ms - clock::unix_time_ms()).unwrap_or(0);
        tokio::time::sleep(Duration::from_millis(wait_ms)).await;

        let window_start_ms = clock::unix_time_ms();
        let window =
            measure::sample_process(agent.pid, nginx, Duration::from_secs(seconds)).await?;
        let window_end_ms = clock::unix_time_ms();
        let memory_mb = process::memory_mb(agent.pid)?;
        let socket_kind = process::ping_socket_kind(agent.pid)?;

        // Give the last checks time to finish and be written to a result batch.
        tokio::time::sleep(SHUTDOWN_DELAY).await;
        agent.terminate().await?;
        control_plane.wait_for_disconnect().await?;
        let results = control_plane.close();
        Ok(AgentRun {
            offered_rate,
            window,
            memory_mb,
            window_start_ms,
            window_end_ms,
            schedule_start_ms,
            results,
            ping_socket_kind: socket_kind,
            interval_ms,
            monitor_count,
        })
    }

    fn write_config(&self, dir: &Path, nginx: &Nginx) -> anyhow::Result<PathBuf> {
        let file = dir.join("agent.toml");
        let text = format!(
            "state_dir = {:?}\n[server]\nlisten = \"127.0.0.1:0\"\n[log]\nlevel = \"info\"\n\
             [egress]\nallow = [\"127.0.0.0/8\"]\n[tls]\nca_file = {:?}\n",
            dir.join("state"),
            nginx.ca_file()
        );
        std::fs::write(&file, text)?;
        Ok(file)
    }

    async fn enroll(&self, config: &Path, control_plane: &MockControlPlane) -> anyhow::Result<()> {
        let mut command = pinned_command(PROBER_CORE, &self.binary);
        command.args(["enroll", &control_plane.token(), "--config"]).arg(config);
        let status = command.stdout(Stdio::null()).stderr(Stdio::null()).status().await?;
        anyhow::ensure!(status.success(), "the agent cannot be enrolled");
        Ok(())
    }
}

impl AgentRun {
    /// Returns the results of the checks that were due within the window.
    pub(crate) fn rows(&self) -> Vec<CheckRow> {
        let window_us = self.window_start_ms * 1_000..self.window_end_ms * 1_000;
        self.results.rows.iter().filter(|row| window_us.contains(&row.due_us)).copied().collect()
    }

    /// Returns how many scheduled checks were missed within the measurement window, as
    /// `(monitor, count)` pairs.
    pub(crate) fn missed_by_monitor(&self) -> Vec<(u32, u64)> {
        let count_missed = |gap: &Gap| (gap.monitor, self.count_missed_in_window(gap));
        self.results.gaps.iter().map(count_missed).filter(|(_, slots)| *slots > 0).collect()
    }

    /// Returns how late each request in the window arrived, in milliseconds, according to the
    /// target's log. Only includes monitors that match `include`.
    pub(crate) async fn arrival_delays_ms(
        &self,
        nginx: &Nginx,
        include: impl Fn(u32) -> bool,
    ) -> anyhow::Result<Vec<f64>> {
        let delay = |arrival: &Arrival| {
            let monitor = arrival.monitor().filter(|monitor| include(*monitor))?;
            let slots = monitors::slots(monitor, self.interval_ms, self.monitor_count);
            Some(monitors::lateness_ms(slots, arrival.at_ms))
        };
        Ok(nginx
            .arrivals(self.window_start_ms, self.window_end_ms)
            .await?
            .iter()
            .filter_map(delay)
            .collect())
    }

    pub(crate) fn missed_slots(&self) -> u64 {
        self.missed_by_monitor().iter().map(|(_, slots)| slots).sum()
    }

    pub(crate) fn missed_by_reason(&self) -> BTreeMap<&'static str, u64> {
        let mut counts = BTreeMap::new();
        for gap in &self.results.gaps {
            *counts.entry(gap.reason.as_str_name()).or_default() +=
                self.count_missed_in_window(gap);
        }
        counts
    }

    /// Counts the missed checks in `gap` that were due within the measurement window.
    fn count_missed_in_window(&self, gap: &Gap) -> u64 {
        let slots = monitors::slots(gap.monitor, self.interval_ms, self.monitor_count);
        // Use the same half-open range as `rows`.
        let first_slot =
            gap.first_slot.max(slots.first_after(Timestamp::from_millis(self.window_start_ms - 1)));
        let last_slot = gap
            .last_slot
            .min(slots.first_after(Timestamp::from_millis(self.window_end_ms - 1)) - 1);
        u64::try_from(last_slot - first_slot + 1).unwrap_or(0)
    }
}
