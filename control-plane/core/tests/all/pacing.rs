//! Tests the order and the rate at which held orders start.

use crate::units::{ms, ts};
use hyperverge_control_core::ids::RegionId;
use hyperverge_control_core::pacing::{
    EndpointResult, Endpoints, HeldOrder, HeldRound, HostConditions, Priority, endpoint_key,
    release,
};
use hyperverge_protocol::failure::Observed;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::pacing::Pacer;
use std::collections::BTreeMap;
use std::ops::Range;
use uuid::Uuid;

const HOST: &str = "api.example";

fn orders(ids: Range<u128>, priority: Priority, start_by: Option<i64>) -> Vec<HeldOrder> {
    let order = |id| HeldOrder {
        id: Uuid::from_u128(id),
        priority,
        host: HOST.to_owned(),
        region_count: 3,
        cost: 1,
        start_by: start_by.map(ts),
        round: Some(HeldRound {
            endpoint: endpoint_key(&MonitorSpec::http("api", &format!("https://{HOST}/{id}"))),
            regions: (0..3).map(RegionId::from_u128).collect(),
            requested_at: ts(0),
            expires_at: ts(30_000),
        }),
    };
    ids.map(order).collect()
}

/// Polls as the scheduler does, and returns when each order started, in ID order.
fn start_times(mut orders: Vec<HeldOrder>, conditions: &HostConditions) -> Vec<i64> {
    let mut pacer = Pacer::default();
    let mut times = BTreeMap::new();
    for now in (0..600_000).step_by(500) {
        let release = release(&orders, conditions, &mut pacer, ts(now));
        for order in &mut orders {
            let round = order.round.as_mut().expect("a round");
            assert!(round.expires_at > ts(now), "it expired while waiting");
            if release.postponed.contains(&order.id) {
                round.requested_at = ts(now);
                round.expires_at = ts(now) + ms(30_000);
            }
        }
        times.extend(release.started.iter().map(|id| (*id, now)));
        orders.retain(|order| !release.started.contains(&order.id));
    }
    assert_eq!(orders, []);
    times.into_values().collect()
}

#[test]
fn confirmations_overtake_earlier_rechecks() {
    let queue =
        [orders(0..100, Priority::Recheck, None), orders(100..106, Priority::Confirmation, None)];
    let times = start_times(queue.concat(), &HostConditions::default());
    assert_eq!(times[100..], [0, 0, 0, 0, 0, 500]);
    assert_eq!((times[0], times[99]), (1_000, 50_500));
}

#[test]
fn busy_host_gets_its_scheduled_rate() {
    let usual_checks = [(HOST.to_owned(), 3 * 600)].into();
    let conditions = HostConditions { usual_checks, ..HostConditions::default() };
    assert_eq!(start_times(orders(0..121, Priority::HostOutage, None), &conditions)[120], 10_000);
}

#[test]
fn gate_speeds_up_evenly_only_to_meet_its_deadline() {
    let conditions = HostConditions::default();
    assert_eq!(start_times(orders(0..60, Priority::Gate, Some(300_000)), &conditions)[59], 27_500);

    let times = start_times(orders(0..200, Priority::Gate, Some(20_000)), &conditions);
    assert!((17_000..=20_000).contains(&times[199]), "{times:?}");
    assert!(times.chunk_by(|a, b| a == b).skip(1).all(|batch| batch.len() <= 6), "{times:?}");
}

#[test]
fn deadline_does_not_speed_up_other_orders() {
    let queue = [
        orders(0..60, Priority::Confirmation, None),
        orders(60..61, Priority::Manual, Some(15_000)),
    ];
    assert_eq!(start_times(queue.concat(), &HostConditions::default())[59..], [28_000, 5_000]);
}

/// Returns failures that have lasted for three seconds.
fn failures(url: &str, reason: &str, region_count: u128) -> Vec<EndpointResult> {
    let failure = |region| EndpointResult {
        endpoint: endpoint_key(&MonitorSpec::http("api", url)),
        region_id: RegionId::from_u128(region),
        reason: Some(reason.to_owned()),
        failure: None,
        since: ts(-4_000),
        at: ts(-1_000),
    };
    (0..region_count).map(failure).collect()
}

fn last_of_forty_starts(results: Vec<EndpointResult>) -> i64 {
    let conditions =
        HostConditions { endpoints: Endpoints::new(results, ts(0)), ..HostConditions::default() };
    start_times(orders(0..40, Priority::HostOutage, None), &conditions)[39]
}

#[test]
fn service_that_is_restarting_or_back_stays_paced() {
    let refused = failures("https://api.example/", "connect_refused", 3);
    let brief = refused.iter().map(|result| EndpointResult { since: ts(-2_000), ..result.clone() });
    assert_eq!(last_of_forty_starts(brief.collect()), 17_500);

    let success = EndpointResult { reason: None, at: ts(0), ..refused[0].clone() };
    assert_eq!(last_of_forty_starts([refused, vec![success]].concat()), 17_500);
}

#[test]
fn http_429_slows_orders_down() {
    let mut results = failures("https://api.example/", "status", 1);
    results[0].failure = Some(Box::new(Observed::HttpStatus(429).into()));
    assert_eq!(last_of_forty_starts(results), 76_000);
}

#[test]
fn only_gate_with_time_to_spare_waits_for_first_checks() {
    let mut conditions = HostConditions::default();
    conditions.first_checks.reserve(HOST, 0, 20_000);
    let cases = [
        (Priority::Gate, Some(300_000)),
        (Priority::Gate, Some(27_000)),
        (Priority::Confirmation, None),
    ];
    let first_starts = cases
        .map(|(priority, start_by)| start_times(orders(0..60, priority, start_by), &conditions)[0]);
    assert_eq!(first_starts, [20_000, 0, 0]);
}

#[test]
fn only_service_that_no_region_can_reach_skips_pacer() {
    for (url, reason, region_count, last_start) in [
        ("https://api.example/", "connect_refused", 3, 0),
        ("https://api.example/", "timeout_connect", 3, 0),
        ("https://api.example/", "status", 3, 17_500),
        ("https://api.example/", "timeout_processing", 3, 17_500),
        ("https://api.example/", "connect_refused", 2, 17_500),
        ("https://api.example:8443/", "connect_refused", 3, 17_500),
    ] {
        let results = failures(url, reason, region_count);
        assert_eq!(
            last_of_forty_starts(results),
            last_start,
            "{url} {reason} in {region_count} regions"
        );
    }
}
