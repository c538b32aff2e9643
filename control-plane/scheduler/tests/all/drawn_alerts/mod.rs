//! Draws changes of monitors, routes, channels, silences and receivers, and compares what the receivers
//! hold with a model of what they should hold. `PROPTEST_CASES` draws more stories.

mod receiver;
mod world;

use hyperverge_test_servers::back_ends::on_both;
use rand::SeedableRng;
use rand::rngs::StdRng;
use world::World;

const STORIES: u64 = 4;
/// How often a story becomes quiet, and how many changes come before each time.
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
