//! Checks that the committed notification snapshots match the current output. Three are in
//! `docs/reference/notifications/`, and the rest are in `tests/notifications/`.

use hyperverge_sim::command::load;
use hyperverge_sim::notifications::render_page;
use std::path::Path;

/// Run `make notifications` to update the snapshots.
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
            "{name}: `make notifications` writes it anew; first {first_difference:?}"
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
}
