//! Validates individual settings beyond what their types enforce.
//!
//! Values are validated with the same parsers that later consume them, so a value accepted at
//! startup is never rejected at run time.

use super::postgres_urls;
use super::{Settings, Sources, origin};
use crate::limits::{CORS_ORIGINS, PAGE_HOSTS, TRUSTED_PROXIES};
use hyperverge_protocol::egress::{Cidr, parse_endpoint, parse_url};
use sqlx::sqlite::SqliteConnectOptions;
use std::net::SocketAddr;
use url::Url;

/// Minimum length of `JWT_SECRET`, in bytes.
const JWT_SECRET_BYTES: usize = 32;

/// A validation error for one setting. The message never includes a secret's value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{place}: {key} {rule}")]
pub struct SettingProblem {
    pub place: String,
    pub key: &'static str,
    pub rule: String,
}

pub(super) struct Checker<'a> {
    sources: &'a Sources,
    problems: Vec<SettingProblem>,
}

impl Checker<'_> {
    pub(super) fn require(&mut self, holds: bool, key: &'static str, rule: impl Into<String>) {
        if !holds {
            let place = self.sources.of(key).to_owned();
            self.problems.push(SettingProblem { place, key, rule: rule.into() });
        }
    }

    /// Records a validation error for `key` if `result` is an error.
    pub(super) fn judge<T, E: ToString>(&mut self, judged: Result<T, E>, key: &'static str) {
        if let Err(rule) = judged {
            self.require(false, key, rule.to_string());
        }
    }

    pub(super) fn networks(&mut self, entries: &[String], key: &'static str) {
        for entry in entries {
            let judged = entry.parse::<Cidr>().map_err(|rule| format!("entry {entry:?} {rule}"));
            self.judge(judged, key);
        }
    }

    pub(super) fn range(&mut self, value: u32, low: u32, high: u32, key: &'static str) {
        let rule = format!("must be between {low} and {high}, not {value}");
        self.require((low..=high).contains(&value), key, rule);
    }
}

/// Returns all validation errors in `settings`.
pub(super) fn check(settings: &Settings, sources: &Sources) -> Vec<SettingProblem> {
    let mut checker = Checker { sources, problems: Vec::new() };
    server_and_link(settings, &mut checker);
    page_hosts(&settings.server.page_hosts, &mut checker);
    database_and_keys(settings, &mut checker);
    mail_and_egress(settings, &mut checker);
    settings.oidc.check(&mut checker);
    settings.secrets.check(&mut checker);
    log_and_numbers(settings, &mut checker);
    checker.problems
}

fn server_and_link(settings: &Settings, checker: &mut Checker<'_>) {
    const ADDRESS: &str = "must be an address and a port, such as 127.0.0.1:4000 or [::]:4000";
    let server = &settings.server;
    checker.require(server.listen.parse::<SocketAddr>().is_ok(), "server.listen", ADDRESS);
    checker.require(settings.link.listen.parse::<SocketAddr>().is_ok(), "link.listen", ADDRESS);

    let url = Url::parse(&server.public_url).ok();
    let good = url.is_some_and(|url| matches!(url.scheme(), "http" | "https") && url.has_host());
    checker.require(good, "server.public_url", "must be an http or https URL");

    for address in &settings.link.advertise {
        let good = is_host_and_port(address);
        checker.require(good, "link.advertise", format!("must be host:port, not {address:?}"));
    }
    checker.require(
        settings.link.advertise.len() <= 16,
        "link.advertise",
        "must hold at most 16 addresses",
    );

    checker.require(
        server.tls_cert.is_empty() == server.tls_key.is_empty(),
        "server.tls_cert",
        "and server.tls_key must be set together, or neither",
    );

    checker.networks(&server.trusted_proxies, "server.trusted_proxies");
    checker.require(
        server.trusted_proxies.len() <= TRUSTED_PROXIES,
        "server.trusted_proxies",
        format!("must hold at most {TRUSTED_PROXIES} networks"),
    );

    for entry in server.cors_origins.iter().filter(|entry| *entry != "*") {
        let judged = origin(entry).map_err(|rule| format!("entry {entry:?} {rule}"));
        checker.judge(judged, "server.cors_origins");
    }
    checker.require(
        server.cors_origins.len() <= CORS_ORIGINS,
        "server.cors_origins",
        format!("must hold at most {CORS_ORIGINS} origins"),
    );
}

