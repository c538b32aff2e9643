//! Checks that the committed notification snapshots match the current output. Three are in
//! `docs/reference/notifications/`, and the rest are in `tests/notifications/`.

use hyperverge_control_core::notification::NoticeKind;
use hyperverge_sim::command::load;
use hyperverge_sim::control::note::ControlEvent;
use hyperverge_sim::notifications::render_page;
use hyperverge_sim::scenario::read_strict;
use hyperverge_sim::world::{Options, World};
use std::path::Path;

/// Run `make references` to update the snapshots.
#[test]
fn notification_snapshots_are_up_to_date() {
    let manifest_dir = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut scenarios: Vec<_> = manifest_dir
        .join("notifications")
        .read_dir()
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    scenarios.sort();
    assert_eq!(scenarios.len(), 12);

    for scenario in scenarios {
        let name = scenario.file_stem().unwrap().to_str().unwrap();
        let example = manifest_dir.join(format!("../../docs/reference/notifications/{name}.md"));
        let snapshot_path = if example.exists() {
            example
        } else {
            manifest_dir.join(format!("tests/notifications/{name}.md"))
        };
        let snapshot = std::fs::read_to_string(&snapshot_path).unwrap();

        let rendered = render_page(&load(&scenario).unwrap());
        let first_difference =
            snapshot.lines().zip(rendered.lines()).find(|(expected, actual)| expected != actual);
        assert!(
            snapshot == rendered,
            "{name}: stale, so run `make references`; first difference: {first_difference:?}"
        );
    }
}

#[test]
fn group_recovery_counts_monitors_that_are_down_again() {
    let manifest_dir = Path::new(env!("CARGO_MANIFEST_DIR"));
    let scenario =
        load(&manifest_dir.join("scenarios/regressions/member-down-again.toml")).unwrap();
    let page = render_page(&scenario);
    assert!(page.contains("(1 down again): recovered after"), "{page}");
    assert!(page.contains(", but is down again"), "{page}");
}

#[test]
fn recovery_of_a_large_group_waits_for_monitors_that_are_failing_again() {
    // The shops recover in minute 13, long after the cart's first outage. In the second case, the
    // cart's new outage is still unconfirmed then, and in the third it outlasts the wait.
    for (start, duration, recovery_minute, is_down_again) in
        [("11m", "5m", 16, false), ("13m10s", "3m", 16, false), ("11m", "12m", 18, true)]
    {
        let text = format!(
            r#"
            settle = "11m"
            regions = ["eu-west", "us-east"]
            monitors = [
                {{ name = "shop", target = "https://edge.example.com/", interval = "10s", copies = 30 }},
                {{ name = "cart", target = "https://edge.example.com/cart", interval = "10s" }},
            ]
            faults = [
                {{ kind = "refuse", at = "3m", for = "10m", monitors = ["shop-*"] }},
                {{ kind = "refuse", at = "3m", for = "2m", monitors = ["cart"] }},
                {{ kind = "refuse", at = "{start}", for = "{duration}", monitors = ["cart"] }},
            ]"#
        );
        let scenario = read_strict(&text, "large-group").unwrap();
        let mut world = World::new(&scenario, Options { seed: 2, alerting_enabled: true });
        world.run();

        let recoveries = world.event_log.iter().filter_map(|entry| {
            let ControlEvent::Notified(sent) = &entry.event else { return None };
            let group = sent.notice.as_ref()?.group.as_ref()?;
            let has_relapse = group.details.iter().any(|member| member.is_down_again);
            (sent.kind == NoticeKind::Resolved).then_some((entry.at / 60_000, has_relapse))
        });
        let expected = [(recovery_minute, is_down_again)];
        assert_eq!(Vec::from_iter(recoveries), expected, "second outage at {start} for {duration}");
    }
}
