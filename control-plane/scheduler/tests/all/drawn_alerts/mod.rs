//! A randomised model test for alerts.
//!
//! Applies random changes to monitors, routes, channels, silences and receivers, and compares the
//! receivers' open alerts with a model. Set `PROPTEST_CASES` to run more cases.

mod receiver;
mod world;

use hyperverge_test_servers::back_ends::on_both_databases;
use rand::SeedableRng;
use rand::rngs::StdRng;
use world::World;

const DEFAULT_CASES: u64 = 4;
/// Number of times that each test case lets pending notifications finish and then verifies the
/// alerts.
const CHECKPOINTS: usize = 3;
const CHANGES_PER_CHECKPOINT: usize = 12;

#[tokio::test]
async fn random_changes_produce_expected_alerts_without_duplicates() {
    let case_count = std::env::var("PROPTEST_CASES")
        .map_or(DEFAULT_CASES, |cases| cases.parse::<u64>().unwrap().min(200));
    for seed in 0..case_count {
        on_both_databases(async |store| {
            let mut world = World::new(store, seed).await;
            let mut rng = StdRng::seed_from_u64(seed);
            for _ in 0..CHECKPOINTS {
                for _ in 0..CHANGES_PER_CHECKPOINT {
                    world.apply_random_change(&mut rng).await;
                }
                world.flush_and_verify().await;
            }
            world.recover_and_verify().await;
        })
        .await;
    }
}
