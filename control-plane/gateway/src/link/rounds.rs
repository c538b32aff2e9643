//! The poll loop, which writes the gateway's heartbeat and loads updates for its sessions once per
//! second.
//!
//! A single transaction reads revocations, new assignment sets and open orders for all sessions.
//! Polling never waits for a lock on an agent. Signalling `wake.gateway` triggers an early poll.

use super::endpoint::Gateway;
use super::registry::Ending;
use crate::limits::{ABSENCE_MS, CONFIRMATION_ORDERS_READ, GATEWAY_POLL};
use hyperverge_control_base::roles::Role;
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_store::confirmations::{self, OpenOrder};
use hyperverge_control_store::{StoreError, agents, assignments, presence, record, traces, trials};
use hyperverge_logging::{error, info};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

/// Minimum delay between polls for each connected session, since polls get more expensive with more
/// sessions.
const PAUSE_PER_SESSION: Duration = Duration::from_micros(400);

/// Polls until `stop` is cancelled, then polls one final time.
pub(super) async fn run(gateway: &Gateway, stop: CancellationToken) {
    let mut failing = false;
    let mut sign = GatewayHeartbeat { run: clock::new_id(), given: None };
    loop {
        let last = stop.is_cancelled();
        let outcome = round(gateway, &mut sign).await;

        // Log only the start and end of a database outage.
        match (&outcome, failing) {
            (Err(error), false) => {
                let error = telemetry::error_chain(error);
                error!(error, "the gateway cannot poll the database");
            }
            (Ok(()), true) => info!("the gateway can poll the database again"),
            _ => {}
        }
        failing = outcome.is_err();
        if last {
            return;
        }

        let sessions = u32::try_from(gateway.registry.len()).unwrap_or(u32::MAX);
        let pause = PAUSE_PER_SESSION.saturating_mul(sessions).min(GATEWAY_POLL);
        let woken = async {
            tokio::time::sleep(pause).await;
            gateway.shared.wake.gateway.notified().await;
        };
        tokio::select! {
            () = stop.cancelled() => {}
            () = woken => {}
            () = tokio::time::sleep(GATEWAY_POLL) => {}
        }
    }
}

/// Signals that this gateway is available to receive agent heartbeats. Agents are only marked
/// offline while a gateway is live.
struct GatewayHeartbeat {
    /// A unique ID generated each time the gateway starts.
    run: ProcessId,
    /// When the heartbeat was last written to the database.
    given: Option<Instant>,
}

impl GatewayHeartbeat {
    /// Returns `true` if a full poll interval has passed since the last write. Early polls don't
    /// need to write a heartbeat.
    fn is_due(&self) -> bool {
        self.given.is_none_or(|given| given.elapsed() >= GATEWAY_POLL)
    }
}

async fn round(gateway: &Gateway, sign: &mut GatewayHeartbeat) -> Result<(), StoreError> {
    gateway.clock.look(&gateway.shared.store).await?;
    if sign.is_due() {
        write(gateway, sign).await?;
    }
    look(gateway).await
}

/// Writes this gateway's heartbeat.
async fn write(gateway: &Gateway, sign: &mut GatewayHeartbeat) -> Result<(), StoreError> {
    let mut tx = gateway.shared.store.begin().await?;
    let now = tx.now().await?;
    let last_heard = presence::record_alive(&mut tx, Role::Gateway, sign.run, now).await?;
    if let Some(absent_since) = last_heard.filter(|at| now - *at > ABSENCE_MS) {
        record::mark_all_outdated(&mut tx, absent_since, now).await?;
    }
    if gateway.contact.are_reports_delayed() {
        presence::record_heartbeat_delay(&mut tx).await?;
    }
    tx.commit().await?;

    sign.given = Some(clock::monotonic());
    gateway.contact.note();
    Ok(())
}

/// Loads revocations, quarantines, key changes, set versions and open orders, and forwards them to
/// the sessions.
async fn look(gateway: &Gateway) -> Result<(), StoreError> {
    let ids = gateway.registry.agent_ids();
    if ids.is_empty() {
        return Ok(());
    }

    let mut tx = gateway.shared.store.read().await?;
    for (agent_id, state) in agents::find_barred(&mut tx, ids.clone()).await? {
        gateway.registry.end(&agent_id, None, Ending::Barred(state));
    }
    for (agent_id, key_id) in agents::rotated_keys(&mut tx, ids.clone()).await? {
        gateway.registry.require_key(&agent_id, &key_id);
    }
    for (agent_id, version) in assignments::latest_set_versions(&mut tx, ids.clone()).await? {
        gateway.registry.announce_set(&agent_id, version);
    }

    let now = tx.now().await?;
    let mut orders: BTreeMap<String, Vec<OpenOrder>> = BTreeMap::new();
    let open =
        confirmations::list_open_orders(&mut tx, ids.clone(), now, CONFIRMATION_ORDERS_READ).await?;
    let traces = traces::list_open_orders(&mut tx, ids.clone(), now).await?;
    let trials = trials::list_open_orders(&mut tx, &gateway.shared.keys, ids, now).await?;
    for order in open.into_iter().chain(trials).chain(traces) {
        orders.entry(order.agent_id.clone()).or_default().push(order);
    }
    gateway.registry.announce_orders(orders);
    Ok(())
}
