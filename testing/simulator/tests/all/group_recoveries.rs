//! Verifies that a delayed group recovery doesn't make a monitor look healthy during a new outage.

use hyperverge_sim::command::simulate;
use hyperverge_sim::scenario::read;

#[test]
fn recovery_does_not_wait_for_other_channels_monitors() {
    let text = r#"
        settle = "20m"
        regions = ["eu-west"]
        channels = ["default", "shop-team"]
        monitors = [
            { name = "site", target = "https://shared.example/", copies = 3 },
            { name = "shop", target = "https://shared.example/shop", notify = ["shop-team"] },
        ]
        faults = [
            { kind = "status", at = "5m", for = "12m", monitors = ["site*"] },
            { kind = "status", at = "5m", for = "3m", monitors = ["shop"] },
            { kind = "status", at = "11m", for = "4m", monitors = ["shop"] },
        ]
    "#;
    let scenario = read(text, "group-recovery").unwrap();

    for seed in 1..=10 {
        let report = simulate(&scenario, seed);
        let messages = report.notifications.iter();
        let messages = messages.filter(|message| message.channels == ["shop-team"]);
        let recoveries = messages.filter(|message| message.kind == "resolved");
        let minutes: Vec<i64> = recoveries.map(|message| message.at_ms / 60_000).collect();
        assert!(matches!(minutes[..], [8 | 9, _]), "seed {seed}: {minutes:?}");
    }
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

#[test]
fn recovery_of_the_first_members_does_not_repeat_an_escalation() {
    let text = r#"
        settle = "5m"
        regions = ["eu-west", "us-east"]
        channels = ["default", "manager"]
        routes = [{ name = "all", channels = ["default"], escalate = [{ after = "2m", channels = ["manager"] }] }]
        monitors = [
            { name = "shop", target = "https://edge.example.com/", interval = "10s", copies = 2 },
            { name = "cart", target = "https://edge.example.com/cart", interval = "10s" },
        ]
        faults = [
            { kind = "refuse", at = "3m", for = "4m", monitors = ["shop-*"] },
            { kind = "refuse", at = "3m30s", for = "6m", monitors = ["cart"] },
        ]
    "#;
    let report = simulate(&read(text, "escalation").unwrap(), 1);
    let messages = report.notifications.iter().filter(|message| message.channels == ["manager"]);
    assert_eq!(messages.map(|message| message.kind.as_str()).collect::<Vec<_>>(), ["opened"]);
}
