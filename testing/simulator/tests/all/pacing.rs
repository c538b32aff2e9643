//! Measures at the target how many requests routine events cause.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hyperverge_sim::report::{Report, build_report};
use hyperverge_sim::scenario::read;
use hyperverge_sim::world::{Options, World};

/// Runs `events` against monitors on one host, and returns the times of the requests.
fn run(monitor_count: usize, events: &str, seed: u64) -> (Vec<i64>, Report) {
    let text = format!(
        r#"
        duration = "14m"
        regions = ["eu", "us", "ap"]
        monitors = [{{ name = "api", target = "https://api.example.com/", copies = {monitor_count} }}]
        {events}
        "#
    );
    let mut world =
        World::new(&read(&text, "pacing").unwrap(), Options { seed, alerting_enabled: true });
    world.run();
    let report = build_report(&world);
    assert_eq!(report.violations, Vec::<String>::new(), "{events}");
    (world.reference.request_times(), report)
}

/// Returns the first request that exceeds 10 requests per second with a burst of 30.
fn first_rejected(times: &[i64]) -> Option<i64> {
    let mut drained_at = 0;
    times.iter().copied().find(|at| {
        drained_at = drained_at.max(*at) + 100;
        drained_at - at > 30 * 100
    })
}

fn edits(first: &str, second: &str) -> String {
    format!(
        r#"changes = [
            {{ at = "2m", monitors = ["*"], set = {{ {first} }} }},
            {{ at = "4m", monitors = ["*"], set = {{ {second} }} }},
        ]"#
    )
}

#[test]
fn routine_events_stay_within_rate_limit() {
    let agent_fault = |kind| {
        format!(
            r#"faults = [{{ kind = "{kind}", at = "3m", for = "50s", agents = ["eu-1", "us-1", "ap-1"] }}]"#
        )
    };
    let cases = [
        edits("enabled = false", "enabled = true"),
        edits(r#"interval = "5m""#, r#"interval = "1m""#),
        edits(r#"regions = ["eu"]"#, r#"regions = ["*"]"#),
        agent_fault("agent_crash"),
        agent_fault("agent_suspend"),
    ];
    for (events, seed) in cases.iter().zip(1..) {
        let (times, _) = run(60, events, seed);
        assert_eq!(first_rejected(&times), None, "{events}");
    }
}

#[test]
fn relabelling_changes_neither_requests_nor_verdicts() {
    let events = edits(r#"labels = { tier = "1" }"#, r#"labels = { tier = "2" }"#);
    let [(times, report), (usual_times, usual_report)] =
        [&events, ""].map(|events| run(60, events, 1));
    // Clock estimates differ slightly, so a request at the very end can fall outside either run.
    assert!(times.len().abs_diff(usual_times.len()) <= 1);
    let mut pairs = times.into_iter().zip(usual_times);
    assert_eq!(pairs.find(|(at, usual_at)| (at - usual_at).abs() >= 100), None);
    assert_eq!(report.verdicts.len(), usual_report.verdicts.len());
}

#[test]
fn outage_of_whole_host_is_reported_promptly() {
    for (fault, limit_ms, max_alerts) in [("refuse", 20_000, 1), ("status", 30_000, 2)] {
        for seed in 1..=3 {
            let events = format!(
                r#"faults = [{{ kind = "{fault}", at = "4m", for = "2m", monitors = ["*"] }}]"#
            );
            let (_, report) = run(40, &events, seed);
            let down = report
                .verdicts
                .iter()
                .filter(|change| change.to == "down" && change.from != "down");
            assert_eq!(
                down.filter(|change| change.at_ms <= 240_000 + limit_ms).count(),
                40,
                "{fault}"
            );

            let alerts =
                Vec::from_iter(report.notifications.iter().filter(|page| page.kind != "resolved"));
            assert!((1..=max_alerts).contains(&alerts.len()), "{fault}: {alerts:?}");
            assert!(alerts[0].at_ms <= 240_000 + limit_ms, "{fault}: {alerts:?}");
        }
    }
}
