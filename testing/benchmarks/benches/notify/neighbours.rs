//! Measures delivery latency to healthy receivers while other receivers misbehave.

use crate::beside::commit;
use crate::receiver::{bad, good};
use crate::stage::Stage;
use crate::{Load, Measured};
use hyperverge_control_services::notify::DeliveryTimings;
use std::time::Duration;

const RATE: usize = 50;
const GOAL: Duration = Duration::from_secs(1);

/// Runs the benchmark and returns a description of the missed goal, if any.
pub(crate) async fn run() -> Option<String> {
    let load = Load::new(RATE);
    let stage = Stage::new().await;
    let _running = stage.run(DeliveryTimings::default());
    let (mut channels, mut receivers) = (Vec::new(), Vec::new());
    for _ in 0..2 {
        let (url, arrivals) = good(load.events).await;
        channels.push(stage.webhook(&url).await.0);
        receivers.push(arrivals);
    }
    for url in bad().await {
        channels.push(stage.webhook(&url).await.0);
    }

    let starts = load.run(async |events| commit(&stage, &channels, events).await).await;
    let mut worst = Duration::ZERO;
    for arrivals in receivers {
        let measured = Measured::of(&starts, &arrivals.all().await);
        measured.print("beside four bad receivers");
        worst = worst.max(measured.p99);
    }
    (worst > GOAL).then(|| format!("p99 {worst:?} beside bad receivers"))
}
