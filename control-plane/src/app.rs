//! Process startup and shutdown.
//!
//! Startup opens the database, loads the keys, binds the listeners and then spawns the tasks for
//! the configured roles. If any task exits unexpectedly, the process exits too, because a restart
//! is better than a control plane that only appears to work.
//!
//! Shutdown stops accepting connections, finishes and acknowledges in-flight commits, sends each
//! session the reason for closing, and releases leases. It takes at most [`limits::SHUTDOWN_TIMEOUT`].

mod collector;
mod database;
mod https;
mod link;
mod routes;
mod setup;
mod tasks;

pub use routes::CONSOLE_FILES;

use crate::reload::ConfigReloader;
use crate::server::{self, Listener, Readiness, SelfSigned};
use crate::startup::{ValidatedConfig, known_keys};
use crate::{acme, backup, limits};
use anyhow::{Context, bail};
use futures_util::future::LocalBoxFuture;
use hyperverge_control_api::resume_bulk_edits;
use hyperverge_control_base::keys::{self, OnMissingKey};
use hyperverge_control_base::one_host::SingleHostSetup;
use hyperverge_control_base::roles::{Role, Roles};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::settings::{BoundAddresses, with_port};
use hyperverge_control_gateway::ingest::{self, IngestHandle};
use hyperverge_control_gateway::link::{Gateway, SubmitFn, bind};
use hyperverge_control_scheduler::{TaskContext, presence, upkeep};
use hyperverge_control_services::notify;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{Store, StoreError, backups, leases, organisations, sealing};
use std::sync::Arc;
use tasks::Tasks;
use tokio::net::TcpListener;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

/// Runs the control plane until `stop` is cancelled, normally by the caller's signal handler.
/// Reloads the configuration on each SIGHUP.
pub fn serve(
    config: ValidatedConfig,
    mut roles: Roles,
    sighup: Signal,
    stop: CancellationToken,
) -> LocalBoxFuture<'static, anyhow::Result<()>> {
    Box::pin(async move {
        // Handle SIGXFSZ so that exceeding the file size limit fails the write instead of killing
        // the process.
        let _sigxfsz_handler = signal(SignalKind::from_raw(libc::SIGXFSZ))?;

        let Some(store) = stop.run_until_cancelled(database::open(&config.settings)).await else {
            return Ok(());
        };
        let store = store.context("database.url")?;
        if let Some(error) = &config.sources.missing_database_url
            && !organisations::is_installed(&mut store.read().await?).await?
        {
            bail!(error.clone());
        }
        store.set_credentials_source(database::url_source(config.source.clone()));

        let is_drill = backups::is_drill(&mut store.read().await?).await?;
        if is_drill {
            warn!("this database was restored with --drill; serving only the console and the API");
            roles = Roles::new(&[Role::Api]);
        }

        let mut app = App::start(config, store, &roles, is_drill, sighup).await?;
        let uses_acme =
            roles.contains(Role::Api) && !is_drill && app.shared.settings().acme.is_enabled();
        if uses_acme {
            acme::ensure_only_replica(&app.shared).await?;
        }
        let mut tasks = Tasks::new(stop.clone());
        app.spawn_tasks(&roles, &mut tasks).await?;

        let failed_task = tasks.wait_for_failure_or_stop().await;
        app.readiness.mark_stopping();
        stop.cancel();
        let shutdown_result = tokio::time::timeout(limits::SHUTDOWN_TIMEOUT, async {
            tasks.join_all().await;
            if (roles.contains(Role::Scheduler) || uses_acme)
                && let Err(error) = release_leases(&app.shared).await
            {
                warn!(%error, "failed to release task leases; failover will be slower");
            }
        })
        .await;
        tokio::join!(app.shared.store.close(), collector::stop(app.shared.clone()));

        match (failed_task, shutdown_result) {
            (Some(name), _) => bail!("the {name} task stopped unexpectedly"),
            (None, Err(_)) => {
                warn!(waited = ?limits::SHUTDOWN_TIMEOUT, "shut down before all pending work finished");
                Ok(())
            }
            (None, Ok(())) => {
                info!("stopped");
                Ok(())
            }
        }
    })
}

async fn release_leases(shared: &Shared) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    leases::release(&mut tx, shared.instance_id).await?;
    tx.commit().await
}

struct App {
    shared: Arc<Shared>,
    readiness: Arc<Readiness>,
    self_signed: Arc<SelfSigned>,
    listener: Option<TcpListener>,
    reloader: Option<ConfigReloader>,
    link_endpoint: Option<quinn::Endpoint>,
}

/// Loads or creates the keys, and encrypts any secrets that earlier versions stored as plain text.
async fn load_keys(
    store: &Store,
    settings: &Settings,
    roles: &Roles,
) -> anyhow::Result<keys::Keys> {
    let on_missing_keys = if known_keys::has_registered_keys(store).await? {
        OnMissingKey::Fail
    } else {
        OnMissingKey::Create
    };
    let keys = keys::load(settings, roles.signs_assignments(), on_missing_keys)?;
    let keys = known_keys::finish_pending_rotation(store, settings, keys).await?;
    known_keys::register_or_verify(store, &keys).await?;

    let encrypted_rows = sealing::migrate_plaintext_secrets(store, &keys).await?;
    if encrypted_rows > 0 {
        info!(rows = encrypted_rows, "stored secrets are encrypted");
    }
    Ok(keys)
}

