//! Validates individual settings beyond what their types enforce.
//!
//! Values are validated with the same parsers that later consume them, so a value accepted at
//! startup is never rejected at run time.

use super::postgres_urls;
use super::{SettingSources, Settings, parse_origin};
use crate::limits::{MAX_CORS_ORIGINS, MAX_PAGE_HOSTS, MAX_TRUSTED_PROXIES};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::{Cidr, parse_endpoint, parse_url};
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::settings::split_host_port;
use sqlx::sqlite::SqliteConnectOptions;
use std::fmt::Display;
use std::net::SocketAddr;
use url::Url;

/// Minimum length of `JWT_SECRET`, in bytes.
const MIN_JWT_SECRET_BYTES: usize = 32;

/// A validation error for one setting. The message never includes a secret's value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{location}: {key} {rule}")]
pub struct InvalidSetting {
    pub location: String,
    pub key: &'static str,
    pub rule: String,
}

pub(super) struct Validator<'a> {
    sources: &'a SettingSources,
    errors: Vec<InvalidSetting>,
}

impl Validator<'_> {
    pub(super) fn require(
        &mut self,
        condition: bool,
        key: &'static str,
        message: impl Into<String>,
    ) {
        if !condition {
            let location = self.sources.location(key).to_owned();
            self.errors.push(InvalidSetting { location, key, rule: message.into() });
        }
    }

    /// Records a validation error for `key` if `result` is an error.
    pub(super) fn require_ok<T, E: ToString>(&mut self, result: Result<T, E>, key: &'static str) {
        if let Err(error) = result {
            self.require(false, key, error.to_string());
        }
    }

    pub(super) fn require_cidrs(&mut self, entries: &[String], key: &'static str) {
        for entry in entries {
            let parsed = entry.parse::<Cidr>().map_err(|error| format!("entry {entry:?} {error}"));
            self.require_ok(parsed, key);
        }
    }

    pub(super) fn require_range<T: PartialOrd + Display>(
        &mut self,
        value: T,
        min: T,
        max: T,
        key: &'static str,
    ) {
        if let Some(problem) = FieldProblem::out_of_range(key, value, min..=max) {
            self.require(false, key, problem.rule);
        }
    }
}

/// Returns all validation errors in `settings`.
pub(super) fn validate(settings: &Settings, sources: &SettingSources) -> Vec<InvalidSetting> {
    let mut validator = Validator { sources, errors: Vec::new() };
    validate_server_and_link(settings, &mut validator);
    validate_page_hosts(&settings.server.page_hosts, &mut validator);
    validate_database_and_keys(settings, &mut validator);
    validate_email_and_egress(settings, &mut validator);
    super::acme::validate(settings, &mut validator);
    settings.backup.validate(&mut validator);
    settings.oidc.validate(&mut validator);
    settings.secrets.validate(&mut validator);
    validate_log_and_limits(settings, &mut validator);
    validator.errors
}

fn validate_server_and_link(settings: &Settings, validator: &mut Validator<'_>) {
    const INVALID_ADDRESS_MESSAGE: &str =
        "must be an IP address and port, such as 127.0.0.1:4000 or [::]:4000";
    let server = &settings.server;
    validator.require(
        server.listen.parse::<SocketAddr>().is_ok(),
        "server.listen",
        INVALID_ADDRESS_MESSAGE,
    );
    validator.require(
        settings.link.listen.parse::<SocketAddr>().is_ok(),
        "link.listen",
        INVALID_ADDRESS_MESSAGE,
    );

    let is_http_url = |url: &str| {
        Url::parse(url).is_ok_and(|url| matches!(url.scheme(), "http" | "https") && url.has_host())
    };
    let rule = "must be an http or https URL";
    validator.require(is_http_url(&server.public_url), "server.public_url", rule);
    if !server.status_url.is_empty() {
        validator.require(is_http_url(&server.status_url), "server.status_url", rule);
    }

    for address in &settings.link.advertise {
        let is_valid = is_host_and_port(address);
        validator.require(
            is_valid,
            "link.advertise",
            format!("must be host:port, not {address:?}"),
        );
    }
    validator.require(
        settings.link.advertise.len() <= 16,
        "link.advertise",
        "must contain at most 16 addresses",
    );

    validator.require(
        server.tls_cert.is_empty() == server.tls_key.is_empty(),
        "server.tls_cert",
        "and server.tls_key must be set together",
    );

    validator.require_cidrs(&server.plain_http_networks, "server.plain_http_networks");
    validator.require_cidrs(&server.metrics_networks, "server.metrics_networks");
    validator.require_cidrs(&server.trusted_proxies, "server.trusted_proxies");
    validator.require(
        server.trusted_proxies.len() <= MAX_TRUSTED_PROXIES,
        "server.trusted_proxies",
        format!("must contain at most {MAX_TRUSTED_PROXIES} networks"),
    );

    for entry in server.cors_origins.iter().filter(|entry| *entry != "*") {
        let parsed = parse_origin(entry).map_err(|error| format!("entry {entry:?} {error}"));
        validator.require_ok(parsed, "server.cors_origins");
    }
    validator.require(
        server.cors_origins.len() <= MAX_CORS_ORIGINS,
        "server.cors_origins",
        format!("must contain at most {MAX_CORS_ORIGINS} origins"),
    );
}

