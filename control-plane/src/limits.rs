//! Limits and timeouts for the HTTP server and the administrative commands.

pub use hyperverge_control_api::limits::*;
pub use hyperverge_control_gateway::limits::*;
pub use hyperverge_control_scheduler::limits::*;

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// How long `/ready` waits for the database.
pub const READY_PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long `/ready` waits while a bulk request is writing to SQLite, before returning its previous
/// result.
pub const READY_BULK_WRITE_TIMEOUT: Duration = Duration::from_millis(250);
/// How often a new single-host installation checks whether its owner has registered.
pub const OWNER_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How often a process checks whether it needs a restart.
pub const STUCK_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// How long database writes must keep failing before the process considers a restart.
pub const STUCK_THRESHOLD: Duration = Duration::from_secs(300);
/// Initial and maximum backoff when waiting for PostgreSQL at startup.
pub const DATABASE_CONNECT_BACKOFF: (Duration, Duration) =
    (Duration::from_millis(250), Duration::from_secs(5));
/// Maximum number of bytes drained from a rejected request's body so that the client can read the
/// response.
pub const MAX_BODY_DRAIN_BYTES: usize = 2 * MAX_APPLY_BYTES as usize;
/// Timeout for draining a rejected request's body.
pub const BODY_DRAIN_TIMEOUT: Duration = Duration::from_secs(15);
/// Maximum number of concurrent connections to the TCP listener.
pub const MAX_HTTP_CONNECTIONS: usize = 4_096;
/// Buffer size of an HTTP/1 connection, which also limits the size of the request head.
pub const HTTP_BUFFER_BYTES: usize = 64 * 1024;
/// How long a client may take to complete a TLS handshake, send the request head or resume reading
/// a response.
pub const HTTP_IDLE_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a connection may be idle between requests. This exceeds the 60 seconds that load
/// balancers use.
pub const HTTP_KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(75);
/// How long a connection may be idle during shutdown.
pub const HTTP_SHUTDOWN_IDLE_TIMEOUT: Duration = Duration::from_secs(1);
/// How often the server checks its certificate files for changes.
pub const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum number of bytes read from a certificate file to detect changes.
pub const MAX_CERTIFICATE_FILE_BYTES: u64 = 1024 * 1024;
/// How often automatic HTTPS looks for new domains and due renewals.
pub const ACME_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often certificate alerts are updated between orders.
pub const ACME_REPORT_INTERVAL: Duration = Duration::from_secs(15);
/// Timeout for a whole certificate order.
pub const ACME_ORDER_TIMEOUT: Duration = Duration::from_secs(120);
/// Duration of the lease that limits automatic HTTPS to one replica.
pub const ACME_LEASE: TimeDelta = TimeDelta::from_secs(10);
/// Maximum number of status page domains that get a certificate.
pub const MAX_ACME_PAGE_DOMAINS: usize = 100;
/// Maximum length of a failed order's message, which includes text from the CA.
pub const MAX_ACME_ERROR_CHARS: usize = 600;
/// How often the backup task updates its metrics and lease.
pub const BACKUP_POLL_INTERVAL: Duration = Duration::from_secs(15);
/// Duration of the lease that selects the replica that takes backups.
pub const BACKUP_LEASE: TimeDelta = TimeDelta::from_mins(1);
/// Free disk space that a backup needs in addition to its data.
pub const BACKUP_HEADROOM_BYTES: u64 = 1024 * 1024;
/// How long to wait for another process to back up and migrate the SQLite database.
pub const UPGRADE_LOCK_TIMEOUT: Duration = Duration::from_secs(3_600);
/// How often a waiting process checks whether that migration has finished.
pub const UPGRADE_LOCK_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum number of unsent notifications that `restore` lists individually.
pub const MAX_UNSENT_LISTED: i64 = 200;
/// How long to wait for PostgreSQL to close the sessions of a control plane that has exited.
pub const SESSION_CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum size of a `generate-past` plan file. A monitor with five regions needs about 300 bytes.
pub const MAX_HISTORY_PLAN_BYTES: u64 = 16 * 1024 * 1024;

/// How long a command waits for running processes to pick up a key change.
pub const KEY_PROPAGATION_TIMEOUT: Duration = Duration::from_secs(10);
/// How long `check-config` waits for the database.
pub const KEY_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// How often `migrate-to` reports progress while copying a table.
pub const COPY_PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// How often stored checks are exported as OpenTelemetry spans.
pub const SPAN_EXPORT_INTERVAL: Duration = Duration::from_secs(1);
