//! Verifies that alerts at the default interval don't depend on when monitors happen to be checked.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hyperverge_sim::command::simulate;
use hyperverge_sim::report::Report;
use hyperverge_sim::scenario::read;

const FAULT_START_MS: i64 = 240_000;

/// Runs a scenario with one, two and three regions.
fn run(scenario: &str) -> impl Iterator<Item = Report> {
    (1..=3).map(move |region_count| {
        let regions = &["eu", "us", "ap"][..region_count];
        let text = format!("settle = \"7m\"\nregions = {regions:?}\n{scenario}");
        let report = simulate(&read(&text, "extra-checks").unwrap(), region_count as u64);
        assert_eq!(report.violations, Vec::<String>::new(), "{text}");
        report
    })
}

#[test]
fn dead_host_is_confirmed_within_seconds() {
    for (fault, limit_ms) in [("refuse", 15_000), ("hang", 40_000)] {
        let scenario = format!(
            r#"
            monitors = [{{ name = "api", target = "https://api.example.com/", copies = 40 }}]
            faults = [{{ kind = "{fault}", at = "4m", for = "3m", monitors = ["*"] }}]
            "#
        );
        for report in run(&scenario) {
            let down = report
                .verdicts
                .iter()
                .filter(|change| change.to == "down" && change.from != "down");
            let in_time = down.filter(|change| change.at_ms - FAULT_START_MS <= limit_ms);
            assert_eq!(in_time.count(), 40, "{fault}");
            let alerts = report.notifications.iter().filter(|page| page.kind != "resolved");
            assert!((1..=2).contains(&alerts.count()), "{fault}: {:?}", report.notifications);
        }
    }
}

#[test]
fn only_services_that_outlast_their_window_alert() {
    let scenario = r#"
        monitors = [
            { name = "finished", target = "https://finished.example.com/" },
            { name = "stuck", target = "https://stuck.example.net/" },
        ]
        maintenance_windows = [{ name = "release", at = "3m", for = "6m", matchers = { monitors = ["*"] } }]
        faults = [
            { kind = "refuse", at = "4m", for = "298s", monitors = ["finished"] },
            { kind = "refuse", at = "4m", for = "7m", monitors = ["stuck"] },
        ]
        "#;
    for report in run(scenario) {
        let [alert, _recovery] = &report.notifications[..] else {
            panic!("{:?}", report.notifications)
        };
        assert_eq!(alert.subjects, ["stuck"]);
        assert!((540_000..545_000).contains(&alert.at_ms), "{alert:?}");
    }
}

#[test]
fn healthy_parent_is_checked_instead_of_awaited() {
    let scenario = r#"
        monitors = [
            { name = "db", target = "https://db.example.com/", interval = "5m" },
            { name = "shop", target = "https://shop.example.net/", depends_on = ["db"] },
        ]
        faults = [{ kind = "refuse", at = "7m", for = "3m", monitors = ["shop"] }]
        "#;
    for report in run(scenario) {
        let down = report.verdicts.iter().find(|change| change.to == "down").unwrap();
        assert!(report.notifications[0].at_ms - down.at_ms < 12_000, "{:?}", report.notifications);
    }
}
