//! Verifies that a delayed group recovery doesn't make a monitor look healthy during a new outage.

use hyperverge_sim::command::simulate;
use hyperverge_sim::scenario::read;

#[test]
fn recovery_of_a_channels_only_member_says_that_it_is_down_again() {
    let text = r#"
        settle = "20m"
        regions = ["eu-west"]
        channels = ["default", "shop-team"]
        monitors = [
            { name = "site", target = "https://site-#.shared.example/", copies = 3, hosts = 3 },
            { name = "shop", target = "https://shop.shared.example/", notify = ["shop-team"] },
        ]
        faults = [
            { kind = "status", at = "5m", for = "12m", monitors = ["site*"] },
            { kind = "status", at = "5m", for = "4m", monitors = ["shop"] },
            { kind = "status", at = "10m", for = "5m", monitors = ["shop"] },
        ]
    "#;
    let scenario = read(text, "group-recovery").unwrap();

    let mut late_recovery_count = 0;
    for seed in 1..=10 {
        let report = simulate(&scenario, seed);
        let messages: Vec<_> = report
            .notifications
            .iter()
            .filter(|message| message.channels.iter().any(|name| name == "shop-team"))
            .collect();
        if let [_, second, third, ..] = messages[..]
            && (second.kind.as_str(), third.kind.as_str()) == ("opened", "resolved")
        {
            assert!(third.summary.contains("down again"), "seed {seed}: {}", third.summary);
            late_recovery_count += 1;
        }
    }
    assert!(late_recovery_count > 0, "no recovery followed the new alert");
}
