//! Configuration of the control plane: `control-plane.toml`, then the environment, then flags.
//!
//! The structs below have every key with its default, and nothing reads configuration from
//! elsewhere. To add a key, add a field with a default, and if it has a rule, a line in
//! `settings/check.rs`. Secrets are [`Secret`]s, so that no log shows one. Each may also come from
//! a file (`HYPERVERGE_DATABASE__URL_FILE`) or from a secret manager (`settings/managed.rs`).

mod args;
mod bound;
mod check;
mod egress;
mod error;
mod load;
mod mail;
mod managed;
mod oidc;
mod origin;
pub mod postgres_tls;
pub mod postgres_urls;
mod secret;
mod secrets;
pub mod smtp_url;

pub use args::SettingsArgs;
pub use bound::Bound;
pub use check::SettingProblem;
pub use egress::{EgressSettings, InvalidProxyUrl};
pub use error::LoadError;
pub use load::with_port;
pub use load::{Loaded, Source, Sources, process_environment};
pub use mail::{MailSettings, OauthSettings};
pub use managed::ReadSecret;
pub use oidc::OidcSettings;
pub use origin::{OriginError, origin};
pub use secret::Secret;
pub use secrets::SecretsSettings;

use hyperverge_control_core::status_page::StatusPage;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::duration::Span;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// Everything that an operator can set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    pub server: ServerSettings,
    pub link: LinkSettings,
    pub database: DatabaseSettings,
    pub keys: KeysSettings,
    pub mail: MailSettings,
    pub mail_oauth: OauthSettings,
    pub oidc: OidcSettings,
    pub secrets: SecretsSettings,
    pub egress: EgressSettings,
    pub tls: TlsSettings,
    pub log: LogSettings,
    pub retention: RetentionSettings,
    pub correlator: CorrelatorSettings,
    pub certificates: CertificateSettings,
    pub latency: LatencySettings,
    pub liveness: LivenessSettings,
    pub watchdog: WatchdogSettings,
    pub limits: LimitsSettings,
}

/// `[server]`: REST API, console, health and metrics.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ServerSettings {
    /// `address:port`. Port 0 picks a free one.
    pub listen: String,
    /// The URL for people. Links in notifications begin with it.
    pub public_url: String,
    /// Nobody has set `public_url`, so it comes from `listen` or from the first registration.
    #[serde(skip)]
    pub is_url_guessed: bool,
    /// PEM files. Empty: plain HTTP, for use behind a proxy with TLS.
    pub tls_cert: String,
    pub tls_key: String,
    /// Networks of the reverse proxies whose `Forwarded` or `X-Forwarded-For` header is trusted.
    pub trusted_proxies: Vec<String>,
    /// Origins whose pages may call the API from a browser. `*` allows all.
    pub cors_origins: Vec<String>,
    /// The host names that status pages may have, each of which serves only its page. Empty: any.
    pub page_hosts: Vec<String>,
    /// Whether `/metrics` answers requests that a reverse proxy has passed on.
    pub proxied_metrics: bool,
    /// The folder with the agent's packages, which new hosts download.
    pub agent_packages: String,
}

/// `[link]`: the QUIC listener for agents.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LinkSettings {
    pub listen: String,
    /// `host:port`s in enrolment tokens. Empty: the host of `server.public_url`.
    pub advertise: Vec<String>,
}

/// `[database]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DatabaseSettings {
    /// `sqlite:///path`, or one or several `postgres://` URLs separated by commas.
    pub url: Secret,
    /// Replaces the password of each PostgreSQL URL. Empty: they keep theirs.
    pub password: Secret,
}

/// `[keys]`: this installation's keys. A key that is given as text (normally through `…_FILE`) is
/// not read from `dir`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeysSettings {
    /// Empty: `keys` beside the SQLite file, or /var/lib/hyperverge/keys.
    pub dir: String,
    /// ed25519 private keys, PKCS#8 PEM or 64 hexadecimal digits.
    pub link: Secret,
    pub assignment: Secret,
    pub session: Secret,
    /// 64 hexadecimal digits.
    pub wrapping: Secret,
    /// `JWT_SECRET`: any text of at least 32 bytes, from which the session key is derived.
    pub jwt_secret: Secret,
}

