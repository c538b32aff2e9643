//! Logs: structured, one line for each event, to standard error.
//!
//! Log with the macros of [`hyperverge_logging`], which say what each level means.
//! Log ids instead of whole structs. Never log secrets or bodies.

use crate::settings::{LogFormat, LogSettings};
use hyperverge_logging::{Format, Logging, LoggingError};

/// Starts logging. It ends when the returned value is dropped.
///
/// # Errors
/// If the level cannot be parsed, or logging has already started.
pub fn install(settings: &LogSettings) -> Result<Logging, LoggingError> {
    let format = match settings.format {
        LogFormat::Json => Format::Json,
        LogFormat::Text => Format::Text,
    };
    hyperverge_logging::start(&settings.level, format)
}

/// An error with all its causes, in one line. A cause that the error already shows is not repeated.
pub fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(inner) = source {
        let cause = inner.to_string();
        if !text.ends_with(&cause) {
            text.push_str(": ");
            text.push_str(&cause);
        }
        source = inner.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_shown_once() {
        let error = anyhow::anyhow!("no such host").context("no connection").context("mail");
        assert_eq!(chain(error.as_ref()), "mail: no connection: no such host");
        let error = anyhow::anyhow!("no such host").context("mail: no such host");
        assert_eq!(chain(error.as_ref()), "mail: no such host");
    }
}
