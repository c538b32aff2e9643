//! Loads the agent's identity for `run`, first enrolling a new host with the configured token.
//!
//! An enrolled host never reads the token, so a revoked agent can't enrol itself again.

use crate::config::Config;
use crate::enroll::Enroller;
use crate::identity::{self, ActiveEnrollment};
use crate::key::AgentKey;
use crate::metrics::Metrics;
use crate::status::Status;
use crate::{limits, server};
use anyhow::Context;
use std::fs::{File, TryLockError};
use std::os::fd::AsFd;
use std::path::Path;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tracing::info;

/// An enrolled host that is ready to start the agent's components.
pub(crate) struct EnrolledHost {
    pub(crate) key: AgentKey,
    pub(crate) enrolment: ActiveEnrollment,
    /// The listener for health checks and metrics.
    pub(crate) listener: TcpListener,
    /// Keeps other agents out of the state directory until it is dropped.
    pub(crate) state_dir_lock: Option<File>,
}

/// Binds the listener, and waits until this host is enrolled. This is safe to cancel.
pub(crate) async fn prepare(config: &Config) -> anyhow::Result<EnrolledHost> {
    let listener = if identity::load(&config.state_dir)?.is_some() {
        server::bind(config).await?
    } else {
        bind_and_enrol(config).await?
    };

    let state_dir_lock = lock_state_dir(&config.state_dir).await?;
    let (key, enrolment) = identity::load(&config.state_dir)?.context(identity::NOT_ENROLLED)?;
    Ok(EnrolledHost { key, enrolment, listener, state_dir_lock })
}

/// Fails if another agent is using `dir`, because two processes with one key would be quarantined.
/// Returns `None` if the file system can't lock directories, as on some network shares.
async fn lock_state_dir(dir: &Path) -> anyhow::Result<Option<File>> {
    let Ok(file) = File::open(dir) else { return Ok(None) };
    let wait_for_lock = async {
        loop {
            match file.try_lock() {
                Err(TryLockError::WouldBlock) => {
                    tokio::time::sleep(limits::STATE_DIR_LOCK_RETRY_INTERVAL).await;
                }
                result => return result.is_ok(),
            }
        }
    };
    let is_locked = tokio::time::timeout(limits::STATE_DIR_LOCK_TIMEOUT, wait_for_lock)
        .await
        .ok()
        .with_context(|| {
            format!(
                "another agent is already using {}. Stop that agent, or set a different state_dir",
                dir.display()
            )
        })?;
    Ok(is_locked.then_some(file))
}

/// Serves health checks during enrolment, so that a container isn't restarted while it waits for
/// the control plane.
async fn bind_and_enrol(config: &Config) -> anyhow::Result<TcpListener> {
    let token = config.enrollment.read_token()?.with_context(|| {
        format!("{}, or set HYPERVERGE_ENROLLMENT__TOKEN", identity::NOT_ENROLLED)
    })?;
    info!(region = token.region, "enrolling this host");
    let enroller = Enroller::new(config, token)?;

    let listener = server::bind(config).await?;
    // The port stays open when this temporary server stops, because it uses a duplicate.
    let duplicate = TcpListener::from_std(listener.as_fd().try_clone_to_owned()?.into())?;
    let status = Arc::new(Status::default());
    let stop = CancellationToken::new();
    tokio::spawn(server::serve(duplicate, status.clone(), Arc::new(Metrics::new()), stop.clone()));
    let _stop_on_drop = stop.drop_guard();

    enroller.run(&status).await?;
    Ok(listener)
}
