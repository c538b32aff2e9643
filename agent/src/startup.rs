//! Loads the agent's identity for `run`, first enrolling a new host with the configured token.
//!
//! An enrolled host never reads the token, so a revoked agent can't enrol itself again.

use crate::config::Config;
use crate::enroll::Enroller;
use crate::identity::{self, ActiveEnrollment};
use crate::key::AgentKey;
use crate::metrics::Metrics;
use crate::server;
use crate::status::Status;
use anyhow::Context;
use std::os::fd::AsFd;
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
}

/// Binds the listener, and waits until this host is enrolled. This is safe to cancel.
pub(crate) async fn prepare(config: &Config) -> anyhow::Result<EnrolledHost> {
    let listener = if identity::load(&config.state_dir)?.is_some() {
        server::bind(config).await?
    } else {
        bind_and_enrol(config).await?
    };

    let (key, enrolment) = identity::load(&config.state_dir)?.context(identity::NOT_ENROLLED)?;
    Ok(EnrolledHost { key, enrolment, listener })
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
