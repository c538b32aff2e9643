//! Tests that maintenance windows match the names and labels that a monitor had at the time.

use crate::units::ts;
use hyperverge_control_core::notification::Labels;
use hyperverge_control_core::notification::coverage::{Coverage, Identity, covered};
use hyperverge_control_core::notification::name_changes::{NameChanges, rename_in};
use hyperverge_control_core::notification::suppression::Matchers;
use proptest::prelude::*;

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];

fn identity(since: i64, name: &str, rack: &str) -> Identity {
    Identity {
        since: ts(since),
        name: name.into(),
        labels: [("rack".to_owned(), rack.to_owned())].into(),
    }
}

fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

#[test]
fn label_counts_only_while_the_monitor_had_it() {
    let matchers = Matchers { labels: identity(0, "", "b4").labels, monitors: Vec::new() };
    let coverage = Coverage::of(
        &matchers,
        &NameChanges::default(),
        &[ts(10)..ts(40), ts(60)..ts(90)],
        &(ts(0)..ts(80)),
    );
    let left = [identity(0, "a", "b4"), identity(70, "a", "c1")];
    assert_eq!(covered(&coverage, &left), [ts(10)..ts(40), ts(60)..ts(70)]);
    let came = [identity(0, "a", "c1"), identity(30, "a", "b4")];
    assert_eq!(covered(&coverage, &came), [ts(30)..ts(40), ts(60)..ts(80)]);
}

#[test]
fn rename_does_not_repeat_a_name() {
    let mut list = names(&["a", "b", "c"]);
    rename_in(&mut list, "a", "c");
    rename_in(&mut list, "b", "d");
    assert_eq!(list, ["d", "c"]);
}

#[test]
fn successor_follows_several_renames() {
    let mut changes = NameChanges::default();
    changes.record(&names(&["a", "x"]), &names(&["b", "x"]), ts(1));
    changes.record(&names(&["b", "x"]), &names(&["c", "x"]), ts(2));
    assert_eq!(["a", "b", "x"].map(|name| changes.successor(name)), ["c", "c", "x"]);
}

proptest! {
    /// Randomly renames three monitors to unused names, sometimes several times per millisecond,
    /// and compares the computed coverage with what matched at each millisecond.
    #[test]
    fn past_equals_what_matched_at_each_moment(
        listed in prop::sample::subsequence(NAMES.to_vec(), 1..4),
        steps in prop::collection::vec(prop::collection::vec((0..3_usize, 0..5_usize), 0..3), 20),
        (from, to) in (0..10_i64, 10..21_i64),
    ) {
        let mut matchers = Matchers { labels: Labels::new(), monitors: names(&listed) };
        let mut changes = NameChanges::default();
        let mut present = ["a", "b", "c"];
        let mut identities = present.map(|name| vec![identity(0, name, "")]);
        let mut truth = [const { Vec::new() }; 3];
        for (now, renames) in (0..).zip(steps) {
            for (monitor, name) in renames {
                if present.contains(&NAMES[name]) {
                    continue;
                }
                let before = matchers.monitors.clone();
                rename_in(&mut matchers.monitors, present[monitor], NAMES[name]);
                changes.record(&before, &matchers.monitors, ts(now));
                present[monitor] = NAMES[name];
                identities[monitor].push(identity(now, NAMES[name], ""));
            }
            for (name, truth) in present.iter().zip(&mut truth) {
                if (from..to).contains(&now) && matchers.take_monitor(name, &Labels::new()) {
                    truth.push(now);
                }
            }
        }
        let coverage =
            Coverage::of(&matchers, &changes, &[ts(0)..ts(8), ts(8)..ts(20)], &(ts(from)..ts(to)));
        for (identities, truth) in identities.iter().zip(truth) {
            let moments: Vec<i64> = covered(&coverage, identities)
                .into_iter()
                .flat_map(|range| range.start.as_millis()..range.end.as_millis())
                .collect();
            prop_assert_eq!(moments, truth);
        }
    }
}
