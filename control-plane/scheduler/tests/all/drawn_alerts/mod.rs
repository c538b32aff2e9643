//! A randomised model test for alerts.
//!
//! Applies random changes to monitors, routes, channels, silences and receivers, and compares the
//! receivers' open alerts with a model. Set `PROPTEST_CASES` to run more cases.

mod receiver;
mod world;

use hyperverge_test_servers::back_ends::on_both;
use rand::SeedableRng;
use rand::rngs::StdRng;
use world::World;

const STORIES: u64 = 4;
/// Number of times that each case waits for alerts to settle and verifies them.
const RESTS: usize = 3;
const CHANGES: usize = 12;

#[tokio::test]
async fn each_receiver_holds_what_is_wanted_and_gets_only_differences() {
    let stories = std::env::var("PROPTEST_CASES")
        .map_or(STORIES, |cases| cases.parse::<u64>().unwrap().min(200));
    for seed in 0..stories {
        on_both(async |store| {
            let (mut world, mut random) =
                (World::new(store, seed).await, StdRng::seed_from_u64(seed));
            for _ in 0..RESTS {
                for _ in 0..CHANGES {
                    world.change(&mut random).await;
                }
                world.rest().await;
            }
            world.recover().await;
        })
        .await;
    }
}