impl App {
    async fn start(
        config: ValidatedConfig,
        store: Store,
        roles: &Roles,
        is_drill: bool,
        sighup: Signal,
    ) -> anyhow::Result<Self> {
        let ValidatedConfig { source, settings, sources, certificate, roots } = config;
        let keys = load_keys(&store, &settings, roles).await?;
        upkeep::vacuum_at_startup(&store).await;
        if roles.contains(Role::Api) && CONSOLE_FILES.is_empty() {
            info!(
                "this build does not include the web console; run `make console` in a clone of the \
                 repository and rebuild, or install a package"
            );
        }

        let listen = if sources.is_set("server.listen") {
            settings.server.listen.clone()
        } else {
            with_port(&settings.server.listen, roles.default_port())
        };
        let listener =
            TcpListener::bind(&listen).await.with_context(|| format!("server.listen: {listen}"))?;
        let server_address = listener.local_addr().context("server.listen")?;

        let link = if roles.contains(Role::Gateway) {
            Some(bind(&settings.link.listen, &keys)?)
        } else {
            None
        };
        let (link_endpoint, link_address) = link.unzip();
        if let Some(address) = link_address {
            info!(%address, "accepting agent connections");
        }

        let bound_addresses = BoundAddresses { server: server_address, link: link_address };
        let readiness = Arc::new(Readiness::new(roles));
        let mut effective_settings = bound_addresses.apply_to(settings.clone(), &sources);
        effective_settings.is_drill = is_drill;
        let self_signed = Arc::new(SelfSigned::new(keys.clone()));
        let shared = Arc::new(Shared::new(store, keys, effective_settings));
        shared.set_roots(roots.with_host_store());
        if !is_drill {
            collector::start(&shared);
        }
        shared.metrics.set_process_info(&roles.names());

        info!(
            address = %server_address,
            roles = roles.names().join(","),
            version = env!("CARGO_PKG_VERSION"),
            self_signed_fingerprint = %self_signed.fingerprint(),
            "listening"
        );
        let reloader = Some(ConfigReloader {
            source,
            settings,
            certificate,
            self_signed: self_signed.clone(),
            bound_addresses,
            sighup,
        });
        Ok(Self {
            shared,
            readiness,
            self_signed,
            listener: Some(listener),
            reloader,
            link_endpoint,
        })
    }

    async fn spawn_tasks(&mut self, roles: &Roles, tasks: &mut Tasks) -> anyhow::Result<()> {
        let shared = &self.shared;
        let stop = tasks.stop.clone();
        let task_context = TaskContext { shared: shared.clone(), roles: roles.clone(), stop };
        tasks.spawn_periodic(&task_context, None);

        if roles.contains(Role::Api) {
            // A status page's domain must not serve the console, even to the first request.
            shared.status_pages.refresh_domains(&shared.store).await.ok();
            setup::invite_owner(shared, &self.self_signed).await?;
            let bulk_writes = self.readiness.bulk_writes.clone();
            let work = resume_bulk_edits(shared.clone(), bulk_writes);
            let task = tasks.stop.clone().run_until_cancelled_owned(work);
            tasks.spawn("bulk_edits", async { task.await.unwrap_or_default() });
        }
        if let Some(host) = SingleHostSetup::detect(&shared.settings())
            && roles.contains(Role::Api)
            && !shared.settings().is_drill
        {
            tasks.spawn("setup", setup::enrol_agent(shared.clone(), host, tasks.stop.clone()));
        }

        let mut websocket_acceptor = None;
        if let Some(endpoint) = self.link_endpoint.take() {
            let (ingest, ingest_task) = ingest::ingest_task(shared.clone(), tasks.stop.clone());
            tasks.spawn("ingest", collector::run_with_span_export(shared.clone(), ingest_task));
            let gateway = Gateway::new(shared.clone(), endpoint, submit_callback(ingest)).await?;
            websocket_acceptor = Some(gateway.websocket_acceptor());
            tasks.spawn("gateway", gateway.run(tasks.stop.clone()));
        }

        if let (Some(listener), Some(reloader)) = (self.listener.take(), self.reloader.take()) {
            let tls = watch::Sender::new(reloader.acceptor());
            let router = routes::router(shared, roles, self.readiness.clone(), websocket_acceptor);
            let plain_router = router.clone();
            let main = Listener { socket: listener, tls: tls.subscribe(), router, plain_router };
            let listeners = https::start(shared, roles, main, &self.self_signed, tasks).await?;
            if roles.contains(Role::Api) {
                // The API's downtime ends only now, when pings can be answered, and must be recorded
                // before any heartbeat monitor is evaluated. The periodic task logs any error.
                presence::run_once(shared, shared.instance_id).await.ok();
            }
            tasks.spawn("server", server::serve(listeners, tasks.stop.clone()));
            tasks.spawn("reload", reloader.run(shared.clone(), tls, tasks.stop.clone()));
        }
        tasks.spawn_periodic(&task_context, Some(Role::Api));

        let readiness = self.readiness.clone();
        let watched = shared.clone();
        let stop = tasks.stop.clone();
        tasks.spawn("health", async move { readiness.stuck_detector.watch(&watched, stop).await });

        if roles.contains(Role::Notifier) {
            let delivery_task = notify::run(shared.clone(), tasks.stop.clone());
            tasks.spawn("delivery", async {
                if let Err(error) = delivery_task.await {
                    error!(%error, "failed to start the notifier");
                }
            });
        }

        tasks.spawn_periodic(&task_context, Some(Role::Notifier));
        tasks.spawn_periodic(&task_context, Some(Role::Scheduler));
        if roles.contains(Role::Scheduler) {
            tasks.spawn("backup", backup::schedule::run(shared.clone(), tasks.stop.clone()));
        }
        Ok(())
    }
}

/// Returns the callback that the gateway uses to submit batches for ingest.
fn submit_callback(ingest: IngestHandle) -> SubmitFn {
    Arc::new(move |source, envelope| {
        let ingest = ingest.clone();
        Box::pin(async move { ingest.handle_batch(&source, &envelope).await })
    })
}
