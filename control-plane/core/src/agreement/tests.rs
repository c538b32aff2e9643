use super::*;
use crate::time::units::{ms, ts};

const SECOND: i64 = 1_000;

/// Builds one reading per second for each region, with values from `values_for(region, round)`.
fn build_readings(
    rounds: i64,
    region_count: i64,
    values_for: impl Fn(i64, i64) -> Vec<&'static str>,
) -> Vec<RegionReadings> {
    let reading = |region: i64, round: i64| {
        let values: Vec<String> =
            values_for(region, round).into_iter().map(str::to_owned).collect();
        let at = round * SECOND + region * SECOND / region_count;
        Reading { at: ts(at), description: values.join(", "), values, ttl: ms(0) }
    };
    let readings = (0..region_count).map(|region| RegionReadings {
        region: format!("r{region}"),
        readings: (0..rounds).map(|round| reading(region, round)).collect(),
    });
    readings.collect()
}

fn spec(aspect: &str, extra_fields: &str) -> MonitorSpec {
    let kind = if aspect == "answers" { "dns" } else { "http" };
    let target = if kind == "dns" { "example.com" } else { "https://example.com" };
    let json = format!(
        r#"{{"name": "a", "kind": "{kind}", "target": "{target}", "interval": "1s", "agree": "{aspect}"{extra_fields}}}"#
    );
    MonitorSpec::from_json(json.as_bytes()).expect("a good monitor")
}

fn find_difference(
    aspect: &str,
    regions: &[RegionReadings],
    previous: Option<&Difference>,
) -> Option<Difference> {
    let spec = spec(aspect, "");
    compare(&spec, 1, spec.agree[0], regions, previous, latest_reading_time(regions))
}

fn latest_reading_time(regions: &[RegionReadings]) -> Timestamp {
    regions
        .iter()
        .filter_map(|region| region.readings.last())
        .map(|reading| reading.at)
        .max()
        .unwrap_or(ts(0))
}

#[test]
fn detects_region_with_different_certificate() {
    let one_stale_region = |region, _| vec![if region == 1 { "old" } else { "new" }];
    let difference = find_difference("certificate", &build_readings(3, 3, one_stale_region), None)
        .expect("found");
    let observed: Vec<&str> = difference.values_by_region.values().map(String::as_str).collect();
    assert_eq!(observed, ["new", "old", "new"]);
    assert!(
        find_difference("certificate", &build_readings(1, 3, one_stale_region), None).is_none(),
        "too early to tell"
    );
    assert!(
        find_difference("certificate", &build_readings(3, 3, |_, _| vec!["new"]), None).is_none()
    );
}

#[test]
fn ignores_gradual_certificate_rollout() {
    for renewal_index in 0..6 {
        let certificate_for =
            |region, round| vec![if round * 3 + region >= renewal_index { "new" } else { "old" }];
        for rounds in 1..6 {
            assert!(
                find_difference("certificate", &build_readings(rounds, 3, certificate_for), None)
                    .is_none()
            );
        }
    }
}

#[test]
fn detects_load_balancer_with_two_certificates() {
    let alternating_certificates =
        |region, round| vec![if (region + round) % 2 == 0 { "old" } else { "new" }];
    let difference =
        find_difference("certificate", &build_readings(4, 3, alternating_certificates), None)
            .expect("found");
    assert_eq!(difference.values_by_region["r0"], "new and old");
}

#[test]
fn certificate_mismatch_clears_after_two_matching_checks() {
    let stale_until = |end: i64| {
        move |region, round| vec![if region == 1 && round < end { "old" } else { "new" }]
    };
    let initial_difference =
        find_difference("certificate", &build_readings(5, 3, stale_until(9)), None).expect("found");
    let difference_after = |rounds| {
        find_difference(
            "certificate",
            &build_readings(rounds, 3, stale_until(5)),
            Some(&initial_difference),
        )
    };
    assert_eq!(
        difference_after(6).map(|difference| difference.since),
        Some(initial_difference.since)
    );
    assert!(!initial_difference.is_recovering);
    assert!(difference_after(6).is_some_and(|difference| difference.is_recovering));
    assert_eq!(difference_after(7), None);
}

#[test]
fn mismatch_survives_an_edit_until_new_checks_agree() {
    let stale = |region, _| vec![if region == 2 { "old" } else { "new" }];
    let initial = find_difference("body", &build_readings(5, 3, stale), None).expect("found");
    let after_edit = |readings: Vec<RegionReadings>| {
        compare(&spec("body", ""), 2, Aspect::Body, &readings, Some(&initial), ts(3 * SECOND))
    };
    for rounds in 0..4 {
        let difference = after_edit(build_readings(rounds, 3, stale)).expect("still found");
        assert_eq!(difference.values_by_region, initial.values_by_region);
    }
    assert_eq!(after_edit(build_readings(2, 3, |_, _| vec!["new"])), None);
}

