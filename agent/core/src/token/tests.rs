use super::*;

type State = TokenState<i64, ()>;

/// Simulates one check per second, and returns the seconds at which a token was fetched. Each
/// token's value is its fetch time.
fn fetch_times(state: &mut State, seconds: std::ops::Range<i64>, succeeds: bool) -> Vec<i64> {
    let fetch = |second: &i64| {
        let started = state.try_start_fetch(second * 1_000);
        if started {
            state.handle_fetched(succeeds.then_some((*second, 60_000)).ok_or(()), second * 1_000);
        }
        started
    };
    seconds.filter(fetch).collect()
}

#[test]
fn one_minute_token_is_refreshed_every_40_seconds() {
    assert_eq!(fetch_times(&mut State::default(), 0..130, true), [0, 40, 80, 120]);
}

#[test]
fn failed_refresh_backs_off_and_keeps_token_until_expiry() {
    let mut state = State::default();
    fetch_times(&mut state, 0..1, true);
    assert_eq!(fetch_times(&mut state, 1..140, false), [40, 42, 46, 54, 70, 100, 130]);
    assert_eq!([57_000, 58_000].map(|now| state.token(now)), [Some(&0), None]);
}

#[test]
fn rejected_replacement_token_is_not_refreshed_again() {
    let mut state = State::default();
    fetch_times(&mut state, 0..1, true);
    assert!(state.handle_rejection(&0, 1_000));
    assert_eq!(fetch_times(&mut state, 1..3, true), [1]);
    assert!(state.handle_rejection(&0, 3_000), "another check has got a new one");
    assert!(!state.handle_rejection(&1, 3_000));
    state.handle_acceptance(&1);
    assert!(state.handle_rejection(&1, 4_000));
}

#[test]
fn expires_in_accepts_numbers_and_strings() {
    for (field, expected_ms) in [("300", 300_000), ("\"3599\"", 3_599_000), ("null", 600_000)] {
        let json = format!(r#"{{"access_token": "a", "expires_in": {field}}}"#);
        assert_eq!(
            serde_json::from_str::<TokenResponse>(&json).expect("a token").lifetime_ms(),
            expected_ms
        );
    }
}

#[test]
fn repeatedly_rejected_token_is_refreshed_with_exponential_backoff() {
    let mut state = State::default();
    let mut fetch_seconds = Vec::new();
    for second in 0..86_400 {
        let now = second * 1_000;
        if let Some(&sent_token) = state.token(now) {
            state.handle_acceptance(&sent_token);
            state.handle_repeated_rejection(&sent_token, now);
        }
        if state.try_start_fetch(now) {
            state.handle_fetched(Ok((second, 86_400_000)), now);
            fetch_seconds.push(second);
        }
    }
    let minutes: Vec<_> = fetch_seconds.iter().map(|second| second / 60).collect();
    assert_eq!(minutes, [0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 1_023]);
}