/// `[tls]`: certificate authorities that outgoing connections trust, besides the public ones and
/// the host's.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TlsSettings {
    /// A PEM file of certificate authorities. Empty: none.
    pub ca_file: String,
}

/// `[log]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogSettings {
    /// error, warn, info, debug or trace; or directives such as `info,quinn=debug`.
    pub level: String,
    pub format: LogFormat,
}

/// The format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    Json,
    Text,
}

/// `[retention]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RetentionSettings {
    /// Days to keep results, and what explains them.
    pub results_days: u32,
    /// Days to keep uptime, and the data of long charts.
    pub uptime_days: u32,
}

impl RetentionSettings {
    /// How long revisions and notifications are kept. Both results and uptime need them.
    pub fn history_days(&self) -> u32 {
        self.results_days.max(self.uptime_days)
    }
}

/// `[correlator]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CorrelatorSettings {
    /// How long a notification waits for others with the same cause. 0s is allowed.
    pub group_wait: Span,
}

/// `[latency]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LatencySettings {
    /// Whether to learn the usual durations of checks, and to find slowdowns.
    pub learn: bool,
}

impl Default for LatencySettings {
    fn default() -> Self {
        Self { learn: true }
    }
}

/// `[certificates]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CertificateSettings {
    /// Whether certificates that expire soon warn without being asked. An installation that was
    /// upgraded from a version without such warnings must set this key itself.
    pub warn: bool,
    /// Whether the configuration sets `warn`.
    #[serde(skip)]
    pub is_set: bool,
}

impl Default for CertificateSettings {
    fn default() -> Self {
        Self { warn: true, is_set: false }
    }
}

impl CertificateSettings {
    /// Whether this installation warns.
    pub fn warns(&self, is_upgraded: bool) -> bool {
        self.warn && (self.is_set || !is_upgraded)
    }
}

/// `[liveness]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LivenessSettings {
    /// After a start, a pause or a database outage, no agent is marked offline for this long.
    pub grace: Span,
}

/// `[watchdog]`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WatchdogSettings {
    /// Called every minute while notifications work. Empty: no calls.
    pub url: Secret,
}

/// `[limits]`: the limits of one process that operators may want to change. The others are
/// constants in `limits.rs`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LimitsSettings {
    /// Agent sessions of one gateway.
    pub sessions: u32,
    /// Monitors of one organisation.
    pub monitors: u32,
    /// Body of an API request, bytes.
    pub body_bytes: u32,
    /// API requests of one API token or session. 0: no limit.
    pub token_requests_per_second: u32,
    /// API requests without a valid token from one address. 0: no limit.
    pub address_requests_per_second: u32,
}

impl Default for ServerSettings {
    fn default() -> Self {
        Self {
            listen: "127.0.0.1:4000".into(),
            public_url: "http://127.0.0.1:4000".into(),
            is_url_guessed: false,
            tls_cert: String::new(),
            tls_key: String::new(),
            trusted_proxies: Vec::new(),
            cors_origins: Vec::new(),
            page_hosts: Vec::new(),
            proxied_metrics: true,
            agent_packages: "/usr/share/hyperverge/agent-packages".into(),
        }
    }
}

impl ServerSettings {
    /// Whether a status page may have this host name.
    pub fn allows_page_host(&self, host: &str) -> bool {
        let is_it = |entry: &String| entry.trim().trim_end_matches('.').eq_ignore_ascii_case(host);
        self.page_hosts.is_empty() || self.page_hosts.iter().any(is_it)
    }

    /// The page as visitors reach it: without a host name that it may not have.
    pub fn served(&self, page: &StatusPage) -> StatusPage {
        let host = page.host.clone().filter(|host| self.allows_page_host(host));
        StatusPage { host, ..page.clone() }
    }
}

