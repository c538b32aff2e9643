use super::*;
use crate::limits::{ACK_TIMEOUT_MS, SILENCE_TIMEOUT_MS};

const URL: &str = "https://example.com";

fn routes(agent: u8, addresses: &[&str], fallback: Option<&str>) -> Routes {
    let mut routes = Routes::default();
    let advertised = addresses.iter().copied().map(Route::from_address).collect();
    routes.replace(&[agent], advertised, fallback.into_iter().map(Route::from_address).collect());
    routes
}

fn delays(attempts: &[Attempt]) -> Vec<(&str, i64)> {
    attempts.iter().map(|attempt| (attempt.route.address(), attempt.delay_ms)).collect()
}

#[test]
fn websocket_starts_three_seconds_after_quic() {
    let attempts = routes(1, &[URL, "new:1"], Some("old:1")).attempts(0);
    assert_eq!(delays(&attempts), [("new:1", 0), ("old:1", 500), (URL, 3_000)]);
}

#[test]
fn agents_spread_evenly_across_gateways() {
    let preferred_route = |agent| routes(agent, &["a:1", "b:1", "c:1"], None).all()[0].clone();
    for address in ["a:1", "b:1", "c:1"] {
        let agents = (0..=255).filter(|agent| preferred_route(*agent).address() == address).count();
        assert!((60..=110).contains(&agents), "{address} has {agents} of 256");
    }
}

#[test]
fn websocket_session_periodically_retries_quic() {
    let mut routes = routes(1, &["a:1", URL], None);
    let current = Route::from_address(URL);
    routes.handle_connected(0);
    assert_eq!(routes.poll_alternatives(&current, None, FAILBACK_INTERVAL_MS - 1), []);
    assert_eq!(
        delays(&routes.poll_alternatives(&current, None, FAILBACK_INTERVAL_MS)),
        [("a:1", 0)]
    );
    assert_eq!(
        routes.poll_alternatives(&Route::from_address("a:1"), None, 10 * FAILBACK_INTERVAL_MS),
        []
    );
}

#[test]
fn repeated_connection_stalls_double_route_backoff() {
    let mut routes = routes(1, &["a:1", URL], None);
    let quic = Route::from_address("a:1");
    let mut now = 0;
    for penalty_ms in [1, 2, 4].map(|factor| factor * ROUTE_PENALTY_RANGE_MS.0) {
        routes.handle_connected(now);
        routes.handle_stalled(&quic, Stall::Silent, now);
        assert_eq!(delays(&routes.attempts(now + penalty_ms - 1)), [(URL, 0), ("a:1", 3_000)]);
        now += penalty_ms;
        assert_eq!(routes.attempts(now)[0].route, quic);
    }
}

#[test]
fn failover_skips_route_that_recently_timed_out() {
    let mut routes = routes(1, &["a:1", "b:1", URL], None);
    let [first, second, _] = routes.all().to_vec().try_into().unwrap();
    let stall = Some(Stall::Unacknowledged);
    assert_eq!(routes.poll_alternatives(&first, stall, 0).len(), 2);
    routes.handle_stalled(&first, Stall::Unacknowledged, 0);
    routes.handle_connected(0);
    assert_eq!(delays(&routes.poll_alternatives(&second, stall, 60_000)), [(second.address(), 0)]);
}

#[test]
fn stall_detector_distinguishes_missing_acks_from_dead_connection() {
    let mut detector = StallDetector::default();
    assert_eq!(detector.detect_stall(1_000_000), None, "nothing was sent");
    detector.handle_sent(true, 0);
    assert_eq!(detector.detect_stall(SILENCE_TIMEOUT_MS), Some(Stall::Silent));
    detector.handle_packets(1);
    assert_eq!(detector.detect_stall(ACK_TIMEOUT_MS - 1), None);
    assert_eq!(detector.detect_stall(ACK_TIMEOUT_MS), Some(Stall::Unacknowledged));
    detector.handle_acknowledged(false, ACK_TIMEOUT_MS);
    assert_eq!(detector.detect_stall(1_000_000), None);
}
