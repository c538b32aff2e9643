//! Verifies that a quorum's outage isn't blamed on one of its agents after another has stopped.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hyperverge_sim::command::simulate;
use hyperverge_sim::report::Report;
use hyperverge_sim::scenario::read;

/// Simulates an outage in two of three regions from minute 5. One of their agents stops in minute 8.
fn simulate_outage(duration: &str, other_fault: &str) -> Report {
    let text = format!(
        r#"
        regions = ["eu-west", "us-east", "ap-south"]
        monitors = [
            {{ name = "shop", target = "https://shop.example.com/" }},
            {{ name = "mail", target = "https://mail.example.org/" }},
            {{ name = "docs", target = "https://docs.example.net/" }},
        ]
        faults = [
            {{ kind = "status", at = "5m", for = "{duration}", monitors = ["*"], regions = ["eu-west", "us-east"] }},
            {{ kind = "agent_crash", at = "8m", for = "20m", regions = ["us-east"] }},
            {other_fault}
        ]
        "#
    );
    let report = simulate(&read(&text, "stopped-agent").unwrap(), 1);
    assert!(report.ok, "{:?}", report.violations);
    report
}

fn distrusted_agents(report: &Report) -> Vec<&str> {
    let changes = report.trust_changes.iter().filter(|change| change.distrusted);
    changes.map(|change| change.agent.as_str()).collect()
}

#[test]
fn remaining_agent_stays_trusted() {
    assert_eq!(distrusted_agents(&simulate_outage("15m", "")), [] as [&str; 0]);
}

#[test]
fn late_results_of_the_remaining_agent_count() {
    let report = simulate_outage("15m", r#"{ kind = "control_crash", at = "4m", for = "26m" }"#);
    let shop = report.incidents.iter().find(|incident| incident.subject == "shop").unwrap();
    assert!(shop.summary.starts_with("shop recovered after 15m"), "{}", shop.summary);
    assert!(!shop.summary.contains("eu-west had no data"), "{}", shop.summary);
}

#[test]
fn stopped_agent_does_not_confirm_a_later_fault() {
    let fault = r#"{ kind = "agent_egress", at = "16m", for = "5m", regions = ["eu-west"] }"#;
    assert_eq!(distrusted_agents(&simulate_outage("4m", fault)), ["eu-west-1"]);
}
