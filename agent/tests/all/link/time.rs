//! Tests that the prober uses the control plane's time rather than the host's clock.

use crate::link::agent::{TestHost, wait_for};
use crate::link::control_plane::{MockControlPlane, now_ms};
use hyperverge_agent::clock;
use hyperverge_agent::probe::CheckId;
use hyperverge_agent::runner::Prober;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome};
use std::sync::{Arc, Mutex};

/// A prober that records the control plane time, in milliseconds, when it receives a clock offset.
#[derive(Default)]
struct ClockRecorder(Mutex<Option<i64>>);

impl Prober for ClockRecorder {
    type Prepared = ();

    fn prepare(&self, _: &MonitorSpec) {}

    fn set_clock_offset(&self, offset_us: i64) {
        *self.0.lock().expect("the note") = Some((clock::boot_us() + offset_us) / 1_000);
    }

    async fn run(&self, (): &(), _: CheckId<'_>) -> Observation {
        Observation::new(Outcome::Ok, None, "")
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn prober_receives_clock_offset_on_connect_and_restart() {
    let server = MockControlPlane::start();
    let host = TestHost::new_enrolled(&server).await;
    let assert_synchronised =
        |time_ms: i64| assert!((time_ms - now_ms()).abs() < 10_000, "{time_ms}");
    let recorder = Arc::new(ClockRecorder::default());
    let agent = host.run_with(Arc::clone(&recorder));
    assert_synchronised(wait_for("a sample", async || *recorder.0.lock().expect("the note")).await);
    agent.stop().await;

    // After a restart within the same boot, the saved offset is used without connecting.
    server.go_offline();
    let recorder = Arc::new(ClockRecorder::default());
    let agent = host.run_with(Arc::clone(&recorder));
    assert_synchronised(
        wait_for("the kept offset", async || *recorder.0.lock().expect("the note")).await,
    );
    agent.stop().await;
}
