//! Logs of the agent and the control plane: one line for each event, on standard error.
//!
//! Logging never ends or blocks the program. A separate thread writes the lines from a queue of
//! limited size. If the queue is full, or standard error is blocked (a full disk, a reader that
//! hangs), lines are dropped. A later line says how many.
//!
//! [`start`] starts logging. Dropping its [`Logging`] writes the waiting lines. [`finish`] does the
//! same before an `exit`, and [`last_words`] before it prints why the program ends.

mod filter;
mod output;
mod target;

pub use filter::{LevelError, filter};
pub use target::Target;
#[doc(hidden)]
pub use tracing;
pub use tracing::Instrument;

use output::Output;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{IsTerminal, Write};
use std::panic::PanicHookInfo;
use std::sync::{Mutex, OnceLock, mpsc};
use std::time::Duration;
use tracing_appender::non_blocking::{NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::{SubscriberInitExt, TryInitError};
use tracing_subscriber::{EnvFilter, Registry, reload};

/// Lines that may wait to be written. Further lines are dropped.
const WAITING_LINES: usize = 8_192;
/// How long the program waits for standard error when it ends.
const LAST_WRITE: Duration = Duration::from_millis(1_500);

static WRITER: Mutex<Option<WorkerGuard>> = Mutex::new(None);
static FILTER: OnceLock<reload::Handle<EnvFilter, Registry>> = OnceLock::new();

/// The format of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// One JSON object for each line.
    Json,
    /// For people.
    Text,
}

/// Why logging cannot start or change.
#[derive(Debug, thiserror::Error)]
pub enum LoggingError {
    #[error(transparent)]
    Level(#[from] LevelError),
    #[error("logging has started already")]
    Started(#[from] TryInitError),
    #[error("the log level cannot change: {0}")]
    Change(#[from] reload::Error),
}

/// Writes the waiting lines when it is dropped.
#[derive(Debug)]
#[must_use = "logging ends when this is dropped"]
pub struct Logging(());

impl Drop for Logging {
    fn drop(&mut self) {
        finish();
    }
}

/// Starts logging, once for each process. Panics are logged too.
///
/// # Errors
/// When `level` is not a level, or logging has started before.
pub fn start(level: &str, format: Format) -> Result<Logging, LoggingError> {
    let (filter, handle) = reload::Layer::new(filter(level)?);
    let output = Output::new(std::io::stderr());
    let dropped = output.dropped_by_the_queue();
    let (writer, guard) = NonBlockingBuilder::default()
        .buffered_lines_limit(WAITING_LINES)
        .lossy(true)
        .thread_name("log")
        .finish(output);
    dropped.set(writer.error_counter()).ok();
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(writer)
        .with_ansi(std::io::stderr().is_terminal())
        .log_internal_errors(false);
    let registry = tracing_subscriber::registry().with(filter);
    match format {
        Format::Json => {
            let json = lines.json().flatten_event(true).with_span_list(false);
            registry.with(json).try_init()?;
        }
        Format::Text => registry.with(lines).try_init()?,
    }
    FILTER.set(handle).ok();
    *WRITER.lock().unwrap_or_else(|poisoned| poisoned.into_inner()) = Some(guard);
    std::panic::set_hook(Box::new(log_panic));
    Ok(Logging(()))
}

/// Changes the level while the program runs.
///
/// # Errors
/// When `level` is not a level. The old one stays.
pub fn set_level(level: &str) -> Result<(), LoggingError> {
    let filter = filter(level)?;
    FILTER.get().map_or(Ok(()), |handle| handle.reload(filter)).map_err(Into::into)
}

/// Writes the waiting lines and ends logging, within a time limit.
pub fn finish() {
    let guard = WRITER.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).take();
    if let Some(guard) = guard {
        within_limit(move || drop(guard));
    }
}

/// Ends logging, then prints why the program ends, within a time limit.
pub fn last_words(mut out: impl Write + Send + 'static, text: &str) {
    finish();
    let line = format!("{text}\n");
    within_limit(move || out.write_all(line.as_bytes()).unwrap_or_default());
}

/// Runs `write` in a separate thread, and stops waiting for it if it hangs.
fn within_limit(write: impl FnOnce() + Send + 'static) {
    let (done, ended) = mpsc::channel::<()>();
    let thread = std::thread::Builder::new().spawn(move || {
        write();
        drop(done);
    });
    if thread.is_ok() {
        // An error means that the thread has ended or that the time is over.
        ended.recv_timeout(LAST_WRITE).unwrap_or_default();
    }
}

/// Logs a panic. The default hook writes to standard error itself, which could block.
fn log_panic(panic: &PanicHookInfo<'_>) {
    let place = panic.location().map(ToString::to_string).unwrap_or_default();
    let reason = panic.payload_as_str().unwrap_or("no reason given");
    let backtrace = Backtrace::capture();
    match backtrace.status() {
        BacktraceStatus::Captured => tracing::error!(place, reason, %backtrace, "panicked"),
        _ => tracing::error!(place, reason, "panicked"),
    }
}
