//! Layered configuration from a TOML file, environment variables and flags, in increasing order of
//! precedence.
//!
//! Every binary loads its settings with [`layered`], so precedence and error messages are
//! consistent. The variable `HYPERVERGE_SECTION__KEY` sets `section.key`. A secret can instead be
//! stored in a file named by `…_FILE`, which the caller must read because this crate performs no
//! I/O.
//!
//! Unknown keys are rejected, with the closest known key as a suggestion, so that a setting is
//! never silently ignored. [`merge_layers`] collects all errors at once.

use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use toml::{Table, Value};

/// The prefix of environment variables that set configuration.
pub const ENV_PREFIX: &str = "HYPERVERGE_";
/// Makes the agent read variables with [`AGENT_ENV_PREFIX`]. Set by `hyperverge one-host`, and in the
/// all-in-one image, where the agent's commands share the control plane's environment.
pub const ONE_HOST_ENV_VAR: &str = "HYPERVERGE_ONE_HOST";
/// Variables that have the prefix but are not settings, such as the configuration file's path and
/// options for a CLI on the same host.
const IGNORED_ENV_VARS: [&str; 7] = [
    ONE_HOST_ENV_VAR,
    "HYPERVERGE_CONFIG",
    "HYPERVERGE_URL",
    "HYPERVERGE_TOKEN",
    "HYPERVERGE_PASSWORD",
    "HYPERVERGE_CA_FILE",
    "HYPERVERGE_FINGERPRINT",
];
/// Prefix of the variables that test suites pass to the processes they start.
const TEST_ENV_PREFIX: &str = "HYPERVERGE_TEST_";
/// Prefix of the variables for the backup passphrase, which is not a setting.
const BACKUP_ENV_PREFIX: &str = "HYPERVERGE_BACKUP_";
/// Prefix of the variables that `hyperverge one-host` forwards to its agent. A separate prefix is
/// needed because the agent and the control plane share some setting names.
pub const AGENT_ENV_PREFIX: &str = "HYPERVERGE_AGENT_";

/// An error loading settings.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SettingsError {
    /// Invalid TOML. The offending line is not quoted, because it may contain a secret.
    #[error("{file_name}: line {line} is not valid TOML: {rule}")]
    Syntax { file_name: String, line: usize, rule: String },
    #[error("{source_name}: unknown key `{key}`{}", .nearest.as_ref().map(|n| format!("; did you mean `{n}`?")).unwrap_or_default())]
    UnknownKey { source_name: String, key: String, nearest: Option<String> },
    #[error("{0}")]
    Value(String),
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))]
    Several(Vec<Self>),
}

/// The merged settings, along with any errors found while loading them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Layered<T> {
    /// The settings, in which invalid keys keep their default values.
    pub settings: T,
    pub problems: Vec<SettingsError>,
}

/// A setting from a source other than the file, such as an environment variable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Override {
    pub key: String,
    pub text: String,
    pub source_name: String,
}

impl Override {
    /// Creates an override for a dotted key such as `database.url`.
    pub fn new(key: &str, text: impl Into<String>, source_name: impl Into<String>) -> Self {
        Self { key: key.to_owned(), text: text.into(), source_name: source_name.into() }
    }

    /// Converts an environment variable to an override. For example, `HYPERVERGE_DATABASE__URL`
    /// sets `database.url`. Returns `None` if the variable is not a setting.
    pub fn from_env(name: &str, text: &str) -> Option<Self> {
        let ignored_prefixes = [TEST_ENV_PREFIX, BACKUP_ENV_PREFIX, AGENT_ENV_PREFIX];
        // With a second underscore, the prefix is a section, as in `HYPERVERGE_BACKUP__DIR`.
        let has_prefix =
            |prefix| name.strip_prefix(prefix).is_some_and(|rest| !rest.starts_with('_'));
        if IGNORED_ENV_VARS.contains(&name) || ignored_prefixes.into_iter().any(has_prefix) {
            return None;
        }
        let key = name.strip_prefix(ENV_PREFIX)?.to_ascii_lowercase().replace("__", ".");
        Some(Self::new(&key, text, name))
    }
}

