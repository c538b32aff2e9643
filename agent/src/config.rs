//! Agent configuration, layered from `agent.toml`, environment variables and flags, in increasing
//! precedence.
//!
//! To add a setting, add a field and its default here, validate it in [`Config::validate`], and
//! document it in the packaged `agent.toml`.

mod egress;
mod enrollment;
mod link;
mod variables;

pub use egress::{Egress, PortSpec};
pub use enrollment::{EnrollmentSettings, TokenSettingError};
pub use link::{Link, ProxyVariables, Transport};

use hyperverge_logging::Format as LogFormat;
use hyperverge_platform::{config_file, environment};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::settings::{Override, SettingsError, merge_layers};
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use variables::Variables;

/// The default configuration file, which is allowed to be missing.
pub const DEFAULT_FILE: &str = "/etc/hyperverge/agent.toml";

/// An error loading or validating the configuration.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("cannot read {path}")]
    Read { path: PathBuf, source: std::io::Error },
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error("{key} {rule}")]
    InvalidValue { key: &'static str, rule: String },
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))]
    Multiple(Vec<Self>),
}

/// The agent's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Directory for the key, the enrolment, the spool and the cached assignments.
    pub state_dir: PathBuf,
    pub enrollment: EnrollmentSettings,
    pub server: Server,
    pub egress: Egress,
    pub link: Link,
    pub limits: Limits,
    pub tls: Tls,
    pub domains: Domains,
    pub runtime: Runtime,
    pub log: Log,
    /// Explains each configured setting that has no effect.
    #[serde(skip)]
    pub warnings: Vec<String>,
}

/// The local listener for `/health`, `/ready`, `/live` and `/metrics`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Server {
    pub listen: String,
}

/// Limits on the host resources that checks may use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Limits {
    pub max_probes_in_flight: u32,
    /// Maximum concurrent checks per target host.
    ///
    /// Defaults to a quarter of the overall limit, so that a hanging host with many monitors leaves
    /// capacity for others, while each of its own monitors is still checked within minutes.
    pub max_probes_per_target: u32,
    pub spool_bytes: u64,
    pub spool_age: Span,
}

/// TLS settings for checks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// A PEM file with CAs to trust besides the public roots and the host's, or empty for none.
    pub ca_file: String,
    /// Whether to offer the post-quantum key share, which some firewalls drop.
    pub post_quantum: bool,
    /// Whether to download certificate revocation lists.
    pub revocation: bool,
}

/// Settings for domain checks (`kind: domain`).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Domains {
    /// URL of the RDAP registry list, or empty to use the built-in list.
    pub registries: String,
}

/// Async runtime settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Runtime {
    /// Number of threads that run checks while the agent is busy, capped at the number of CPUs.
    pub workers: u32,
}

/// Logging settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Log {
    /// A level from `trace` to `error`, or an `env_logger`-style filter.
    pub level: String,
    pub format: LogFormat,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            state_dir: PathBuf::from("/var/lib/hyperverge-agent"),
            enrollment: EnrollmentSettings::default(),
            server: Server { listen: "127.0.0.1:4001".to_owned() },
            egress: Egress::default(),
            link: Link::default(),
            limits: Limits {
                max_probes_in_flight: 2_000,
                max_probes_per_target: 500,
                spool_bytes: 256 * 1024 * 1024,
                spool_age: Span::from_secs(7 * 24 * 3600),
            },
            tls: Tls { ca_file: String::new(), post_quantum: true, revocation: true },
            domains: Domains { registries: "https://data.iana.org/rdap/dns.json".to_owned() },
            runtime: Runtime { workers: 2 },
            log: Log { level: "info".to_owned(), format: LogFormat::Json },
            warnings: Vec::new(),
        }
    }
}

impl Config {
    /// Loads `file`, or the default file if it exists, and applies environment overrides.
    pub fn load(file: Option<&Path>) -> Result<Self, ConfigError> {
        let is_explicit = file.is_some();
        let path = file.unwrap_or(Path::new(DEFAULT_FILE));
        let text = match config_file::read(path) {
            Ok(text) => Some(text),
            Err(error) if !is_explicit && error.kind() == std::io::ErrorKind::NotFound => None,
            Err(source) => return Err(ConfigError::Read { path: path.to_owned(), source }),
        };
        Self::from_sources(
            &path.display().to_string(),
            text.as_deref(),
            environment::variables().into_iter(),
        )
    }

