//! Limits automatic HTTPS to one API replica, because certificates and challenge responses aren't
//! shared between hosts.

use crate::hosting::hold_lease;
use crate::limits::{ACME_LEASE, ACME_POLL_INTERVAL};
use anyhow::bail;
use hyperverge_control_base::clock;
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;
use tracing::error;

const LEASE_NAME: &str = "acme";
const CONFLICT: &str = "acme.domain: another control plane on this database already uses automatic \
    HTTPS, which supports only one API replica; with several replicas, remove the setting and \
    terminate TLS at the load balancer or set server.tls_cert";

/// Fails if another process uses automatic HTTPS, after waiting out the lease of a crashed one.
pub(crate) async fn ensure_only_replica(shared: &Shared) -> anyhow::Result<()> {
    let started_at = clock::monotonic();
    loop {
        let has_waited = started_at.elapsed() > ACME_LEASE.to_std();
        if hold_lease(shared, LEASE_NAME, ACME_LEASE).await? {
            return Ok(());
        }
        if has_waited {
            bail!(CONFLICT);
        }
        tokio::time::sleep(ACME_POLL_INTERVAL).await;
    }
}

/// Renews the lease until `stop` is cancelled. Returns early, which stops the process, if another
/// replica has taken the lease.
pub(crate) async fn keep_lease(shared: Arc<Shared>, stop: CancellationToken) {
    let renew = async {
        // Keep serving during a database outage, which other tasks report.
        while hold_lease(&shared, LEASE_NAME, ACME_LEASE).await.unwrap_or(true) {
            tokio::time::sleep((ACME_LEASE / 5).to_std()).await;
        }
        error!("{CONFLICT}");
    };
    stop.run_until_cancelled(renew).await;
}
