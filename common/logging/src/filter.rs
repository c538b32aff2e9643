//! Parses the `[log] level` setting.

use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::{Directive, LevelFilter};

/// Crates whose debug and trace logs include entire requests and frames, which may contain secrets.
/// They are capped at `info` unless a directive names them.
///
/// Targets are matched by prefix, so the list has `hyper::` to avoid matching the `hyperverge`
/// crates.
const VERBOSE: [&str; 11] = [
    "h2",
    "h3",
    "hickory",
    "hyper::",
    "hyper_util",
    "quinn",
    "reqwest",
    "rustls",
    "sqlx",
    "tokio_rustls",
    "tonic",
];

/// Maps level names from other loggers, such as syslog and Node.js, to `tracing` levels.
const OTHER_NAMES: [(&str, &str); 9] = [
    ("emergency", "error"),
    ("alert", "error"),
    ("critical", "error"),
    ("fatal", "error"),
    ("warning", "warn"),
    ("notice", "info"),
    ("http", "debug"),
    ("verbose", "debug"),
    ("silly", "trace"),
];

/// An invalid log level. The message is written to follow the setting's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be error, warn, info, debug or trace, or directives such as info,quinn=debug")]
pub struct LevelError;

/// Builds the filter for `level`. A bare level applies to HyperVerge's own crates.
///
/// # Errors
///
/// Returns an error if `level` is neither a level nor a list of directives.
pub fn filter(level: &str) -> Result<EnvFilter, LevelError> {
    let words = || level.split(',').map(|word| known_name(word.trim()));
    let has_level = words().any(|word| word.parse::<LevelFilter>().is_ok());
    if !has_level && words().any(is_misspelt) {
        return Err(LevelError);
    }

    let trimmed = words().collect::<Vec<_>>().join(",");
    let filter = EnvFilter::try_new(trimmed).map_err(|_| LevelError)?;
    let general = words().filter_map(|word| word.parse::<LevelFilter>().ok()).max();
    if general.is_none_or(|general| general <= LevelFilter::INFO) {
        return Ok(filter);
    }

    let named = |target: &str| {
        words().any(|word| word.starts_with(target.trim_end_matches(':')) && !is_ours(word))
    };
    let quiet = VERBOSE.into_iter().filter(|target| !named(target));
    Ok(quiet
        .filter_map(|target| format!("{target}=info").parse::<Directive>().ok())
        .fold(filter, EnvFilter::add_directive))
}

fn known_name(word: &str) -> &str {
    let other = OTHER_NAMES.iter().find(|(other, _)| word.eq_ignore_ascii_case(other));
    other.map_or(word, |(_, ours)| ours)
}

/// Returns `true` if `directive` looks like a misspelt level.
///
/// A typo such as `inof` would be parsed as a crate name and disable all other logging. Module
/// paths such as `sqlx::query` aren't treated as typos.
fn is_misspelt(word: &str) -> bool {
    let plain = !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphabetic());
    plain && word.parse::<LevelFilter>().is_err() && !VERBOSE.contains(&word)
}

fn is_ours(directive: &str) -> bool {
    directive.starts_with("hyperverge")
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Level;

    #[test]
    fn verbose_crates_stay_at_info_unless_they_are_named() {
        let enabled = |level: &str| {
            let subscriber = tracing_subscriber::registry().with(filter(level).expect(level));
            tracing::subscriber::with_default(subscriber, || {
                [
                    tracing::enabled!(target: "hyperverge_agent::link", Level::DEBUG),
                    tracing::enabled!(target: "hyper::proto::h1", Level::DEBUG),
                    tracing::enabled!(target: "quinn_proto::connection", Level::DEBUG),
                    tracing::enabled!(target: "hickory_net::udp", Level::DEBUG),
                    tracing::enabled!(target: "h2::codec", Level::INFO),
                ]
            })
        };

        assert_eq!(enabled("info"), [false, false, false, false, true]);
        assert_eq!(enabled("trace"), [true, false, false, false, true]);
        assert_eq!(enabled("debug,hyperverge_agent=trace"), [true, false, false, false, true]);
        assert_eq!(enabled("debug,hyper=trace"), [true, true, false, false, true]);
        assert_eq!(enabled(" trace, quinn_proto=debug "), [true, false, true, false, true]);
        assert_eq!(enabled("error"), [false; 5]);
        assert_eq!(enabled("Warning"), enabled("warn"));
        assert_eq!(enabled("verbose"), enabled("debug"));
    }

    #[test]
    fn a_misspelt_level_is_refused() {
        for level in ["inof", "loud", "a=b=c"] {
            assert_eq!(filter(level).err(), Some(LevelError), "{level}");
        }
        for level in
            ["INFO", "off", "quinn", "sqlx::query", "hyperverge_agent", "info,tower", "Critical"]
        {
            assert!(filter(level).is_ok(), "{level}");
        }
    }

    use tracing_subscriber::layer::SubscriberExt;
}