    fn from_sources(
        file_name: &str,
        file: Option<&str>,
        environment: impl Iterator<Item = (String, String)>,
    ) -> Result<Self, ConfigError> {
        let Variables { mut overrides, port, proxies, warnings } =
            Variables::parse(&Vec::from_iter(environment));

        let merged_layers = merge_layers::<Self>(file_name, file, &overrides);
        let mut config = merged_layers.settings;
        config.link.environment = proxies;
        let mut problems: Vec<_> =
            merged_layers.problems.into_iter().map(ConfigError::from).collect();
        config.server.listen = config.server.listen.trim().to_owned();
        if let Some(port) = port {
            problems.extend(config.set_port(&port.text).err());
            overrides.push(Override { text: config.server.listen.clone(), ..port });
        }
        config.warnings =
            config_file::override_warnings::<Self>(file_name, file.unwrap_or_default(), &overrides);
        config.warnings.extend(warnings);

        config.validate(&mut problems);
        for problem in &mut problems {
            if let ConfigError::InvalidValue { key, rule } = problem
                && let Some(entry) = overrides.iter().rfind(|entry| entry.key == *key)
            {
                *rule = format!("{rule} (set by {})", entry.source_name);
            }
        }
        if problems.is_empty() { Ok(config) } else { Err(ConfigError::Multiple(problems)) }
    }

    fn set_port(&mut self, text: &str) -> Result<(), ConfigError> {
        let port: u16 =
            text.trim().parse().map_err(|_| invalid_value("PORT", "must be a port number"))?;
        // Ignore an invalid listen address here, because `validate` reports it.
        if let Ok(mut listen) = self.listen_addr() {
            listen.set_port(port);
            self.server.listen = listen.to_string();
        }
        Ok(())
    }

    /// Parses the address of the local listener.
    pub fn listen_addr(&self) -> Result<SocketAddr, ConfigError> {
        self.server.listen.parse().map_err(|_| {
            invalid_value("server.listen", "must be an IP address and port, such as 127.0.0.1:4001")
        })
    }

    /// Validates all settings, appending any errors to `problems`.
    fn validate(&self, problems: &mut Vec<ConfigError>) {
        problems.extend(self.listen_addr().err());
        problems.extend(self.egress.policy().err());
        problems.extend(self.egress.rules().err());
        problems.extend(
            self.link.configured_proxy().err().map(|text| invalid_value("link.proxy", text)),
        );
        problems.extend(
            hyperverge_logging::filter(&self.log.level)
                .err()
                .map(|error| invalid_value("log.level", error.to_string())),
        );

        let Limits { max_probes_in_flight, max_probes_per_target, spool_bytes, spool_age } =
            &self.limits;
        let registries = self.domains.registries.trim();
        let rules = [
            (
                registries.is_empty() || parse_url(registries).is_ok(),
                "domains.registries",
                "must be a URL, or empty",
            ),
            (self.state_dir.is_absolute(), "state_dir", "must be an absolute path"),
        ];
        let violations = rules.into_iter().filter(|(is_valid, ..)| !is_valid);
        problems.extend(violations.map(|(_, key, text)| invalid_value(key, text)));

        let spool_age_range = Span::from_secs(60)..=Span::from_secs(366 * 86_400);
        let range_errors = [
            out_of_range("limits.max_probes_in_flight", *max_probes_in_flight, 1..=100_000),
            out_of_range("limits.max_probes_per_target", *max_probes_per_target, 1..=100_000),
            out_of_range("limits.spool_bytes", *spool_bytes, 8 * 1024 * 1024..=1 << 40),
            out_of_range("limits.spool_age", *spool_age, spool_age_range),
            out_of_range("runtime.workers", self.runtime.workers, 1..=256),
        ];
        problems.extend(range_errors.into_iter().flatten());
    }
}

fn out_of_range<T: PartialOrd + Display>(
    key: &'static str,
    value: T,
    range: RangeInclusive<T>,
) -> Option<ConfigError> {
    FieldProblem::out_of_range(key, value, range).map(|problem| invalid_value(key, problem.rule))
}

