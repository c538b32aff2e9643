//! Verifies alerts when the control plane returns before one of two regions does.

use hyperverge_sim::command::simulate;
use hyperverge_sim::report::NotificationRecord;
use hyperverge_sim::scenario::read;

fn shop_notifications(policy: &str, faults: &str, seed: u64) -> Vec<NotificationRecord> {
    let text = format!(
        r#"
        settle = "12m"
        regions = ["eu-west", "us-east"]
        monitors = [
            {{ name = "shop", target = "https://shop.example.com/", interval = "60s", policy = {policy} }},
        ]
        faults = [{faults}]"#
    );
    let mut notifications =
        simulate(&read(&text, "restart").expect("a valid scenario"), seed).notifications;
    notifications.retain(|message| message.subjects == ["shop"]);
    notifications
}

#[test]
fn outage_that_outlasts_its_alert_delay_is_reported_although_a_region_stopped() {
    for (duration, expected_count) in [("7m", 1), ("3m50s", 0)] {
        let faults = format!(
            r#"
            {{ kind = "status", at = "3m", for = "{duration}", monitors = ["shop"] }},
            {{ kind = "control_crash", at = "5m", for = "6m" }},
            {{ kind = "agent_crash", at = "6m", for = "6m", regions = ["us-east"] }},"#
        );
        for seed in 1..=3 {
            let messages = shop_notifications(r#"{ notify_after = "4m" }"#, &faults, seed);
            assert_eq!(messages.len(), expected_count, "outage of {duration}, seed {seed}");
        }
    }
}

#[test]
fn failures_from_before_a_restart_do_not_shorten_a_confirmation() {
    let faults = r#"
        { kind = "status", at = "2m", for = "2m", monitors = ["shop"] },
        { kind = "control_crash", at = "3m50s", for = "4m" },
        { kind = "partition", at = "3m50s", for = "4m25s", regions = ["us-east"] },
        { kind = "status", at = "7m55s", for = "5m", monitors = ["shop"] },"#;
    // With these seeds, eu-west reports the second outage while us-east is still disconnected.
    for seed in [7, 12, 17, 21] {
        let messages = shop_notifications("{ flap = { changes = 0 } }", faults, seed);
        let alert = messages.iter().rfind(|message| message.kind == "opened").unwrap();
        assert!((475_000..510_000).contains(&alert.at_ms), "seed {seed}: {} ms", alert.at_ms);
    }
}
