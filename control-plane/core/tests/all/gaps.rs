//! Tests for attributing the gap between two regions to its causes.

use hyperverge_control_core::differences::{Gap, RegionTimings, find_gaps};
use hyperverge_control_core::series::ChartPoint;
use hyperverge_control_core::time::Micros;
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Value, json};

/// The phases of a nearby region, in milliseconds: resolve, connect, TLS, processing and transfer.
const NEAR: [i64; 5] = [2, 10, 10, 30, 0];
const FAR: [i64; 5] = [2, 250, 250, 270, 0];

fn totals(phases: [i64; 5]) -> ChartPoint {
    ChartPoint {
        checks: 5,
        p50: Some(Micros::from_millis(phases.iter().sum())),
        phases: phases.map(|millis| Some(Micros::from_millis(millis))),
        ..ChartPoint::default()
    }
}

fn sydney_gap(http: Value, sydney: &ChartPoint, redirects: [Option<u32>; 2]) -> Option<Gap> {
    let spec = json!({ "name": "shop", "target": "https://shop.test", "http": http });
    let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a valid monitor");
    let paris = totals(NEAR);
    let address = Some("192.0.2.7:443");
    let regions = [
        RegionTimings { name: "paris", totals: &paris, redirects: redirects[0], address },
        RegionTimings { name: "sydney", totals: sydney, redirects: redirects[1], address },
    ];
    let mut gaps = find_gaps(&spec, &regions);
    assert_eq!(gaps[0], None);
    gaps.remove(1)
}

fn gap(phases: [i64; 5]) -> Option<Gap> {
    sydney_gap(json!({}), &totals(phases), [Some(0); 2])
}

#[test]
fn identifies_each_cause() {
    for (phases, label) in [
        (FAR, "+720 ms network"),
        ([2, 250, 500, 270, 1_000], "+2.0 s network"),
        ([402, 10, 10, 30, 0], "+400 ms DNS"),
        ([2, 10, 410, 30, 0], "+400 ms TLS"),
        ([2, 10, 10, 510, 0], "+480 ms waiting"),
        ([2, 10, 10, 30, 900], "+900 ms transfer"),
        ([2, 250, 250, 750, 0], "+1.2 s network, waiting"),
    ] {
        assert_eq!(gap(phases).unwrap().label(), label);
    }
}

#[test]
fn ignores_small_gaps_and_regions_with_few_successes() {
    assert_eq!(gap([2, 10, 10, 129, 0]), None);
    let mostly_failed = ChartPoint { checks: 50, failed: 46, ..totals(FAR) };
    assert_eq!(sydney_gap(json!({}), &mostly_failed, [Some(0); 2]), None);
}

#[test]
fn blames_redirects_only_if_both_counts_are_known() {
    let redirected = totals(NEAR.map(|millis| 4 * millis));
    let gap = sydney_gap(json!({}), &redirected, [Some(0), Some(3)]).unwrap();
    assert_eq!(gap.summary, "156 ms slower than paris, mainly from 3 extra redirects.");

    let far = totals(FAR.map(|millis| 2 * millis));
    let gap = sydney_gap(json!({}), &far, [None, Some(1)]).unwrap();
    assert_eq!(
        gap.summary,
        "1.5 s slower than paris, mainly from network round trips of 250 ms each."
    );
}

#[test]
fn failed_connection_attempt_is_not_reported_as_a_round_trip() {
    let summary = gap([2, 1_010, 10, 30, 0]).unwrap().summary;
    assert!(summary.contains("taking 1.0 s to connect"), "{summary}");
}

#[test]
fn gives_no_cause_for_uploads_proxies_or_http3() {
    for http in [
        json!({ "method": "POST", "body": "x".repeat(9_000) }),
        json!({ "proxy": "http://proxy.test:3128" }),
        json!({ "version": "3" }),
    ] {
        assert_eq!(sydney_gap(http, &totals(FAR), [Some(0); 2]).unwrap().label(), "+720 ms");
    }
}
