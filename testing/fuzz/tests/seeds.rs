//! The seeds reach their parsers, and no beginning of one makes a parser panic.

use hyperverge_fuzz::targets;

#[test]
fn seeds_reach_their_parsers_and_cause_no_panic() {
    for target in targets() {
        // These succeed only after a handshake with random keys, which a seed cannot make.
        let can_succeed = !["ssh", "starttls"].contains(&target.name);
        assert_eq!((target.run)(&target.seeds[0]), can_succeed, "{target:?}");
        for seed in &target.seeds {
            for length in (1..=seed.len()).rev().step_by(1 + seed.len() / 50) {
                (target.run)(&seed[..length]);
            }
        }
    }
}
