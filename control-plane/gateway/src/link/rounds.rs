//! The poll loop, which writes the gateway's heartbeat and loads updates for its sessions once per
//! second, or less often in idle mode.
//!
//! A single transaction reads revocations, new assignments and on-demand requests for all sessions.
//! Polling never waits for a lock on an agent. Signalling `wake.gateway` triggers an early poll.

use super::endpoint::Gateway;
use super::registry::EvictionReason;
use crate::limits::{
    GATEWAY_DOWNTIME_THRESHOLD, GATEWAY_POLL_INTERVAL, IDLE_KEEP_ALIVE_INTERVAL,
    MAX_CONFIRMATION_ORDERS_PER_POLL,
};
use hyperverge_control_base::clock;
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_services::fault_log::FaultLog;
use hyperverge_control_store::confirmations::{self, OpenOrder};
use hyperverge_control_store::fallback::plans;
use hyperverge_control_store::incidents::installation;
use hyperverge_control_store::{StoreError, agents, assignments, presence, record, traces, trials};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

/// Minimum delay between polls for each connected session, since polls get more expensive with more
/// sessions.
const POLL_DELAY_PER_SESSION: Duration = Duration::from_micros(400);

/// Polls until `stop` is cancelled, then polls one final time.
pub(super) async fn run(gateway: &Gateway, stop: CancellationToken) {
    let mut faults = FaultLog::new("gateway", "the gateway cannot poll the database");
    let idle = &gateway.shared.idle;
    let mut heartbeat = GatewayHeartbeat { run_id: clock::new_id(), last_written_at: None };
    loop {
        let is_final_poll = stop.is_cancelled();
        faults.record(&poll_once(gateway, &mut heartbeat).await);
        if is_final_poll {
            return;
        }

        let session_count = u32::try_from(gateway.registry.len()).unwrap_or(u32::MAX);
        let min_delay =
            POLL_DELAY_PER_SESSION.saturating_mul(session_count).min(GATEWAY_POLL_INTERVAL);
        let wakeup = async {
            tokio::time::sleep(min_delay).await;
            idle.wait_for_signal(&gateway.shared.wake_signals.gateway).await;
        };
        tokio::select! {
            () = stop.cancelled() => {}
            () = wakeup => {}
            () = idle.sleep(GATEWAY_POLL_INTERVAL, IDLE_KEEP_ALIVE_INTERVAL) => {}
        }
    }
}

/// Signals that this gateway is available to receive agent heartbeats. Agents are only marked
/// offline while a gateway is live.
struct GatewayHeartbeat {
    /// A unique ID generated each time the gateway starts.
    run_id: ProcessId,
    /// When the heartbeat was last written to the database.
    last_written_at: Option<Instant>,
}

impl GatewayHeartbeat {
    /// Returns `true` if a full poll interval has passed since the last write. Early polls don't
    /// need to write a heartbeat.
    fn is_due(&self) -> bool {
        self.last_written_at.is_none_or(|written_at| written_at.elapsed() >= GATEWAY_POLL_INTERVAL)
    }
}

async fn poll_once(gateway: &Gateway, heartbeat: &mut GatewayHeartbeat) -> Result<(), StoreError> {
    gateway.clock.sync(&gateway.shared.store).await?;
    if heartbeat.is_due() {
        write_heartbeat(gateway, heartbeat).await?;
    }
    refresh_sessions(gateway).await
}

/// Writes this gateway's heartbeat.
async fn write_heartbeat(
    gateway: &Gateway,
    heartbeat: &mut GatewayHeartbeat,
) -> Result<(), StoreError> {
    let mut tx = gateway.shared.store.begin_unsynced().await?;
    let now = tx.now().await?;
    let last_heartbeat =
        presence::record_alive(&mut tx, Role::Gateway, heartbeat.run_id, now).await?;
    if let Some(offline_since) =
        last_heartbeat.filter(|seen_at| now - *seen_at > GATEWAY_DOWNTIME_THRESHOLD)
    {
        record::mark_all_outdated(&mut tx, offline_since, now).await?;
        installation::report_downtime(&mut tx, offline_since, now).await?;
    }
    if gateway.shared.idle.is_idle() {
        presence::record_alive(&mut tx, Role::Api, gateway.shared.instance_id, now).await?;
    }
    if gateway.db_health.are_reports_delayed() {
        presence::record_heartbeat_delay(&mut tx).await?;
    }
    tx.commit().await?;

    heartbeat.last_written_at = Some(clock::monotonic());
    gateway.db_health.record_write();
    Ok(())
}

/// Loads revocations, quarantines, key changes, assignment versions and on-demand requests, and
/// forwards them to the agents' sessions.
async fn refresh_sessions(gateway: &Gateway) -> Result<(), StoreError> {
    let ids = gateway.registry.agent_ids();
    if ids.is_empty() {
        return Ok(());
    }

    let mut tx = gateway.shared.store.read().await?;
    for (agent_id, state) in agents::find_quarantined_or_revoked(&mut tx, ids.clone()).await? {
        gateway.registry.evict(&agent_id, None, EvictionReason::Blocked(state));
    }
    for (agent_id, key_id) in agents::rotated_keys(&mut tx, ids.clone()).await? {
        gateway.registry.evict_if_key_changed(&agent_id, &key_id);
    }
    for (agent_id, version) in assignments::latest_assignment_versions(&mut tx, ids.clone()).await?
    {
        gateway.registry.announce_assignments_version(&agent_id, version);
    }

    let now = tx.now().await?;
    let mut orders: BTreeMap<String, Vec<OpenOrder>> = BTreeMap::new();
    let confirmation_orders = confirmations::list_open_orders(
        &mut tx,
        ids.clone(),
        now,
        MAX_CONFIRMATION_ORDERS_PER_POLL,
    )
    .await?;
    let trace_orders = traces::list_open_orders(&mut tx, ids.clone(), now).await?;
    let fallback_plans =
        plans::list_open_orders(&mut tx, &gateway.shared.keys, ids.clone()).await?;
    let trial_orders = trials::list_open_orders(&mut tx, &gateway.shared.keys, ids, now).await?;
    for order in
        [confirmation_orders, trial_orders, trace_orders, fallback_plans].into_iter().flatten()
    {
        orders.entry(order.agent_id.clone()).or_default().push(order);
    }
    gateway.registry.announce_orders(orders);
    Ok(())
}
