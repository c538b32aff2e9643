//! The `run` command, which starts the agent's components and shuts them down in order.
//!
//! On shutdown, the agent hands over its monitors and then stops starting checks. Running checks
//! either finish or are reported as missed. All results are spooled, and sent if time allows.
//! Anything unsent is delivered after the next start, just as after a crash.

use crate::assignments::store;
use crate::config::Config;
use crate::engine::{self, Engine, Input};
use crate::fallback::FallbackHandle;
use crate::hand_over::hand_over;
use crate::identity::ActiveEnrollment;
use crate::link::connect::Connector;
use crate::link::task::{self, LinkTask};
use crate::metrics::Metrics;
use crate::runner::Prober;
use crate::spool::Spool;
use crate::startup::{self, EnrolledHost};
use crate::status::Status;
use crate::workers::Workers;
use crate::{clock, host_name, limits, server, sockets};
use anyhow::{Context, ensure};
use hyperverge_agent_core::schedule::ConcurrencyLimits;
use hyperverge_agent_core::spool::SpoolLimits;
use hyperverge_platform::open_files;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

/// Runs the agent until `stop` is cancelled.
pub async fn run<P: Prober>(
    config: &Config,
    prober: Arc<P>,
    stop: CancellationToken,
) -> anyhow::Result<()> {
    match stop.run_until_cancelled(startup::prepare(config)).await {
        Some(host) => run_components(config, host?, prober, stop).await,
        None => Ok(()),
    }
}

async fn run_components<P: Prober>(
    config: &Config,
    host: EnrolledHost,
    prober: Arc<P>,
    stop: CancellationToken,
) -> anyhow::Result<()> {
    let EnrolledHost { key, enrolment, listener, state_dir_lock: _lock } = host;
    log_start(&enrolment, listener.local_addr()?);

    let state_dir = &config.state_dir;
    let metrics = Arc::new(Metrics::new());
    let status = Arc::new(Status::default());
    let boot_id = clock::kernel_boot_id();
    let (spool, recovered_state) =
        Spool::open(state_dir, spool_limits(config), key.clone(), boot_id, metrics.clone())?;
    let fallback = FallbackHandle::load(state_dir, enrolment.agent_id, boot_id);

    let (inputs_tx, inputs) = mpsc::channel(limits::ENGINE_QUEUE_CAPACITY);
    let assignments_version =
        restore_cached_assignments(config, &enrolment, boot_id, &inputs_tx).await;
    let engine = Engine::new(
        engine::EngineContext {
            state_dir: state_dir.clone(),
            boot_id,
            spool: spool.clone(),
            resume_state: recovered_state.resume_state.clone(),
            metrics: metrics.clone(),
            status: status.clone(),
            fallback: fallback.clone(),
            concurrency: concurrency_limits(config),
            workers: Workers::new(config.runtime.workers as usize)?,
        },
        prober.clone(),
    );

    let connector = Connector::new(config, key, &enrolment);
    let (handover_tx, handover_requests) = mpsc::channel(1);
    let link = LinkTask::new(
        task::LinkContext {
            connector,
            handover_requests,
            enrolment,
            state_dir: state_dir.clone(),
            boot_id,
            host_name: host_name(),
            assignments_version,
            spool: spool.clone(),
            engine: inputs_tx.clone(),
            metrics: metrics.clone(),
            status: status.clone(),
            fallback: fallback.clone(),
        },
        recovered_state,
    );

    let link_stop = CancellationToken::new();
    let server_stop = CancellationToken::new();
    let mut engine = tokio::spawn(engine.run(inputs));
    let link = link.spawn(link_stop.clone()).context("cannot start the connection task")?;
    let fallback = tokio::spawn(fallback.run(prober, status.clone(), link_stop.clone()));
    let server =
        tokio::spawn(server::serve(listener, status.clone(), metrics, server_stop.clone()));

    let engine_crashed = stop.run_until_cancelled(&mut engine).await.is_some();
    if engine_crashed {
        error!("the check scheduler stopped unexpectedly");
    } else {
        info!("stopping");
        hand_over(&handover_tx, &status).await;
        stop_engine(&inputs_tx, engine).await;
    }

    link_stop.cancel();
    let _joined = tokio::join!(link, fallback);
    spool.shut_down().await;
    server_stop.cancel();
    server.abort();

    ensure!(!engine_crashed, "the check scheduler stopped unexpectedly");
    info!("stopped");
    Ok(())
}

fn spool_limits(config: &Config) -> SpoolLimits {
    SpoolLimits {
        max_bytes: config.limits.spool_bytes,
        max_age_ms: i64::try_from(config.limits.spool_age.as_millis()).unwrap_or(i64::MAX),
    }
}

fn concurrency_limits(config: &Config) -> ConcurrencyLimits {
    let configured = ConcurrencyLimits {
        in_flight: config.limits.max_probes_in_flight as usize,
        per_target: config.limits.max_probes_per_target as usize,
    };
    let open_files = open_files::limit();
    let fitted = sockets::fit_limits(configured, open_files);
    if fitted != configured {
        warn!(
            open_files,
            max_probes_in_flight = fitted.in_flight,
            max_probes_per_target = fitted.per_target,
            "the limit on open files is too low for limits.max_probes_in_flight, so fewer checks \
             run at once; raise it with `--ulimit nofile=65536` or `LimitNOFILE=65536`"
        );
    }
    fitted
}

fn log_start(enrolment: &ActiveEnrollment, address: SocketAddr) {
    info!(
        agent = %enrolment.agent_id,
        region = enrolment.region,
        listen = %address,
        version = env!("CARGO_PKG_VERSION"),
        "agent starts"
    );
}

/// Sends the cached assignment set to the engine, so that a restarted agent works without the
/// control plane. Returns the set's version, or 0 if there is none.
async fn restore_cached_assignments(
    config: &Config,
    enrolment: &ActiveEnrollment,
    boot_id: [u8; 16],
    engine: &mpsc::Sender<Input>,
) -> u64 {
    let keys = enrolment.assignment_keys.clone();
    let agent_id = enrolment.agent_id;
    match store::load(&config.state_dir, keys, agent_id, boot_id, clock::boot_ms()) {
        Ok(Some((set, age))) => {
            let version = set.version;
            // This can't block, because nothing else is using the channel yet.
            let _sent = engine.send(Input::AssignmentSet(Arc::new(set), age)).await;
            version
        }
        Ok(None) => 0,
        Err(error) => {
            warn!(%error, "ignoring cached monitor assignments");
            0
        }
    }
}

async fn stop_engine(inputs: &mpsc::Sender<Input>, engine: tokio::task::JoinHandle<()>) {
    let (done_tx, done) = oneshot::channel();
    if inputs.send(Input::Stop(done_tx)).await.is_ok() {
        let _result = done.await;
    }
    let _joined = engine.await;
}