fn validate_page_hosts(entries: &[String], validator: &mut Validator<'_>) {
    for entry in entries {
        let is_host_char = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
        let is_valid = entry.contains('.') && entry.trim().chars().all(is_host_char);
        let message =
            format!("entry {entry:?} must be an ASCII hostname, such as status.example.com");
        validator.require(is_valid, "server.page_hosts", message);
    }
    let message = format!("must contain at most {MAX_PAGE_HOSTS} hostnames");
    validator.require(entries.len() <= MAX_PAGE_HOSTS, "server.page_hosts", message);
}

/// Returns `true` for a valid `host:port`. The host follows the same rules as a monitor target, and
/// IPv6 brackets are optional.
fn is_host_and_port(text: &str) -> bool {
    split_host_port(text).is_some_and(|(host, port)| {
        port > 0 && parse_endpoint(host).is_ok_and(|endpoint| endpoint.port.is_none())
    })
}

fn validate_database_and_keys(settings: &Settings, validator: &mut Validator<'_>) {
    let url = settings.database.url.expose();
    let has_known_scheme =
        ["sqlite:", "postgres:", "postgresql:"].iter().any(|scheme| url.starts_with(scheme));
    validator.require(has_known_scheme, "database.url", "must start with sqlite:// or postgres://");
    validator.require(
        !url.contains(":memory:")
            && !url.contains("mode=memory")
            && settings.sqlite_file().is_none_or(|file| file.file_name().is_some()),
        "database.url",
        "must point to a file; in-memory databases are not supported",
    );
    if has_known_scheme {
        validator.require_ok(validate_database_url(url), "database.url");
    }

    let keys = &settings.keys;
    validator.require(
        keys.jwt_secret.is_empty() || keys.jwt_secret.expose().len() >= MIN_JWT_SECRET_BYTES,
        "keys.jwt_secret",
        format!("must be at least {MIN_JWT_SECRET_BYTES} bytes"),
    );
    validator.require(
        keys.jwt_secret.is_empty() || keys.session.is_empty(),
        "keys.jwt_secret",
        "and keys.session must not both be set",
    );
}

/// Checks that the database driver can parse `url`. Error messages never include the URL.
fn validate_database_url(url: &str) -> Result<(), String> {
    let describe_error = |error: sqlx::Error| match error {
        sqlx::Error::Configuration(cause) => format!("is invalid: {cause}"),
        other => format!("is invalid: {other}"),
    };
    if url.starts_with("sqlite:") {
        return url.parse::<SqliteConnectOptions>().map(drop).map_err(describe_error);
    }
    postgres_urls::parse_servers(url).map(drop).map_err(describe_error)
}

fn validate_email_and_egress(settings: &Settings, validator: &mut Validator<'_>) {
    super::mail::validate(&settings.mail, &settings.mail_oauth, validator);
    settings.egress.validate(validator);
    let watchdog_url = settings.watchdog.url.expose();
    if !watchdog_url.is_empty() {
        let parsed = parse_url(watchdog_url).map_err(|error| error.to_string());
        validator.require_ok(parsed, "watchdog.url");
    }
}

fn validate_log_and_limits(settings: &Settings, validator: &mut Validator<'_>) {
    validator.require(!settings.log.level.is_empty(), "log.level", "must not be empty");
    validator.require_ok(hyperverge_logging::filter(&settings.log.level), "log.level");

    validator.require_range(settings.retention.results_days, 1, 3_650, "retention.results_days");
    validator.require_range(settings.retention.uptime_days, 1, 3_650, "retention.uptime_days");
    let secs = Span::from_secs;
    validator.require_range(
        settings.correlator.group_wait,
        secs(0),
        secs(600),
        "correlator.group_wait",
    );
    validator.require_range(settings.liveness.grace, secs(1), secs(3_600), "liveness.grace");

    let limits = &settings.limits;
    validator.require_range(limits.sessions, 1, 100_000, "limits.sessions");
    validator.require_range(limits.monitors, 1, 1_000_000, "limits.monitors");
    validator.require_range(limits.body_bytes, 16 * 1024, 16 * 1024 * 1024, "limits.body_bytes");
    for (rate, key) in [
        (limits.token_requests_per_second, "limits.token_requests_per_second"),
        (limits.address_requests_per_second, "limits.address_requests_per_second"),
    ] {
        validator.require_range(rate, 0, 1_000_000, key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advertised_address_requires_valid_host_and_port() {
        for text in ["cp.example.com:4433", "[2001:db8::1]:1", "2001:db8::1:4433", "10.0.0.1:65535"]
        {
            assert!(is_host_and_port(text), "{text}");
        }
        for text in ["https://cp.example.com:4433", "cp.example.com", "a b:1", ":1", "cp:0", "cp:x"]
        {
            assert!(!is_host_and_port(text), "{text}");
        }
    }
}
