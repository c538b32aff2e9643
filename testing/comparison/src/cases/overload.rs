//! Measures the agent's behaviour when it is assigned twice as many checks as one core can run.

use super::Fixture;
use super::accuracy::{self, measure_accuracy, mixed_spec};
use super::requests::{http_spec, summarise_run};
use crate::agent::AgentRun;
use crate::delay_server::DelayServer;
use crate::monitors::Workload;
use crate::table::{Table, format_decimal};
use crate::tally::{AgentResults, quantile};
use hyperverge_protocol::wire::Outcome;
use std::collections::BTreeMap;
use std::time::Duration;

pub(super) async fn run(fixture: &Fixture) -> anyhow::Result<Table> {
    // Measure capacity by offering more load than any core can handle.
    let workload = Workload::new(30_000, 1_000, http_spec);
    let saturated_run = fixture
        .agent
        .run(workload, &fixture.nginx, Duration::from_secs(4), fixture.window_secs)
        .await?;
    let capacity = saturated_run.window.rate();

    let server = DelayServer::start(&fixture.dir, &fixture.nginx).await?;
    let offered_rate = (capacity * 2.0 / 1_000.0).round() as u32 * 1_000;
    let workload = Workload::new(offered_rate, 1_000, mixed_spec);
    let seconds = fixture.window_secs * 3;
    let run = fixture.agent.run(workload, &fixture.nginx, Duration::from_secs(4), seconds).await?;
    let accuracy = measure_accuracy(&run, &server.stop().await?, accuracy::processing_ms);

    let rows = run.rows();

    let mut table = Table::new("overload: twice the capacity is offered", &["", "figure"]);
    let mut add_row = |name: &str, value: String| table.add_row([name.to_owned(), value]);
    add_row("capacity (30,000/s offered), checks/s", format_decimal(capacity, 0));
    add_row(
        "CPU µs for a check there",
        format_decimal(saturated_run.window.cpu_us_per_request(), 1),
    );
    add_row("offered, checks/s", offered_rate.to_string());
    add_row("made, checks/s", format_decimal(rows.len() as f64 / run.window.seconds, 0));
    add_row("outcomes", format!("{:?}", AgentResults::count_outcomes(&rows)));
    add_row("slots missed", run.missed_slots().to_string());
    let scheduled_checks =
        f64::from(offered_rate) * (run.window_end_ms - run.window_start_ms) as f64 / 1_000.0;
    let unaccounted_checks = scheduled_checks - rows.len() as f64 - run.missed_slots() as f64;
    add_row("slots unaccounted for", unaccounted_checks.round().to_string());

    let failed_checks = rows.iter().filter(|row| row.outcome != Outcome::Ok).count();
    table.add_goal(
        "overload: healthy targets not reported ok",
        "0",
        failed_checks.to_string(),
        failed_checks == 0,
    );
    table.add_goal(
        "overload: slots neither made nor counted as missed",
        "under 0.1 %",
        format!("{:.3} %", 100.0 * unaccounted_checks / scheduled_checks),
        unaccounted_checks.abs() < scheduled_checks * 0.001,
    );

    add_fairness_results(&mut table, &run, offered_rate);

    table.add_row([
        "reported against the target's own time".to_owned(),
        format!(
            "off by p50 {:.3}, p99 {:.3}, at most {:.2} ms; {:.2} % within 1 ms or 2 %",
            accuracy.p50_ms, accuracy.p99_ms, accuracy.worst_ms, accuracy.accurate_percent
        ),
    ]);
    let goal_name = "overload: processing within 1 ms or 2 %";
    table.add_goal(goal_name, accuracy::ACCURACY_GOAL, accuracy.describe(), accuracy.meets_goal());
    table.add_note(summarise_run(&run));
    Ok(table)
}

/// Adds the row and goal for how evenly the checks were distributed across monitors.
fn add_fairness_results(table: &mut Table, run: &AgentRun, monitor_count: u32) {
    let mut checks_per_monitor: BTreeMap<u32, f64> =
        (0..monitor_count).map(|monitor| (monitor, 0.0)).collect();
    for row in run.rows() {
        *checks_per_monitor.entry(row.monitor).or_default() += 1.0;
    }
    let check_count_at = |fraction| quantile(checks_per_monitor.values().copied(), fraction);

    table.add_row([
        "checks of one monitor, of the slots due: least, p1, p50, p99, most".to_owned(),
        format!(
            "{} {} {} {} {} of {:.0}",
            check_count_at(0.0),
            check_count_at(0.01),
            check_count_at(0.5),
            check_count_at(0.99),
            check_count_at(1.0),
            run.window.seconds
        ),
    ]);
    table.add_goal(
        "overload: checks of one monitor, least and most",
        "within 2 of each other",
        format!("{} and {} of {:.0}", check_count_at(0.0), check_count_at(1.0), run.window.seconds),
        check_count_at(1.0) - check_count_at(0.0) <= 2.0,
    );
}
