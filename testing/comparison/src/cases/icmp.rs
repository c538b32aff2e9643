//! Compares the cost of an ICMP echo request with fping's.
//!
//! The kernel answers the pings, so its `InEchos` counter gives the number sent in the window by
//! any process. Unprivileged ping sockets are enabled during the run, as HyperVerge's packages do,
//! so that the agent is measured as shipped.

use super::Fixture;
use super::requests::summarise_run;
use crate::agent::AgentRun;
use crate::measure::echo_request_count;
use crate::monitors::Workload;
use crate::process::{PROBER_CORE, pinned_command};
use crate::table::{Table, format_decimal, format_spread, median};
use crate::tally::CheckRow;
use anyhow::Context;
use hyperverge_protocol::wire::Outcome;
use serde_json::json;
use std::net::Ipv4Addr;
use std::process::Stdio;
use std::time::Duration;

/// Number of targets, each of which is pinged once per second.
const TARGET_COUNT: u32 = 10_000;

/// Returns a distinct loopback address for each target. All loopback addresses respond to pings.
fn target_address(index: u32) -> Ipv4Addr {
    Ipv4Addr::from(u32::from(Ipv4Addr::new(127, 1, 0, 1)) + index)
}

/// The group range set by `packaging/systemd/hyperverge-agent.sysctl`.
const PING_GROUPS: &str = "0 2147483647";
const PING_GROUP_RANGE_PATH: &str = "/proc/sys/net/ipv4/ping_group_range";

/// Allows all groups to open ping sockets until the guard is dropped.
struct PingPermissionGuard {
    previous_range: String,
}

impl PingPermissionGuard {
    fn grant() -> anyhow::Result<Self> {
        let previous_range = std::fs::read_to_string(PING_GROUP_RANGE_PATH)?;
        std::fs::write(PING_GROUP_RANGE_PATH, PING_GROUPS)
            .context("ping_group_range needs root")?;
        Ok(Self { previous_range })
    }
}

impl Drop for PingPermissionGuard {
    fn drop(&mut self) {
        // Ignore errors: the earlier write succeeded, so this one should too.
        let _restored = std::fs::write(PING_GROUP_RANGE_PATH, &self.previous_range);
    }
}

pub(super) async fn run(fixture: &Fixture) -> anyhow::Result<Table> {
    let _permission = PingPermissionGuard::grant()?;
    let mut agent_samples = vec![];
    let mut fping_burst = vec![];
    let mut fping_paced = vec![];
    let mut runs = vec![];
    for _ in 0..fixture.round_count {
        let workload = Workload::new(
            TARGET_COUNT,
            1_000,
            |index| json!({ "kind": "icmp", "target": target_address(index).to_string(), "icmp": { "packets": 1 } }),
        );
        let warm_up = Duration::from_secs(2);
        let run = fixture.agent.run(workload, &fixture.nginx, warm_up, fixture.window_secs).await?;
        agent_samples.push((
            run.window.cpu_us_per_echo(),
            run.window.echo_requests as f64 / run.window.seconds,
        ));
        runs.push(run);
        fping_burst.push(measure_fping("0", fixture.window_secs).await?);
        fping_paced.push(measure_fping("0.1", fixture.window_secs).await?);
    }

    let mut table = Table::new(
        "icmp, one echo request each",
        &["", "pings/s", "CPU µs for a ping", "× fping in bursts", "× fping evenly"],
    );
    let ratios_to = |baseline: &[(f64, f64)]| -> Vec<f64> {
        agent_samples
            .iter()
            .zip(baseline)
            .map(|((agent_cost, _), (fping_cost, _))| agent_cost / fping_cost)
            .collect()
    };
    for (baseline, mode) in [(&fping_burst, "in bursts"), (&fping_paced, "sending evenly")] {
        let ratios = ratios_to(baseline);
        let goal_name = format!("icmp: CPU for a ping, times that of fping {mode}");
        table.add_goal(goal_name, "at most 2", format_spread(&ratios, 2), median(&ratios) <= 2.0);
    }

    add_failed_checks_goal(&mut table, &runs);

    for (name, samples) in [
        ("fping, 10,000 at once every second", &fping_burst),
        ("fping, one every 0.1 ms", &fping_paced),
        ("hyperverge-agent, all of it", &agent_samples),
    ] {
        let cost: Vec<f64> = samples.iter().map(|(cost, _)| *cost).collect();
        let rates: Vec<f64> = samples.iter().map(|(_, rate)| *rate).collect();
        let ratios_to = |baseline: &[(f64, f64)]| -> Vec<f64> {
            cost.iter()
                .zip(baseline)
                .map(|(sample_cost, (fping_cost, _))| sample_cost / fping_cost)
                .collect()
        };
        table.add_row([
            name.to_owned(),
            format_decimal(median(&rates), 0),
            format_spread(&cost, 1),
            format_spread(&ratios_to(&fping_burst), 2),
            format_spread(&ratios_to(&fping_paced), 2),
        ]);
    }
    add_run_notes(&mut table, &runs);
    Ok(table)
}

fn add_failed_checks_goal(table: &mut Table, runs: &[AgentRun]) {
    let rows: Vec<CheckRow> = runs.iter().flat_map(AgentRun::rows).collect();
    let failed_checks = rows.iter().filter(|row| row.outcome != Outcome::Ok).count();
    let goal_name = "icmp: pings of a host that answers that are not ok";
    table.add_goal(
        goal_name,
        "0",
        format!("{failed_checks} of {}", rows.len()),
        failed_checks == 0 && !rows.is_empty(),
    );
}

fn add_run_notes(table: &mut Table, runs: &[AgentRun]) {
    for run in runs {
        table.add_note(format!(
            "{} Pings left through {}.",
            summarise_run(run),
            run.ping_socket_kind
        ));
    }
}

/// Runs fping against all targets once per second, with `interval` milliseconds between pings.
/// Returns the CPU microseconds per ping and the pings per second.
async fn measure_fping(interval: &str, seconds: u64) -> anyhow::Result<(f64, f64)> {
    let mut command = pinned_command(PROBER_CORE, "fping");
    command.args(["-q", "-i", interval, "-p", "1000", "-c"]).arg(seconds.to_string());
    command.args((0..TARGET_COUNT).map(|index| target_address(index).to_string()));
    command.stdout(Stdio::null()).stderr(Stdio::null());

    let echoes_before = echo_request_count()?;
    let cpu_before = children_cpu_secs()?;
    let start = crate::clock::monotonic();
    command.status().await.context("fping")?;
    let elapsed = (crate::clock::monotonic() - start).as_secs_f64();
    let pings = (echo_request_count()? - echoes_before) as f64;
    Ok(((children_cpu_secs()? - cpu_before) * 1e6 / pings, pings / elapsed))
}

/// Returns the total CPU time of all reaped child processes, in seconds.
fn children_cpu_secs() -> anyhow::Result<f64> {
    let stat = std::fs::read_to_string("/proc/self/stat")?;
    let fields: Vec<f64> = stat
        .rsplit(')')
        .next()
        .unwrap_or_default()
        .split_whitespace()
        .map(|text| text.parse().unwrap_or_default())
        .collect();
    let ticks = fields.get(13).zip(fields.get(14)).context("a strange /proc/self/stat")?;
    Ok((ticks.0 + ticks.1) / rustix::param::clock_ticks_per_second() as f64)
}
