//! Logging setup: JSON lines or human-readable text on standard error.

use crate::config::{Log, LogFormat};
use hyperverge_logging::{Format, LoggingError, LoggingGuard};

/// Initialises logging, which stays active until the returned guard is dropped.
///
/// # Errors
///
/// Fails if the log level is invalid, or if logging has already been initialised in this process.
pub fn start(log: &Log) -> Result<LoggingGuard, LoggingError> {
    let format = match log.format {
        LogFormat::Json => Format::Json,
        LogFormat::Text => Format::Text,
    };
    hyperverge_logging::start(&log.level, format)
}