impl Default for LinkSettings {
    fn default() -> Self {
        Self { listen: "0.0.0.0:4433".into(), advertise: Vec::new() }
    }
}

impl Default for DatabaseSettings {
    fn default() -> Self {
        let url = Secret::new("sqlite:///var/lib/hyperverge/control-plane.db");
        Self { url, password: Secret::default() }
    }
}

impl Default for LogSettings {
    fn default() -> Self {
        Self { level: "info".into(), format: LogFormat::Json }
    }
}

impl Default for RetentionSettings {
    fn default() -> Self {
        Self { results_days: 90, uptime_days: 400 }
    }
}

impl CorrelatorSettings {
    /// `group_wait` in ms.
    pub fn group_wait_ms(&self) -> TimeDelta {
        TimeDelta::from_std(self.group_wait.0)
    }
}

impl Default for CorrelatorSettings {
    fn default() -> Self {
        Self { group_wait: Span::from_secs(5) }
    }
}

impl Default for LivenessSettings {
    fn default() -> Self {
        Self { grace: Span::from_secs(60) }
    }
}

impl Default for LimitsSettings {
    fn default() -> Self {
        Self {
            sessions: 5_000,
            monitors: 10_000,
            body_bytes: 1024 * 1024,
            token_requests_per_second: 1_000,
            address_requests_per_second: 100,
        }
    }
}

impl Settings {
    /// The folder of the keys: as set, beside the SQLite file, or the system's default.
    pub fn keys_dir(&self) -> PathBuf {
        if !self.keys.dir.is_empty() {
            return PathBuf::from(&self.keys.dir);
        }
        self.data_dir().join("keys")
    }

    /// The folder of the SQLite file, or the system's default.
    pub fn data_dir(&self) -> PathBuf {
        match self.sqlite_file() {
            Some(path) => path.parent().unwrap_or(Path::new(".")).to_owned(),
            None => PathBuf::from("/var/lib/hyperverge"),
        }
    }

    /// The file of the database. `None` for PostgreSQL.
    pub fn sqlite_file(&self) -> Option<PathBuf> {
        let rest = self.database.url.expose().strip_prefix("sqlite:")?;
        let path = rest.strip_prefix("//").unwrap_or(rest);
        Some(PathBuf::from(path.split('?').next().unwrap_or(path)))
    }

    /// The link's `host:port`s for enrolment tokens and connected agents.
    pub fn advertised(&self) -> Vec<String> {
        if !self.link.advertise.is_empty() {
            return self.link.advertise.clone();
        }
        let host = url::Url::parse(&self.server.public_url)
            .ok()
            .and_then(|url| url.host_str().map(str::to_owned))
            .unwrap_or_else(|| "localhost".into());
        let port = self.link.listen.rsplit(':').next().unwrap_or("4433");
        vec![format!("{host}:{port}")]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_lie_beside_the_sqlite_file() {
        let mut settings = Settings::default();
        assert_eq!(settings.keys_dir(), Path::new("/var/lib/hyperverge/keys"));
        settings.database.url = Secret::new("sqlite:///srv/hv/cp.db?mode=rwc");
        assert_eq!(settings.keys_dir(), Path::new("/srv/hv/keys"));
        settings.database.url = Secret::new("postgres://db/hv");
        assert_eq!(settings.keys_dir(), Path::new("/var/lib/hyperverge/keys"));
        settings.keys.dir = "/etc/hv".into();
        assert_eq!(settings.keys_dir(), Path::new("/etc/hv"));
    }

    #[test]
    fn tokens_point_at_the_public_host_unless_told_otherwise() {
        let mut settings = Settings::default();
        settings.server.public_url = "https://[2001:db8::1]/x".into();
        settings.link.listen = "[::]:5000".into();
        assert_eq!(settings.advertised(), ["[2001:db8::1]:5000"]);
        settings.link.advertise = vec!["cp.example.com:4433".into()];
        assert_eq!(settings.advertised(), ["cp.example.com:4433"]);
    }
}
