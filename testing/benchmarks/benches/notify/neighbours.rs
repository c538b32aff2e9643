//! Measures delivery latency to healthy receivers while other receivers misbehave.

use crate::alertmanager::commit_events;
use crate::receiver::{start_faulty_receivers, start_healthy_receiver};
use crate::stage::Fixture;
use crate::{LatencyStats, LoadGenerator};
use hyperverge_control_services::notify::DeliveryTimings;
use std::time::Duration;

const EVENTS_PER_SECOND: usize = 50;
const MAX_P99_LATENCY: Duration = Duration::from_secs(1);

/// Runs the benchmark and returns a description of the missed goal, if any.
pub(crate) async fn run() -> Option<String> {
    let load = LoadGenerator::new(EVENTS_PER_SECOND);
    let fixture = Fixture::new().await;
    let _notifier = fixture.spawn_notifier(DeliveryTimings::default());
    let mut channels = Vec::new();
    let mut receivers = Vec::new();
    for _ in 0..2 {
        let (url, arrivals) = start_healthy_receiver(load.event_count).await;
        channels.push(fixture.add_webhook(&url).await.0);
        receivers.push(arrivals);
    }
    for url in start_faulty_receivers().await {
        channels.push(fixture.add_webhook(&url).await.0);
    }

    let start_times =
        load.run(async |events| commit_events(&fixture, &channels, events).await).await;
    let mut worst_p99 = Duration::ZERO;
    for arrivals in receivers {
        let stats = LatencyStats::new(&start_times, &arrivals.wait_for_all().await);
        stats.print("beside four bad receivers");
        worst_p99 = worst_p99.max(stats.p99);
    }
    (worst_p99 > MAX_P99_LATENCY).then(|| format!("p99 {worst_p99:?} beside bad receivers"))
}
