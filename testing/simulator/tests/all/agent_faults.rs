//! Verifies that an outage just after an agent's fault alerts, whenever the agent is trusted again.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hyperverge_sim::command::simulate;
use hyperverge_sim::report::Report;
use hyperverge_sim::scenario::read;

/// Simulates a fault of one of two agents that ends at second 420, and then a 65-second outage.
fn simulate_outage(start_secs: u32, seed: u64) -> Report {
    let text = format!(
        r#"
        settle = "20m"
        regions = ["eu-west", "us-east"]
        monitors = [
            {{ name = "site", target = "https://www.site-#.example", address = "10.#.0.1", copies = 3, hosts = 3 }},
            {{ name = "shop", target = "https://shop.example.com/" }},
        ]
        faults = [
            {{ kind = "agent_egress", at = "4m", for = "3m", regions = ["eu-west"] }},
            {{ kind = "status", at = "{start_secs}s", for = "65s", monitors = ["shop"] }},
        ]
        "#
    );
    simulate(&read(&text, "agent-fault").unwrap(), seed)
}

#[test]
fn short_outage_alerts_once_and_does_not_flap() {
    let mut problems = Vec::new();
    for seed in 1..=6 {
        for start_secs in (422..500).step_by(7) {
            let report = simulate_outage(start_secs, seed);
            let notifications = report.notifications.iter();
            let kinds: Vec<&str> = notifications
                .filter(|notification| notification.subjects == ["shop"])
                .map(|notification| notification.kind.as_str())
                .collect();
            let mut events = report.incidents.iter().flat_map(|incident| &incident.events);
            let is_misleading = events.any(|event| {
                event.summary.contains("is flapping") || event.summary.contains("is still failing")
            });
            let incident_count = (report.incidents.iter())
                .filter(|incident| incident.subject == "shop")
                .filter(|incident| incident.opened_ms > i64::from(start_secs) * 1_000)
                .filter(|incident| incident.cause.as_deref() == Some("status"))
                .count();

            let count = |kind| kinds.iter().filter(|other| **other == kind).count();
            let is_reported_once = count("resolved") == 1 && count("opened") <= 1;
            // If only the history shows the outage, live evaluation has opened a warning for it.
            let max_incident_count = if count("opened") == 1 { 1 } else { 2 };
            if !is_reported_once
                || incident_count > max_incident_count
                || is_misleading
                || !report.ok
            {
                let violations = report.violations;
                problems.push(format!(
                    "seed {seed} at {start_secs} s: {kinds:?}, {incident_count} incidents, misleading: {is_misleading}, {violations:?}"
                ));
            }
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}
