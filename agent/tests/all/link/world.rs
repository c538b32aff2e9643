//! Monitor fixtures for tests of the agent's connection to the control plane.

use crate::link::control_plane::now_ms;
use bytes::Bytes;
use hyperverge_protocol::wire::Assignment;

/// Returns an assignment that checks `target` every second, starting now.
pub(crate) fn monitor(id: u128, name: &str, target: &str) -> Assignment {
    let spec = format!(r#"{{"name": "{name}", "target": "{target}", "interval": "1s"}}"#);
    let anchor_ms = now_ms() - 10_000 + (id as i64 * 137) % 1_000;
    Assignment {
        monitor_id: Bytes::copy_from_slice(&id.to_be_bytes()),
        revision: 1,
        spec_json: Bytes::from(spec),
        traceparent: false,
        anchor_ms,
        interval_ms: 1_000,
        first_slot: (now_ms() - anchor_ms) / 1_000 + 1,
        first_due_ms: None,
    }
}

/// Returns a monitor for which the fake prober always succeeds.
pub(crate) fn healthy_monitor(id: u128) -> Assignment {
    monitor(id, "good", "https://example.com/")
}

/// Returns a monitor whose target immediately refuses connections, for tests that use the real
/// prober.
pub(crate) fn closed_port_monitor(id: u128) -> Assignment {
    monitor(id, "refused", "http://127.0.0.1:1/")
}
