use super::*;
use crate::limits::{SILENT_MS, UNACKNOWLEDGED_MS};

const URL: &str = "https://example.com";

fn routes(agent: u8, addresses: &[&str], last: Option<&str>) -> Routes {
    let mut routes = Routes::default();
    let advertised = addresses.iter().copied().map(Route::of).collect();
    routes.replace(&[agent], advertised, last.into_iter().map(Route::of).collect());
    routes
}

fn times(attempts: &[Attempt]) -> Vec<(&str, i64)> {
    attempts.iter().map(|attempt| (attempt.route.address(), attempt.after_ms)).collect()
}

#[test]
fn websocket_starts_three_seconds_after_quic() {
    let attempts = routes(1, &[URL, "new:1"], Some("old:1")).attempts(0);
    assert_eq!(times(&attempts), [("new:1", 0), ("old:1", 500), (URL, 3_000)]);
}

#[test]
fn agents_spread_over_the_gateways() {
    let first = |agent| routes(agent, &["a:1", "b:1", "c:1"], None).all()[0].clone();
    for address in ["a:1", "b:1", "c:1"] {
        let agents = (0..=255).filter(|agent| first(*agent).address() == address).count();
        assert!((60..=110).contains(&agents), "{address} has {agents} of 256");
    }
}

#[test]
fn session_on_websocket_returns_to_quic() {
    let (mut routes, current) = (routes(1, &["a:1", URL], None), Route::of(URL));
    routes.handle_connected(0);
    assert_eq!(routes.search(&current, None, RETURN_EVERY_MS - 1), []);
    assert_eq!(times(&routes.search(&current, None, RETURN_EVERY_MS)), [("a:1", 0)]);
    assert_eq!(routes.search(&Route::of("a:1"), None, 10 * RETURN_EVERY_MS), []);
}

#[test]
fn route_that_only_shakes_hands_is_avoided_ever_longer() {
    let (mut routes, quic) = (routes(1, &["a:1", URL], None), Route::of("a:1"));
    let mut now = 0;
    for avoided in [1, 2, 4].map(|times| times * AVOID_MS.0) {
        routes.handle_connected(now);
        routes.handle_stalled(&quic, Stall::Silent, now);
        assert_eq!(times(&routes.attempts(now + avoided - 1)), [(URL, 0), ("a:1", 3_000)]);
        now += avoided;
        assert_eq!(routes.attempts(now)[0].route, quic);
    }
}

#[test]
fn unacknowledged_batches_move_an_agent_once() {
    let mut routes = routes(1, &["a:1", "b:1", URL], None);
    let [first, second, _] = routes.all().to_vec().try_into().unwrap();
    let stall = Some(Stall::Unacknowledged);
    assert_eq!(routes.search(&first, stall, 0).len(), 2);
    routes.handle_stalled(&first, Stall::Unacknowledged, 0);
    routes.handle_connected(0);
    assert_eq!(times(&routes.search(&second, stall, 60_000)), [(second.address(), 0)]);
}

#[test]
fn busy_control_plane_is_not_silent() {
    let mut progress = Progress::default();
    assert_eq!(progress.stall(1_000_000), None, "nothing was sent");
    progress.handle_sent(true, 0);
    assert_eq!(progress.stall(SILENT_MS), Some(Stall::Silent));
    progress.handle_packets(1);
    assert_eq!(progress.stall(UNACKNOWLEDGED_MS - 1), None);
    assert_eq!(progress.stall(UNACKNOWLEDGED_MS), Some(Stall::Unacknowledged));
    progress.handle_acknowledged(false, UNACKNOWLEDGED_MS);
    assert_eq!(progress.stall(1_000_000), None);
}
