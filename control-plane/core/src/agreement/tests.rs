use super::*;
use crate::time::units::{ms, ts};

const SECOND: i64 = 1_000;

/// Builds one reading per second for each region, with values from `values_for(region, round)`.
fn regions(
    rounds: i64,
    count: i64,
    seen: impl Fn(i64, i64) -> Vec<&'static str>,
) -> Vec<RegionReadings> {
    let reading = |region: i64, round: i64| {
        let values: Vec<String> = seen(region, round).into_iter().map(str::to_owned).collect();
        let at = round * SECOND + region * SECOND / count;
        Reading { at: ts(at), shown: values.join(", "), values, cached_ms: ms(0) }
    };
    let all = (0..count).map(|region| RegionReadings {
        region: format!("r{region}"),
        readings: (0..rounds).map(|round| reading(region, round)).collect(),
    });
    all.collect()
}

fn spec(aspect: &str, more: &str) -> MonitorSpec {
    let kind = if aspect == "answers" { "dns" } else { "http" };
    let target = if kind == "dns" { "example.com" } else { "https://example.com" };
    let json = format!(
        r#"{{"name": "a", "kind": "{kind}", "target": "{target}", "interval": "1s", "agree": "{aspect}"{more}}}"#
    );
    MonitorSpec::from_json(json.as_bytes()).expect("a good monitor")
}

fn found(
    aspect: &str,
    regions: &[RegionReadings],
    before: Option<&Difference>,
) -> Option<Difference> {
    let spec = spec(aspect, "");
    compare(&spec, 1, spec.agree[0], regions, before, newest(regions))
}

fn newest(regions: &[RegionReadings]) -> Timestamp {
    regions
        .iter()
        .filter_map(|region| region.readings.last())
        .map(|reading| reading.at)
        .max()
        .unwrap_or(ts(0))
}

#[test]
fn one_region_with_another_certificate_is_found_and_named() {
    let old_in_one = |region, _| vec![if region == 1 { "old" } else { "new" }];
    let difference = found("certificate", &regions(3, 3, old_in_one), None).expect("found");
    let seen: Vec<&str> = difference.seen.values().map(String::as_str).collect();
    assert_eq!(seen, ["new", "old", "new"]);
    assert!(found("certificate", &regions(1, 3, old_in_one), None).is_none(), "too early to tell");
    assert!(found("certificate", &regions(3, 3, |_, _| vec!["new"]), None).is_none());
}

#[test]
fn a_renewal_that_reaches_one_region_after_the_other_is_no_difference() {
    for changes_at in 0..6 {
        let renewed =
            |region, round| vec![if round * 3 + region >= changes_at { "new" } else { "old" }];
        for rounds in 1..6 {
            assert!(found("certificate", &regions(rounds, 3, renewed), None).is_none());
        }
    }
}

#[test]
fn a_balancer_with_two_certificates_is_found_and_shown() {
    let mixed = |region, round| vec![if (region + round) % 2 == 0 { "old" } else { "new" }];
    let difference = found("certificate", &regions(4, 3, mixed), None).expect("found");
    assert_eq!(difference.seen["r0"], "new and old");
}

#[test]
fn a_difference_lasts_until_every_region_saw_the_same_twice() {
    let until = |end: i64| {
        move |region, round| vec![if region == 1 && round < end { "old" } else { "new" }]
    };
    let before = found("certificate", &regions(5, 3, until(9)), None).expect("found");
    let after = |rounds| found("certificate", &regions(rounds, 3, until(5)), Some(&before));
    assert_eq!(after(6).map(|it| it.since), Some(before.since));
    assert_eq!(after(7), None);

    let spec = spec("certificate", "");
    let revised =
        compare(&spec, 2, spec.agree[0], &regions(7, 3, until(6)), Some(&before), ts(7 * SECOND));
    assert_eq!(revised, None, "of another revision nothing is known");
}

#[test]
fn a_page_that_changes_all_the_time_says_nothing() {
    let texts = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"];
    let changing = |region, round| vec![texts[(round * 3 + region) as usize % texts.len()]];
    assert!(found("body", &regions(4, 3, changing), None).is_none());
}

#[test]
fn a_difference_ends_where_a_page_only_changes() {
    let old_in_one = |region, _| vec![if region == 1 { "old" } else { "new" }];
    let before = found("body", &regions(3, 3, old_in_one), None).expect("found");
    let texts = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"];
    let changing = regions(4, 3, |region, round| vec![texts[(round * 3 + region) as usize]]);
    assert_eq!(found("body", &changing, Some(&before)), None);
}

#[test]
fn names_that_answer_in_turn_are_no_difference() {
    let pool = ["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4"];
    let one_of = |region, round| vec![pool[((round + region) % 4) as usize]];
    let some_of = |region, round| {
        let first = ((round * 7 + region * 3) % 4) as usize;
        vec![pool[first], pool[(first + 1) % 4]]
    };
    for rounds in 1..20 {
        assert!(found("answers", &regions(rounds, 3, one_of), None).is_none());
        assert!(found("answers", &regions(rounds, 3, some_of), None).is_none());
    }
}

#[test]
fn a_region_with_other_answers_is_found() {
    let inside = |region, _| vec![if region == 2 { "10.0.0.7" } else { "192.0.2.7" }];
    let difference = found("answers", &regions(14, 3, inside), None).expect("found");
    assert_eq!(difference.seen["r2"], "10.0.0.7");
    assert!(found("answers", &regions(9, 3, inside), None).is_none(), "too early to tell");
    let partly = |region, _| vec!["192.0.2.7", if region == 2 { "192.0.2.8" } else { "192.0.2.9" }];
    assert!(found("answers", &regions(14, 3, partly), None).is_some());
}

#[test]
fn answers_that_are_repeated_on_the_way_are_compared_for_longer() {
    let inside = |region, _| vec![if region == 2 { "10.0.0.7" } else { "192.0.2.7" }];
    let mut cached = regions(20, 3, inside);
    cached[0].readings[3].cached_ms = ms(60 * SECOND);
    assert!(found("answers", &cached, None).is_none());

    let spec = spec("answers", "");
    assert_eq!(
        (step(&spec, ms(0)), step(&spec, ms(60 * SECOND)), step(&spec, ms(86_400 * SECOND))),
        (1, 40, 200)
    );

    for reading in cached.iter_mut().flat_map(|region| &mut region.readings) {
        reading.at = ts(reading.at.as_millis() * 40);
    }
    assert!(found("answers", &cached, None).is_some());

    // The readings stay fresh until the next sample, which is due 40 s after the latest.
    let later = newest(&cached) + ms(39 * SECOND);
    assert!(compare(&spec, 1, spec.agree[0], &cached, None, later).is_some());
}
