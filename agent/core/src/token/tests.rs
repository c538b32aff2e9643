use super::*;

type State = TokenState<i64, ()>;

/// Simulates one check per second, and returns the seconds at which a token was fetched. Each
/// token's value is its fetch time.
fn fetches(state: &mut State, seconds: std::ops::Range<i64>, works: bool) -> Vec<i64> {
    let fetch = |second: &i64| {
        let begins = state.begin_fetch(second * 1_000);
        if begins {
            state.handle_fetched(works.then_some((*second, 60_000)).ok_or(()), second * 1_000);
        }
        begins
    };
    seconds.filter(fetch).collect()
}

#[test]
fn token_of_a_minute_is_renewed_every_40_seconds() {
    assert_eq!(fetches(&mut State::default(), 0..130, true), [0, 40, 80, 120]);
}

#[test]
fn token_outlasts_a_failing_server_until_its_end() {
    let mut state = State::default();
    fetches(&mut state, 0..1, true);
    assert_eq!(fetches(&mut state, 1..140, false), [40, 42, 46, 54, 70, 100, 130]);
    assert_eq!([57_000, 58_000].map(|now| state.token(now)), [Some(&0), None]);
}

#[test]
fn refusals_replace_a_token_only_while_that_helps() {
    let mut state = State::default();
    fetches(&mut state, 0..1, true);
    assert!(state.handle_refusal(&0, 1_000));
    assert_eq!(fetches(&mut state, 1..3, true), [1]);
    assert!(state.handle_refusal(&0, 3_000), "another check has got a new one");
    assert!(!state.handle_refusal(&1, 3_000));
    state.handle_acceptance(&1);
    assert!(state.handle_refusal(&1, 4_000));
}

#[test]
fn life_is_read_from_numbers_and_texts() {
    for (field, life) in [("300", 300_000), ("\"3599\"", 3_599_000), ("null", 600_000)] {
        let json = format!(r#"{{"access_token": "a", "expires_in": {field}}}"#);
        assert_eq!(serde_json::from_str::<TokenAnswer>(&json).expect("a token").life_ms(), life);
    }
}

#[test]
fn lasting_refusal_takes_few_tokens_in_a_day() {
    let (mut state, mut fetched) = (State::default(), Vec::new());
    for second in 0..86_400 {
        let now = second * 1_000;
        if let Some(&sent) = state.token(now) {
            state.handle_acceptance(&sent);
            state.handle_lasting_refusal(&sent, now);
        }
        if state.begin_fetch(now) {
            state.handle_fetched(Ok((second, 86_400_000)), now);
            fetched.push(second);
        }
    }
    let minutes: Vec<_> = fetched.iter().map(|second| second / 60).collect();
    assert_eq!(minutes, [0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 1_023]);
}