#[test]
fn mismatch_survives_while_the_differing_region_is_offline() {
    let mut readings = build_readings(5, 3, |region, _| vec![if region == 2 { "a" } else { "b" }]);
    let initial = find_difference("body", &readings, None).expect("found");
    readings[2].readings.clear();
    assert!(!find_difference("body", &readings, Some(&initial)).expect("found").is_recovering);
    assert_eq!(find_difference("body", &readings[..2], Some(&initial)), None, "it was removed");
}

#[test]
fn ignores_constantly_changing_body() {
    let texts = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"];
    let changing_body = |region, round| vec![texts[(round * 3 + region) as usize % texts.len()]];
    assert!(find_difference("body", &build_readings(4, 3, changing_body), None).is_none());
}

#[test]
fn region_mismatch_clears_when_body_differs_on_every_check() {
    let one_stale_region = |region, _| vec![if region == 1 { "old" } else { "new" }];
    let initial_difference =
        find_difference("body", &build_readings(3, 3, one_stale_region), None).expect("found");
    let texts = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"];
    let changing_readings =
        build_readings(4, 3, |region, round| vec![texts[(round * 3 + region) as usize]]);
    assert_eq!(find_difference("body", &changing_readings, Some(&initial_difference)), None);
}

#[test]
fn ignores_round_robin_dns() {
    let pool = ["192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4"];
    let single_address = |region, round| vec![pool[((round + region) % 4) as usize]];
    let two_addresses = |region, round| {
        let first = ((round * 7 + region * 3) % 4) as usize;
        vec![pool[first], pool[(first + 1) % 4]]
    };
    for rounds in 1..20 {
        assert!(
            find_difference("answers", &build_readings(rounds, 3, single_address), None).is_none()
        );
        assert!(
            find_difference("answers", &build_readings(rounds, 3, two_addresses), None).is_none()
        );
    }
}

#[test]
fn detects_region_with_different_dns_answers() {
    let split_horizon = |region, _| vec![if region == 2 { "10.0.0.7" } else { "192.0.2.7" }];
    let difference =
        find_difference("answers", &build_readings(14, 3, split_horizon), None).expect("found");
    assert_eq!(difference.values_by_region["r2"], "10.0.0.7");
    assert!(
        find_difference("answers", &build_readings(9, 3, split_horizon), None).is_none(),
        "too early to tell"
    );
    let overlapping_answers =
        |region, _| vec!["192.0.2.7", if region == 2 { "192.0.2.8" } else { "192.0.2.9" }];
    assert!(
        find_difference("answers", &build_readings(14, 3, overlapping_answers), None).is_some()
    );
}

#[test]
fn dns_ttl_extends_comparison_window() {
    let split_horizon = |region, _| vec![if region == 2 { "10.0.0.7" } else { "192.0.2.7" }];
    let mut cached_readings = build_readings(20, 3, split_horizon);
    cached_readings[0].readings[3].ttl = ms(60 * SECOND);
    assert!(find_difference("answers", &cached_readings, None).is_none());

    let spec = spec("answers", "");
    assert_eq!(
        (
            sampling_step(&spec, ms(0)),
            sampling_step(&spec, ms(60 * SECOND)),
            sampling_step(&spec, ms(86_400 * SECOND))
        ),
        (1, 40, 200)
    );

    for reading in cached_readings.iter_mut().flat_map(|region| &mut region.readings) {
        reading.at = ts(reading.at.as_millis() * 40);
    }
    assert!(find_difference("answers", &cached_readings, None).is_some());

    // The readings stay fresh until the next sample, which is due 40 s after the latest.
    let later = latest_reading_time(&cached_readings) + ms(39 * SECOND);
    assert!(compare(&spec, 1, spec.agree[0], &cached_readings, None, later).is_some());
}

fn describe_split(difference: &Difference) -> Option<String> {
    let reason = reason_code(difference.aspect);
    let values = difference.values_by_region.iter().map(|(region, value)| RegionValue {
        region,
        reason: Some(reason),
        value: Some(value),
    });
    Split::find(reason, values).map(|split| split.describe())
}

#[test]
fn names_region_that_missed_a_deployment_or_rollback() {
    let deployment = |region, round| vec![if region == 1 || round < 3 { "old" } else { "new" }];
    let rollback =
        |region, round| vec![if round > 0 && (region == 1 || round < 3) { "new" } else { "old" }];
    for (readings, expected) in [
        (build_readings(6, 3, deployment), ["new", "old", "new"]),
        (build_readings(6, 3, rollback), ["old", "new", "old"]),
    ] {
        let difference = find_difference("body", &readings, None).expect("found");
        assert!(difference.values_by_region.values().eq(expected), "{difference:?}");
        assert_eq!(describe_split(&difference).as_deref(), Some("response body differs in r1"));
    }
}

#[test]
fn names_no_region_in_a_tie_or_for_dns_answers() {
    let values = |region, _| vec![if region == 1 { "a" } else { "b" }];
    for (aspect, region_count) in [("body", 2), ("answers", 3)] {
        let difference = find_difference(aspect, &build_readings(14, region_count, values), None);
        assert_eq!(describe_split(&difference.expect("found")), None);
    }
}
