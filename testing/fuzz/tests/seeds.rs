//! Checks that the seeds reach their parsers, and that truncated seeds cause no panics.

use hyperverge_fuzz::targets;

#[test]
fn fuzz_targets_accept_seeds_and_survive_truncated_input() {
    for target in targets() {
        // SSH and STARTTLS only succeed after a handshake with random keys, which a fixed seed
        // can't perform.
        let can_succeed = !["ssh", "starttls"].contains(&target.name);
        assert_eq!((target.run)(&target.seeds[0]), can_succeed, "{target:?}");
        for seed in &target.seeds {
            for length in (1..=seed.len()).rev().step_by(1 + seed.len() / 50) {
                (target.run)(&seed[..length]);
            }
        }
    }
}
