//! Measures the impact of hung targets: 5% of 10,000 targets accept connections but never respond.

use super::Fixture;
use super::requests::{http_spec, summarise_run};
use crate::delay_server::{self, DelayServer};
use crate::monitors::{Workload, address};
use crate::table::{Table, format_decimal};
use crate::tally::quantile;
use hyperverge_protocol::wire::Outcome;
use serde_json::{Value, json};
use std::time::Duration;

const MONITOR_COUNT: u32 = 10_000;
const INTERVAL_MS: u64 = 10_000;
const HUNG_TARGET_STRIDE: u32 = 20;

fn spec(index: u32) -> Value {
    if is_healthy(index) {
        return http_spec(index);
    }
    json!({ "target": format!("http://{}:{}/hang/m{index}", address(index), delay_server::PORT) })
}

fn is_healthy(index: u32) -> bool {
    !index.is_multiple_of(HUNG_TARGET_STRIDE)
}

pub(super) async fn run(fixture: &Fixture) -> anyhow::Result<Table> {
    let mut table = Table::new(
        "hung targets: 10,000 monitors every 10 s",
        &[
            "",
            "late p50 ms",
            "late p99 ms",
            "late at most ms",
            "late p99 ms by the target's log",
            "healthy checks",
            "of them not ok",
            "missed",
        ],
    );

    let mut lateness = Vec::new();
    let mut affected_checks = 0;
    for (name, spec) in [("all healthy", http_spec as fn(u32) -> Value), ("5 % never answer", spec)]
    {
        let server = DelayServer::start(&fixture.dir, &fixture.nginx).await?;
        let workload = Workload::new(MONITOR_COUNT, INTERVAL_MS, spec);
        let seconds = INTERVAL_MS / 1_000 * 2;
        // Warm up for more than one interval, because the load is only steady once the first checks
        // time out.
        let warm_up = Duration::from_secs(INTERVAL_MS / 1_000 + 2);
        let run = fixture.agent.run(workload, &fixture.nginx, warm_up, seconds).await?;
        server.stop().await?;

        let rows: Vec<_> = run.rows().into_iter().filter(|row| is_healthy(row.monitor)).collect();
        let arrival_delays = run.arrival_delays_ms(&fixture.nginx, is_healthy).await?;
        let arrival_p99 = quantile(arrival_delays, 0.99);
        let reported_delay =
            |fraction| quantile(rows.iter().map(|row| row.start_delay_ms()), fraction);
        let failed_checks = rows.iter().filter(|row| row.outcome != Outcome::Ok).count();
        let missed = run.missed_by_monitor();
        let missed = missed.iter().filter(|(monitor, _)| is_healthy(*monitor));
        let missed = missed.map(|(_, slots)| slots).sum::<u64>();
        lateness.push((reported_delay(0.99), arrival_p99));
        affected_checks += missed + failed_checks as u64;

        table.add_row([
            name.to_owned(),
            format_decimal(reported_delay(0.5), 2),
            format_decimal(reported_delay(0.99), 2),
            format_decimal(reported_delay(1.0), 1),
            format_decimal(arrival_p99, 1),
            rows.len().to_string(),
            failed_checks.to_string(),
            missed.to_string(),
        ]);
        table.add_note(summarise_run(&run));
    }

    if let [healthy, hung] = lateness[..] {
        let reported_increase = hung.0 - healthy.0;
        let observed_increase = hung.1 - healthy.1;
        table.add_goal(
            "hung targets: what they add to the others' lateness, p99, ms",
            "under 1",
            format!(
                "{reported_increase:+.2} reported, {observed_increase:+.1} by the target's log"
            ),
            reported_increase < 1.0 && observed_increase < 1.0,
        );
    }
    let goal_name = "hung targets: checks of the others not ok, or missed";
    table.add_goal(goal_name, "0", affected_checks.to_string(), affected_checks == 0);
    Ok(table)
}
