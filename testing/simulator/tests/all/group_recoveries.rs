//! Verifies that a delayed group recovery doesn't make a monitor look healthy during a new outage.

use hyperverge_sim::command::simulate;
use hyperverge_sim::notifications::render_page;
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
    let mut scenario = read(text, "group-recovery").unwrap();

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
            scenario.seed = seed;
            assert!(render_page(&scenario).contains(r#""is_down_again": true"#), "seed {seed}");
            late_recovery_count += 1;
        }
    }
    assert!(late_recovery_count > 0, "no recovery followed the new alert");
}

/// Returns the minute in which a group of 31 monitors reports its recovery. Its shops recover in
/// minute 13, long after the cart's first outage.
fn large_group_recovery_minute(cart_policy: &str, faults: &str) -> i64 {
    let text = format!(
        r#"
        settle = "11m"
        regions = ["eu-west", "us-east"]
        monitors = [
            {{ name = "shop", target = "https://edge.example.com/", interval = "10s", copies = 30 }},
            {{ name = "cart", target = "https://edge.example.com/cart", interval = "10s", policy = {cart_policy} }},
        ]
        faults = [
            {{ kind = "refuse", at = "3m", for = "10m", monitors = ["shop-*"] }},
            {{ kind = "refuse", at = "3m", for = "3m", monitors = ["cart"] }},
            {faults}
        ]"#
    );
    let report = simulate(&read(&text, "large-group").expect("a valid scenario"), 2);
    let mut recoveries = report.notifications.iter().filter(|message| message.kind == "resolved");
    recoveries.find(|message| message.group.is_some()).expect("a recovery").at_ms / 60_000
}

#[test]
fn missing_results_do_not_release_the_recovery_of_a_large_group() {
    for interruption in [
        r#"{ kind = "control_crash", at = "14m", for = "2m" }"#,
        r#"{ kind = "partition", at = "14m", for = "2m", regions = ["us-east"] }"#,
    ] {
        let relapse = r#"{ kind = "refuse", at = "11m", for = "6m", monitors = ["cart"] }"#;
        let minute = large_group_recovery_minute("{}", &format!("{relapse}, {interruption}"));
        assert_eq!(minute, 17, "{interruption}");
    }
}

#[test]
fn recovery_of_a_large_group_waits_until_a_quorums_failure_is_decided() {
    let relapse = r#"{ kind = "refuse", at = "13m", for = "3m", monitors = ["cart"] }"#;
    assert_eq!(large_group_recovery_minute("{ confirm = false, fail_after = 8 }", relapse), 16);
}

#[test]
fn failure_in_one_region_barely_delays_the_recovery_of_a_large_group() {
    let fault = r#"{ kind = "refuse", at = "13m", for = "3m", monitors = ["cart"], regions = ["us-east"] }"#;
    assert_eq!(large_group_recovery_minute("{ confirm = false, fail_after = 8 }", fault), 13);
}
