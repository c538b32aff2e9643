//! Parses the `[log] level` setting.

use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::{Directive, LevelFilter};

/// Crates whose debug and trace logs include entire requests and frames, which may contain secrets.
/// They are capped at `info` unless a directive names them.
///
/// Targets are matched by prefix, so the list has `hyper::` to avoid matching the `hyperverge`
/// crates.
const VERBOSE_CRATES: [&str; 11] = [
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
const LEVEL_ALIASES: [(&str, &str); 9] = [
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

/// An invalid log level. The error message is meant to be appended to the setting's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be error, warn, info, debug or trace, or directives such as info,quinn=debug")]
pub struct LevelError;

/// Builds the filter for `level`. A bare level applies to HyperVerge's own crates.
///
/// # Errors
///
/// Returns an error if `level` is neither a level nor a list of directives.
pub fn filter(level: &str) -> Result<EnvFilter, LevelError> {
    let directives = || level.split(',').map(|directive| resolve_alias(directive.trim()));
    let has_level = directives().any(|directive| directive.parse::<LevelFilter>().is_ok());
    if !has_level && directives().any(is_misspelt_level) {
        return Err(LevelError);
    }

    let normalised_directives = directives().collect::<Vec<_>>().join(",");
    let filter = EnvFilter::try_new(normalised_directives).map_err(|_| LevelError)?;
    let default_level =
        directives().filter_map(|directive| directive.parse::<LevelFilter>().ok()).max();
    if default_level.is_none_or(|default| default <= LevelFilter::INFO) {
        return Ok(filter);
    }

    let has_directive = |target: &str| {
        directives().any(|directive| {
            directive.starts_with(target.trim_end_matches(':')) && !is_hyperverge_target(directive)
        })
    };
    let capped_targets = VERBOSE_CRATES.into_iter().filter(|target| !has_directive(target));
    Ok(capped_targets
        .filter_map(|target| format!("{target}=info").parse::<Directive>().ok())
        .fold(filter, EnvFilter::add_directive))
}

fn resolve_alias(name: &str) -> &str {
    let alias = LEVEL_ALIASES.iter().find(|(alias, _)| name.eq_ignore_ascii_case(alias));
    alias.map_or(name, |(_, level)| level)
}

/// Returns `true` if `directive` looks like a misspelt level.
///
/// A typo such as `inof` would be parsed as a crate name and disable all other logging. Module
/// paths such as `sqlx::query` aren't treated as typos.
fn is_misspelt_level(directive: &str) -> bool {
    let is_alphabetic =
        !directive.is_empty() && directive.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_alphabetic
        && directive.parse::<LevelFilter>().is_err()
        && !VERBOSE_CRATES.contains(&directive)
}

fn is_hyperverge_target(directive: &str) -> bool {
    directive.starts_with("hyperverge")
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Level;

    #[test]
    fn verbose_crates_are_capped_at_info_by_default() {
        let enabled_targets = |level: &str| {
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

        assert_eq!(enabled_targets("info"), [false, false, false, false, true]);
        assert_eq!(enabled_targets("trace"), [true, false, false, false, true]);
        assert_eq!(
            enabled_targets("debug,hyperverge_agent=trace"),
            [true, false, false, false, true]
        );
        assert_eq!(enabled_targets("debug,hyper=trace"), [true, true, false, false, true]);
        assert_eq!(enabled_targets(" trace, quinn_proto=debug "), [true, false, true, false, true]);
        assert_eq!(enabled_targets("error"), [false; 5]);
        assert_eq!(enabled_targets("Warning"), enabled_targets("warn"));
        assert_eq!(enabled_targets("verbose"), enabled_targets("debug"));
    }

    #[test]
    fn misspelt_log_level_is_rejected() {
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
