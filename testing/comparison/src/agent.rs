//! Runs a real agent against a mock control plane and measures its resource usage.

use crate::clock;
use crate::known;
use crate::measure::{self, Window};
use crate::monitors::{self, Workload};
use crate::nginx::{Arrival, Nginx};
use crate::plane::Plane;
use crate::process::{self, PROBER_CORE, Program, on};
use crate::tally::{CheckRow, Gap, Tally};
use anyhow::Context;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

/// Delay between the end of the measurement window and stopping the agent.
const SETTLE: Duration = Duration::from_secs(2);

/// The agent binary and its working directory.
#[derive(Debug)]
pub(crate) struct Agent {
    pub(crate) program: PathBuf,
    pub(crate) dir: PathBuf,
}

/// The measurements from running one workload.
#[derive(Debug)]
pub(crate) struct Run {
    /// The number of checks per second that the workload schedules.
    pub(crate) offered: f64,
    pub(crate) window: Window,
    /// Resident memory at the end of the window, and the peak since startup, in MB.
    pub(crate) memory_mb: (f64, f64),
    /// Wall-clock time at which the measurement window started.
    pub(crate) from_ms: i64,
    pub(crate) to_ms: i64,
    /// Wall-clock time from which slots were due.
    pub(crate) starts_ms: i64,
    /// All reported results, including those outside the window.
    pub(crate) tally: Tally,
    /// Describes the type of socket that the agent used for pings.
    pub(crate) pings_by: &'static str,
    interval_ms: u64,
    monitor_count: usize,
}

impl Agent {
    /// Runs `workload` on a new agent and measures it for `seconds`, starting `warm_up` after the
    /// first slot is due.
    pub(crate) async fn run(
        &self,
        workload: Workload,
        nginx: &Nginx,
        warm: Duration,
        seconds: u64,
    ) -> anyhow::Result<Run> {
        let (offered, interval_ms) = (workload.rate(), workload.interval_ms);
        let (known_names, monitor_count) = (workload.known_names, workload.specs.len());
        let plane = Plane::start(workload)?;
        let dir = tempfile::tempdir_in(&self.dir)?;
        let config = self.configure(dir.path(), nginx)?;
        self.enroll(&config, &plane).await?;

        let log = std::fs::File::create(self.dir.join("agent.log"))?;
        let mut command = match known_names {
            true => with_known_names(dir.path(), &self.program)?,
            false => on(PROBER_CORE, &self.program),
        };
        command.args(["run", "--config"]).arg(&config).stderr(log).stdout(Stdio::null());
        let agent = Program::start(&mut command)?;

        let starts_ms = plane.accepted().await.context("see agent.log")?;
        let begins_ms = starts_ms + i64::try_from(warm.as_millis())?;
        let wait = u64::try_from(begins_ms - clock::wall_ms()).unwrap_or(0);
        tokio::time::sleep(Duration::from_millis(wait)).await;

        let from_ms = clock::wall_ms();
        let window = measure::window(agent.pid, nginx, Duration::from_secs(seconds)).await?;
        let to_ms = clock::wall_ms();
        let memory_mb = process::memory_mb(agent.pid)?;
        let pings_by = process::pings_by(agent.pid)?;

        // Give the last checks time to finish and be sealed into a batch.
        tokio::time::sleep(SETTLE).await;
        agent.terminate().await?;
        plane.ended().await?;
        let tally = plane.close();
        Ok(Run {
            offered,
            window,
            memory_mb,
            from_ms,
            to_ms,
            starts_ms,
            tally,
            pings_by,
            interval_ms,
            monitor_count,
        })
    }

    fn configure(&self, dir: &Path, nginx: &Nginx) -> anyhow::Result<PathBuf> {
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

    async fn enroll(&self, config: &Path, plane: &Plane) -> anyhow::Result<()> {
        let mut command = on(PROBER_CORE, &self.program);
        command.args(["enroll", &plane.token(), "--config"]).arg(config);
        let status = command.stdout(Stdio::null()).stderr(Stdio::null()).status().await?;
        anyhow::ensure!(status.success(), "the agent cannot be enrolled");
        Ok(())
    }
}

/// Returns a command that runs `binary` with the delay server as its DNS resolver. A separate mount
/// namespace keeps other processes unaffected.
fn with_known_names(dir: &Path, program: &Path) -> anyhow::Result<tokio::process::Command> {
    let file = dir.join("resolv.conf");
    std::fs::write(&file, format!("nameserver {}\n", known::NAME_SERVER))?;
    let mut command = on(PROBER_CORE, "unshare");
    let script = "mount --bind \"$0\" /etc/resolv.conf && exec \"$@\"";
    command.args(["--mount", "sh", "-c", script]).arg(file).arg(program);
    Ok(command)
}

impl Run {
    /// Returns the results of the checks that were due within the window.
    pub(crate) fn rows(&self) -> Vec<CheckRow> {
        let within = self.from_ms * 1_000..self.to_ms * 1_000;
        self.tally.rows.iter().filter(|row| within.contains(&row.due_us)).copied().collect()
    }

    /// Returns the missed slots within the window, as `(monitor, count)` pairs.
    pub(crate) fn missed(&self) -> Vec<(u32, u64)> {
        let of = |gap: &Gap| (gap.monitor, self.slots_within(gap));
        self.tally.gaps.iter().map(of).filter(|(_, slots)| *slots > 0).collect()
    }

    /// Returns how late each request in the window arrived, in milliseconds, according to the
    /// target's log. Only includes monitors that match `include`.
    pub(crate) async fn late_at_target_ms(
        &self,
        nginx: &Nginx,
        which: impl Fn(u32) -> bool,
    ) -> anyhow::Result<Vec<f64>> {
        let late = |arrival: &Arrival| {
            let monitor = arrival.monitor().filter(|monitor| which(*monitor))?;
            let slots = monitors::slots(monitor, self.interval_ms, self.monitor_count);
            Some(monitors::late_ms(slots, arrival.at_ms))
        };
        Ok(nginx.arrivals(self.from_ms, self.to_ms).await?.iter().filter_map(late).collect())
    }

    pub(crate) fn missed_slots(&self) -> u64 {
        self.missed().iter().map(|(_, slots)| slots).sum()
    }

    pub(crate) fn missed_by_reason(&self) -> BTreeMap<&'static str, u64> {
        let mut counts = BTreeMap::new();
        for gap in &self.tally.gaps {
            *counts.entry(gap.reason.as_str_name()).or_default() += self.slots_within(gap);
        }
        counts
    }

    /// Counts the slots in `gap` that were due within the window.
    fn slots_within(&self, gap: &Gap) -> u64 {
        let slots = monitors::slots(gap.monitor, self.interval_ms, self.monitor_count);
        // Use the same half-open range as `rows`.
        let first = gap.first.max(slots.first_after(Timestamp::from_millis(self.from_ms - 1)));
        let last = gap.last.min(slots.first_after(Timestamp::from_millis(self.to_ms - 1)) - 1);
        u64::try_from(last - first + 1).unwrap_or(0)
    }
}