fn page_hosts(entries: &[String], checker: &mut Checker<'_>) {
    for entry in entries {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
        let good = entry.contains('.') && entry.trim().chars().all(is_plain);
        let rule =
            format!("entry {entry:?} must be a host name in ASCII, such as status.example.com");
        checker.require(good, "server.page_hosts", rule);
    }
    let rule = format!("must hold at most {PAGE_HOSTS} names");
    checker.require(entries.len() <= PAGE_HOSTS, "server.page_hosts", rule);
}

/// Returns `true` for a valid `host:port`. The host follows the same rules as a monitor target, and
/// IPv6 brackets are optional.
fn is_host_and_port(text: &str) -> bool {
    text.rsplit_once(':').is_some_and(|(host, port)| {
        let host = parse_endpoint(host).is_ok_and(|endpoint| endpoint.port.is_none());
        host && port.parse::<u16>().is_ok_and(|port| port > 0)
    })
}

fn database_and_keys(settings: &Settings, checker: &mut Checker<'_>) {
    let url = settings.database.url.expose();
    let known =
        ["sqlite:", "postgres:", "postgresql:"].iter().any(|scheme| url.starts_with(scheme));
    checker.require(known, "database.url", "must begin with sqlite:// or postgres://");
    checker.require(
        !url.contains(":memory:"),
        "database.url",
        "must name a file: an in-memory database loses its data",
    );
    if known {
        checker.judge(connects(url), "database.url");
    }

    let keys = &settings.keys;
    checker.require(
        keys.jwt_secret.is_empty() || keys.jwt_secret.expose().len() >= JWT_SECRET_BYTES,
        "keys.jwt_secret",
        format!("must be at least {JWT_SECRET_BYTES} bytes"),
    );
    checker.require(
        keys.jwt_secret.is_empty() || keys.session.is_empty(),
        "keys.jwt_secret",
        "and keys.session must not both be set",
    );
}

/// Checks that the database driver can parse `url`. Error messages never include the URL.
fn connects(url: &str) -> Result<(), String> {
    let unusable = |error: sqlx::Error| match error {
        sqlx::Error::Configuration(why) => format!("is not usable: {why}"),
        other => format!("is not usable: {other}"),
    };
    if url.starts_with("sqlite:") {
        return url.parse::<SqliteConnectOptions>().map(drop).map_err(unusable);
    }
    postgres_urls::servers(url).map(drop).map_err(unusable)
}

fn mail_and_egress(settings: &Settings, checker: &mut Checker<'_>) {
    super::mail::check(&settings.mail, &settings.mail_oauth, checker);
    settings.egress.check(checker);
    let watchdog = settings.watchdog.url.expose();
    if !watchdog.is_empty() {
        let judged = parse_url(watchdog).map_err(|rule| rule.to_string());
        checker.judge(judged, "watchdog.url");
    }
}

fn log_and_numbers(settings: &Settings, checker: &mut Checker<'_>) {
    checker.require(!settings.log.level.is_empty(), "log.level", "must not be empty");
    checker.judge(hyperverge_logging::filter(&settings.log.level), "log.level");

    checker.range(settings.retention.results_days, 1, 3_650, "retention.results_days");
    checker.range(settings.retention.uptime_days, 1, 3_650, "retention.uptime_days");
    let group_wait = settings.correlator.group_wait.as_millis();
    checker.require(group_wait <= 600_000, "correlator.group_wait", "must be at most 10m");
    let grace = settings.liveness.grace.as_millis();
    checker.require(
        (1_000..=3_600_000).contains(&grace),
        "liveness.grace",
        "must be between 1s and 1h",
    );

    let limits = &settings.limits;
    checker.range(limits.sessions, 1, 100_000, "limits.sessions");
    checker.range(limits.monitors, 1, 1_000_000, "limits.monitors");
    checker.range(limits.body_bytes, 16 * 1024, 16 * 1024 * 1024, "limits.body_bytes");
    for (rate, key) in [
        (limits.token_requests_per_second, "limits.token_requests_per_second"),
        (limits.address_requests_per_second, "limits.address_requests_per_second"),
    ] {
        checker.range(rate, 0, 1_000_000, key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agents_can_reach_an_advertised_host_and_port() {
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