fn invalid_value(key: &'static str, message: impl Into<String>) -> ConfigError {
    ConfigError::InvalidValue { key, rule: message.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(file: &str, environment: &[(&str, &str)]) -> Result<Config, ConfigError> {
        let pairs =
            environment.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        Config::from_sources("agent.toml", Some(file), pairs)
    }

    #[test]
    fn all_in_one_container_uses_only_agent_variables() {
        let environment = [
            ("HYPERVERGE_AGENT_SERVER__LISTEN", "127.0.0.1:9"),
            ("HYPERVERGE_SERVER__LISTEN", "0.0.0.0:4000"),
            ("HYPERVERGE_MAIL__SMTP_URL", "smtp://127.0.0.1:25"),
            ("PORT", "4000"),
            ("HYPERVERGE_ONE_HOST", "1"),
        ];
        assert_eq!(load("", &environment).expect("valid").server.listen, "127.0.0.1:9");
    }

    #[test]
    fn separate_agent_warns_about_variables_that_it_ignores() {
        let environment =
            [("HYPERVERGE_AGENT_EGRESS__ALLOW", "10.0.0.0/8"), ("HYPERVERGE_CONFIG", "/a.toml")];
        let config = load("", &environment).unwrap();
        assert_eq!(config.egress, Egress::default());
        assert!(config.warnings[0].ends_with("use HYPERVERGE_EGRESS__ALLOW"));
        assert!(config.warnings[1].ends_with("use --config"));
    }

    #[test]
    fn errors_name_the_variable_as_it_was_set() {
        for name in ["HYPERVERGE_AGENT_EGRES__ALLOW", "HYPERVERGE_AGENT_EGRESS__ALLOW", "LOG_LEVEL"]
        {
            let error = load("", &[("HYPERVERGE_ONE_HOST", "1"), (name, "a=b=c")]).unwrap_err();
            assert!(error.to_string().contains(name), "{error}");
        }
    }

    #[test]
    fn environment_overrides_file_and_defaults() {
        let config = load(
            "state_dir = \"/tmp/x\"\n[limits]\nspool_age = \"2h\"",
            &[("PORT", "9"), ("LOG_LEVEL", "debug"), ("HYPERVERGE_LIMITS__SPOOL_BYTES", "9000000")],
        )
        .expect("good");
        assert_eq!(config.server.listen, "127.0.0.1:9");
        assert_eq!(config.log.level, "debug");
        assert_eq!(config.limits.spool_bytes, 9_000_000);
        assert_eq!(config.limits.spool_age, Span::from_secs(7_200));
        for environment in
            [[("PORT", "9"), ("WORKER_PORT", "8")], [("WORKER_PORT", "8"), ("PORT", "9")]]
        {
            assert_eq!(load("", &environment).expect("good").server.listen, "127.0.0.1:8");
        }
    }

    #[test]
    fn file_setting_overridden_with_another_value_gives_a_warning() {
        let file = "server.listen = '127.0.0.1:1'\nlog.level = 'warn'";
        let variables =
            [("WORKER_PORT", "2"), ("LOG_LEVEL", "warn"), ("HYPERVERGE_STATE_DIR", "/a")];
        assert_eq!(
            load(file, &variables).unwrap().warnings,
            ["agent.toml: server.listen is ignored, because WORKER_PORT overrides it"]
        );
    }

    #[test]
    fn allow_list_accepts_non_canonical_cidr_and_single_ip() {
        let file = "[egress]\nallow = [\"127.0.0.1/8\", \" 192.0.2.7 \"]";
        let policy = load(file, &[]).expect("good").egress.policy().expect("good");
        let allowed =
            |address: &str| policy.check_address(address.parse().expect("an address")).is_ok();
        assert!(allowed("127.9.9.9") && allowed("192.0.2.7") && !allowed("192.0.2.8"));
    }

    #[test]
    fn ports_parse_from_file_and_environment() {
        let file = load("[egress]\nports = [443, \"8000-8999\"]", &[]);
        let environment = load("", &[("HYPERVERGE_EGRESS__PORTS", "443, 8000-8999")]);
        for config in [file, environment] {
            assert_eq!(config.unwrap().egress.rules().unwrap().ports, [443..=443, 8000..=8999]);
        }
    }

    #[test]
    fn config_errors_name_the_invalid_setting() {
        for (file, expected) in [
            ("[server]\nlisten = \"here\"", "server.listen"),
            ("state_dir = \"x\"", "state_dir must be an absolute path"),
            ("[limits]\nspool_bytes = 5", "limits.spool_bytes"),
            ("[egress]\nallow = [\"10.0.0.0/33\"]", "egress.allow"),
            ("[egress]\nports = [443, \"9-8\"]", "egress.ports entry \"9-8\""),
            ("[egress]\nproxy = \"ftp://proxy.test:21\"", "egress.proxy must be"),
            ("[link]\nproxy = \"ftp://proxy.test:21\"", "link.proxy must be"),
            ("[link]\ntransprot = \"auto\"", "did you mean `link.transport`"),
            ("[log]\nlevel = \"a=b=c\"", "log.level"),
        ] {
            let error = load(file, &[]).expect_err(file);
            assert!(error.to_string().contains(expected), "{file}: {error}");
        }

        let result = load("state_dir = \"x\"\n[runtime]\nworkers = 0\n[egress]\nalow = []", &[]);
        let text = result.expect_err("three errors").to_string();
        assert_eq!(text.lines().count(), 3, "{text}");
        let missing_file = Config::load(Some(Path::new("/nonexistent/agent.toml")));
        assert!(matches!(missing_file, Err(ConfigError::Read { .. })));
    }
}
