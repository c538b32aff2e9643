//! The limits of the server and the commands.

pub use hyperverge_control_api::limits::*;
pub use hyperverge_control_gateway::limits::*;
pub use hyperverge_control_scheduler::limits::*;

use std::time::Duration;

/// How long `/ready` waits for the database.
pub const READY_PROBE: Duration = Duration::from_secs(2);
/// How long it waits if a bulk request is writing to SQLite. It then repeats its last answer.
pub const READY_BEHIND_BULK: Duration = Duration::from_millis(250);
/// How often a new installation on one host checks whether its owner has registered.
pub const OWNER_LOOK: Duration = Duration::from_millis(500);
/// How often a process checks whether it needs a restart.
pub const STUCK_CHECK: Duration = Duration::from_secs(10);
/// How long the database must refuse this process's writes before a restart is considered.
pub const STUCK_AFTER: Duration = Duration::from_secs(300);
/// The first and the longest pause while a starting process waits for PostgreSQL.
pub const DATABASE_WAIT: (Duration, Duration) =
    (Duration::from_millis(250), Duration::from_secs(5));
/// Bytes that are drained from a refused request's body, so that its client gets the answer.
pub const BODY_REST_BYTES: usize = 2 * APPLY_BYTES as usize;
/// The timeout for draining that body.
pub const BODY_REST: Duration = Duration::from_secs(15);
/// Connections on the tcp listener.
pub const HTTP_CONNECTIONS: usize = 4_096;
/// The buffer of one HTTP/1 connection, bytes. The head of a request must fit into it.
pub const HTTP_BUFFER_BYTES: usize = 64 * 1024;
/// How long a client may take for a TLS handshake or the head of a request, and how long it
/// may leave an answer unread.
pub const HTTP_IDLE: Duration = Duration::from_secs(15);
/// How long a connection may be idle between two requests. Load balancers keep theirs for 60 s.
pub const HTTP_KEPT_ALIVE: Duration = Duration::from_secs(75);
/// The same while the process stops.
pub const HTTP_FAREWELL: Duration = Duration::from_secs(1);
/// How often the server checks its certificate files for changes.
pub const CERTIFICATE_LOOK: Duration = Duration::from_secs(60);
/// Bytes of a certificate's file that are compared to notice a new one.
pub const CERTIFICATE_BYTES: u64 = 1024 * 1024;
/// The shortest and longest passphrase of a backup.
pub const PASSPHRASE_MIN_CHARS: usize = 12;
/// See [`PASSPHRASE_MIN_CHARS`].
pub const PASSPHRASE_MAX_BYTES: usize = 1_024;
/// Free disk space that a backup needs in addition to its data.
pub const BACKUP_SPARE_BYTES: u64 = 1024 * 1024;
/// Notifications that `restore` prints one by one.
pub const UNSENT_PRINTED: i64 = 200;
/// How long a PostgreSQL server may take to notice that a control plane has gone.
pub const SESSIONS_END: Duration = Duration::from_secs(5);

/// The size of the plan's file. A monitor in five regions takes about 300 bytes.
pub const PAST_PLAN_BYTES: u64 = 16 * 1024 * 1024;

/// How long a command waits for the running processes to follow a change.
pub const KEYS_FOLLOWED: Duration = Duration::from_secs(10);
/// How long `check-config` waits for the database.
pub const KEYS_CHECK: Duration = Duration::from_secs(5);

/// How often `migrate-to` shows its progress within a table.
pub const COPY_PROGRESS: Duration = Duration::from_secs(2);

/// How often stored checks are turned into spans.
pub const SPAN_ROUND: Duration = Duration::from_secs(1);
