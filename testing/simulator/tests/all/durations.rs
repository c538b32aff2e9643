//! Verifies that an incident's summary calls its duration an estimate only if checks are missing.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hyperverge_sim::command::simulate;
use hyperverge_sim::scenario::read;

/// Returns the final summary of an outage from minute 20 to minute 60. The `fault` affects every
/// agent for ten minutes.
fn outage_summary(regions: &str, fault: &str, fault_minute: u32) -> String {
    let text = format!(
        r#"
        settle = "20m"
        regions = {regions}
        [[monitors]]
        name = "shop"
        target = "https://shop.example.com/"
        interval = "60s"
        [[faults]]
        kind = "refuse"
        at = "20m"
        for = "40m"
        monitors = ["shop"]
        [[faults]]
        kind = "{fault}"
        at = "{fault_minute}m"
        for = "10m"
        "#
    );
    let report = simulate(&read(&text, "durations").unwrap(), 1);
    assert_eq!(report.violations, [""; 0], "{text}");

    let mut incidents = report.incidents.into_iter();
    incidents.find(|incident| incident.subject == "shop" && incident.paged).unwrap().summary
}

const FLEETS: [&str; 2] = [r#"["eu"]"#, r#"["eu", "us", "ap"]"#];

#[test]
fn duration_is_an_estimate_if_agents_were_stopped() {
    for regions in FLEETS {
        for (minute, is_estimate) in [(3, false), (15, true), (35, true), (55, true), (65, false)] {
            let summary = outage_summary(regions, "agent_crash", minute);
            assert!(summary.starts_with("shop recovered after "), "{regions} {minute}: {summary}");
            assert_eq!(summary.contains("about"), is_estimate, "{regions} {minute}: {summary}");
        }
    }
}

#[test]
fn duration_is_exact_if_results_were_only_late() {
    for regions in FLEETS {
        for fault in ["partition", "control_crash"] {
            for minute in [15, 35, 55] {
                let summary = outage_summary(regions, fault, minute);
                let context = format!("{regions} {fault} {minute}: {summary}");
                assert!(summary.starts_with("shop recovered after "), "{context}");
                assert!(!summary.contains("about"), "{context}");
            }
        }
    }
}
