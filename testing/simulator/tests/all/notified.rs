//! Verifies the alert timings in the "With a majority as quorum" table in
//! `docs/concepts/incidents.md`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hyperverge_sim::command::simulate;
use hyperverge_sim::scenario::read;

/// Time at which the target starts failing, in milliseconds.
const FAILS_AT: i64 = 780_000;

/// Returns the delay from the failure to the outage alert on the default channel, in milliseconds.
fn notified_after(regions: usize, failing: usize, offline: bool) -> Option<i64> {
    let names: Vec<String> = (1..=regions).map(|number| format!("r{number}")).collect();
    let some = |names: &[String]| format!("{names:?}");
    let mut text = format!(
        r#"
        settle = "15m"
        regions = {}
        [[monitors]]
        name = "shop"
        target = "https://shop.example.com/"
        interval = "30s"
        [[faults]]
        kind = "refuse"
        at = "13m"
        for = "8m"
        monitors = ["shop"]
        regions = {}
        "#,
        some(&names),
        some(&names[..failing])
    );
    if offline {
        let last = some(&names[regions - 1..]);
        text.push_str(&format!(
            "\n[[faults]]\nkind = \"partition\"\nat = \"4m\"\nfor = \"17m\"\nregions = {last}\n"
        ));
    }

    let report = simulate(&read(&text, "table").unwrap(), 1);
    assert_eq!(report.violations, Vec::<String>::new(), "{text}");
    let mut pages = report.pages.iter();
    let page =
        pages.find(|page| page.kind == "opened" && page.subjects.iter().any(|it| it == "shop"));
    page.map(|page| page.at_ms - FAILS_AT)
}

#[test]
fn the_table_of_the_manual_holds() {
    const AT_ONCE: std::ops::Range<i64> = 0..60_000;
    const AFTER_TWO_MINUTES: std::ops::Range<i64> = 120_000..190_000;
    for (regions, failing, online, with_one_offline) in [
        (1, 1, Some(AT_ONCE), None),
        (2, 1, None, Some(Some(AFTER_TWO_MINUTES))),
        (2, 2, Some(AT_ONCE), None),
        (3, 1, None, Some(Some(AFTER_TWO_MINUTES))),
        (3, 2, Some(AT_ONCE), Some(Some(AT_ONCE))),
        (5, 1, None, Some(None)),
        (5, 2, None, Some(Some(AFTER_TWO_MINUTES))),
        (5, 3, Some(AT_ONCE), Some(Some(AT_ONCE))),
    ] {
        for (offline, expected) in [(false, Some(online)), (true, with_one_offline)] {
            let Some(expected) = expected else { continue };
            let after = notified_after(regions, failing, offline);
            let what = format!("{failing} of {regions} fail, one offline: {offline}; {after:?}");
            assert_eq!(after.is_some(), expected.is_some(), "{what}");
            assert!(
                after.iter().zip(&expected).all(|(after, within)| within.contains(after)),
                "{what}"
            );
        }
    }
}