/// Applies `file` and then `overrides` on top of `T`'s defaults. Later values take precedence.
///
/// `T` must serialise every key it accepts, using an empty string or list for unset values.
pub fn layered<T>(file: Option<&str>, overrides: &[Override]) -> Result<T, SettingsError>
where
    T: Serialize + DeserializeOwned + Default,
{
    let Layered { settings, mut problems } = merge_layers("configuration file", file, overrides);
    match problems.len() {
        0 => Ok(settings),
        1 => Err(problems.remove(0)),
        _ => Err(SettingsError::Several(problems)),
    }
}

/// Like [`layered`], but returns the settings together with all errors. `file_name` identifies the
/// file in error messages.
pub fn merge_layers<T>(file_name: &str, file: Option<&str>, overrides: &[Override]) -> Layered<T>
where
    T: Serialize + DeserializeOwned + Default,
{
    let defaults = Table::try_from(T::default()).unwrap_or_default();
    let mut layers = Layers {
        known_keys: dotted_keys(&defaults),
        merged: defaults.clone(),
        sources: BTreeMap::new(),
        problems: Vec::new(),
    };

    let text = file.unwrap_or_default();
    match text.parse::<Table>() {
        Ok(table) => layers.add_file(file_name, &table),
        Err(error) => {
            let text_before_error = text.get(..error.span().map_or(0, |span| span.start));
            layers.problems.push(SettingsError::Syntax {
                file_name: file_name.to_owned(),
                line: text_before_error.unwrap_or_default().matches('\n').count() + 1,
                rule: error.message().to_owned(),
            });
        }
    }

    for setting in overrides {
        layers.set(&setting.key, &setting.source_name, |current| {
            parse_as_type_of(current, &setting.text)
        });
    }
    layers.finish(&defaults)
}

struct Layers {
    known_keys: Vec<String>,
    merged: Table,
    /// The name of the source that set each key.
    sources: BTreeMap<String, String>,
    problems: Vec<SettingsError>,
}

impl Layers {
    fn add_file(&mut self, file_name: &str, table: &Table) {
        for key in dotted_keys(table) {
            let Some(value) = lookup(table, &key) else { continue };
            self.set(&key, file_name, |current| {
                if current.type_str() == value.type_str() {
                    Ok(value.clone())
                } else {
                    Err(type_error_message(current))
                }
            });
        }
    }

    /// Sets `key` to the result of `parse`, which receives the current value in order to determine
    /// the expected type.
    fn set(
        &mut self,
        key: &str,
        source_name: &str,
        parse: impl FnOnce(&Value) -> Result<Value, &'static str>,
    ) {
        if let Err(error) = ensure_known_key(key, &self.known_keys, source_name) {
            return self.problems.push(error);
        }

        let Some(current) = lookup_mut(&mut self.merged, key) else { return };
        match parse(current) {
            Ok(value) => {
                *current = value;
                self.sources.insert(key.to_owned(), source_name.to_owned());
            }
            Err(message) => {
                self.problems.push(SettingsError::Value(format!("{source_name}: {key} {message}")));
            }
        }
    }

