//! Checks that the committed notification snapshots match the current output. Three are in
//! `docs/reference/notifications/`, and the rest are in `tests/notifications/`.

use hyperverge_sim::command::load;
use hyperverge_sim::notifications::page;
use std::path::Path;

/// Run `make notifications` to update the snapshots.
#[test]
fn the_committed_pages_are_what_is_sent() {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut scenarios: Vec<_> =
        here.join("notifications").read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    scenarios.sort();
    assert_eq!(scenarios.len(), 12);

    for scenario in scenarios {
        let name = scenario.file_stem().unwrap().to_str().unwrap();
        let example = here.join(format!("../../docs/reference/notifications/{name}.md"));
        let committed = if example.exists() {
            example
        } else {
            here.join(format!("tests/notifications/{name}.md"))
        };
        let committed = std::fs::read_to_string(&committed).unwrap();

        let sent = page(&load(&scenario).unwrap());
        let differs = committed.lines().zip(sent.lines()).find(|(then, now)| then != now);
        assert!(
            committed == sent,
            "{name}: `make notifications` writes it anew; first {differs:?}"
        );
    }
}