    /// Deserialises the merged settings. Each value is first tried in isolation, so that errors can
    /// be attributed to a key.
    fn finish<T: DeserializeOwned + Default>(mut self, defaults: &Table) -> Layered<T> {
        for (key, source_name) in &self.sources {
            let Some(value) = lookup_mut(&mut self.merged, key) else { continue };
            let mut single_override_table = defaults.clone();
            let Some(default) = lookup_mut(&mut single_override_table, key) else { continue };
            let default = std::mem::replace(default, value.clone());
            if let Err(error) = Value::Table(single_override_table).try_into::<T>() {
                let message = match value.as_integer() {
                    Some(number @ ..0) => format!("must not be negative ({number})"),
                    Some(number) => format!("is too large ({number})"),
                    None => error.message().to_owned(),
                };
                self.problems.push(SettingsError::Value(format!("{source_name}: {key} {message}")));
                *value = default;
            }
        }

        let settings = Value::Table(self.merged).try_into().unwrap_or_else(|error| {
            self.problems.push(SettingsError::Value(error.message().to_owned()));
            T::default()
        });
        Layered { settings, problems: self.problems }
    }
}

/// Looks up a value by its dotted key.
fn lookup<'a>(table: &'a Table, key: &str) -> Option<&'a Value> {
    match key.split_once('.') {
        None => table.get(key),
        Some((section, rest)) => lookup(table.get(section)?.as_table()?, rest),
    }
}

fn lookup_mut<'a>(table: &'a mut Table, key: &str) -> Option<&'a mut Value> {
    match key.split_once('.') {
        None => table.get_mut(key),
        Some((section, rest)) => lookup_mut(table.get_mut(section)?.as_table_mut()?, rest),
    }
}

fn ensure_known_key(
    key: &str,
    known_keys: &[String],
    source_name: &str,
) -> Result<(), SettingsError> {
    if known_keys.iter().any(|candidate| candidate == key) {
        return Ok(());
    }

    let nearest = known_keys
        .iter()
        .map(|candidate| (strsim::damerau_levenshtein(candidate, key), candidate))
        .min()
        .filter(|(distance, candidate)| *distance <= 2 + candidate.len() / 4)
        .map(|(_, candidate)| candidate.clone());
    Err(SettingsError::UnknownKey {
        source_name: source_name.to_owned(),
        key: key.to_owned(),
        nearest,
    })
}

fn dotted_keys(table: &Table) -> Vec<String> {
    let mut keys = Vec::new();
    for (name, value) in table {
        match value {
            Value::Table(inner) => {
                keys.extend(dotted_keys(inner).into_iter().map(|key| format!("{name}.{key}")))
            }
            _ => keys.push(name.clone()),
        }
    }
    keys
}

fn type_error_message(value: &Value) -> &'static str {
    match value {
        Value::Integer(_) => "must be a whole number",
        Value::Boolean(_) => "must be true or false",
        Value::Array(_) => "must be a list, such as [\"a\", \"b\"]",
        Value::Table(_) => "must be a TOML table",
        _ => "must be a quoted string",
    }
}

/// Parses `text` as the same type as `default`. Lists are comma-separated.
fn parse_as_type_of(default: &Value, text: &str) -> Result<Value, &'static str> {
    let message = type_error_message(default);
    Ok(match default {
        Value::Integer(_) => Value::Integer(text.trim().parse().map_err(|_| message)?),
        Value::Boolean(_) => Value::Boolean(text.trim().parse().map_err(|_| message)?),
        Value::Array(_) => {
            let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
            Value::Array(items.map(Value::from).collect())
        }
        _ => Value::String(text.to_owned()),
    })
}

/// Splits an address setting, such as `server.listen`, into its host and port.
pub fn split_host_port(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    Some((host, port.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Settings {
        state_dir: String,
        server: Server,
    }
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Server {
        listen: String,
        workers: u32,
        allow: Vec<String>,
    }
    impl Default for Settings {
        fn default() -> Self {
            let server = Server { listen: "127.0.0.1:1".into(), workers: 2, allow: vec![] };
            Self { state_dir: "/var/lib/x".into(), server }
        }
    }

    #[test]
    fn env_overrides_file_and_file_overrides_defaults() {
        let env: Vec<_> = [
            ("HYPERVERGE_SERVER__WORKERS", "9"),
            ("HYPERVERGE_SERVER__ALLOW", "a, b"),
            ("PATH", "/bin"),
        ]
        .into_iter()
        .filter_map(|(name, text)| Override::from_env(name, text))
        .collect();

        let settings: Settings =
            layered(Some("[server]\nlisten = \"[::]:4\"\nworkers = 3"), &env).expect("good");
        assert_eq!(
            settings.server,
            Server { listen: "[::]:4".into(), workers: 9, allow: vec!["a".into(), "b".into()] }
        );
        assert_eq!(settings.state_dir, "/var/lib/x");
    }

    #[test]
    fn unknown_key_suggests_closest_match() {
        let error = layered::<Settings>(Some("[server]\nlisen = \"x\""), &[]).expect_err("unknown");
        assert_eq!(
            error.to_string(),
            "configuration file: unknown key `server.lisen`; did you mean `server.listen`?"
        );

        assert_eq!(Override::from_env("HYPERVERGE_TEST_BIN_DIR", "/x"), None);
        assert_eq!(Override::from_env("HYPERVERGE_BACKUP_PASSPHRASE", "x"), None);
        assert_eq!(Override::from_env("HYPERVERGE_TOKEN", "x"), None);

        let env_override = Override::from_env("HYPERVERGE_STATE_DRI", "x").expect("ours");
        let error = layered::<Settings>(None, &[env_override]).expect_err("unknown");
        assert!(
            error.to_string().contains(
                "HYPERVERGE_STATE_DRI: unknown key `state_dri`; did you mean `state_dir`?"
            )
        );
    }

    #[test]
    fn type_error_identifies_key() {
        let env_override = Override::from_env("HYPERVERGE_SERVER__WORKERS", "many").expect("ours");
        let error = layered::<Settings>(None, &[env_override]).expect_err("not a number");
        assert!(error.to_string().contains("server.workers must be a whole number"), "{error}");

        for (file, expected) in [
            ("[server]\nworkers = \"two\"", "server.workers must be a whole number"),
            ("[server]\nlisten = 4", "server.listen must be a quoted string"),
            ("[server]\nallow = \"x\"", "server.allow must be a list"),
        ] {
            let error = layered::<Settings>(Some(file), &[]).expect_err("a wrong type").to_string();
            assert!(error.contains(expected), "{error}");
        }

        let invalid_toml = "[server]\nlisten = \"hunter2";
        let error = layered::<Settings>(Some(invalid_toml), &[]).expect_err("no TOML").to_string();
        assert!(error.starts_with("configuration file: line 2 is not valid TOML: "), "{error}");
        assert!(!error.contains("hunter2"), "{error}");
    }

    #[test]
    fn invalid_settings_are_all_reported_and_keep_defaults() {
        let file = "[server]\nworkers = -1\nlisten = 4\nlisen = \"x\"\nallow = [\"a\"]";
        let env_override = Override::from_env("HYPERVERGE_STATE_DRI", "x").expect("ours");
        let loaded = merge_layers::<Settings>("a.toml", Some(file), &[env_override]);

        let server = Server { listen: "127.0.0.1:1".into(), workers: 2, allow: vec!["a".into()] };
        assert_eq!(loaded.settings, Settings { server, ..Settings::default() });

        let text = SettingsError::Several(loaded.problems).to_string();
        for expected in [
            "a.toml: server.listen must be a quoted string",
            "a.toml: unknown key `server.lisen`",
            "HYPERVERGE_STATE_DRI: unknown key `state_dri`",
            "a.toml: server.workers must not be negative (-1)",
        ] {
            assert!(text.contains(expected), "{text}");
        }
    }

    #[test]
    fn overridden_value_is_not_validated() {
        let flag_override = Override::new("server.workers", " 3 ", "--set");
        let settings = layered::<Settings>(Some("[server]\nworkers = -1"), &[flag_override]);
        assert_eq!(settings.map(|settings| settings.server.workers), Ok(3));
    }
}
