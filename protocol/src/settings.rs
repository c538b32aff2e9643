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
/// Variables that have the prefix but are not settings: the configuration file's path, and options
/// for a CLI on the same host.
const ENV_OTHERS: [&str; 5] = [
    "HYPERVERGE_CONFIG",
    "HYPERVERGE_URL",
    "HYPERVERGE_TOKEN",
    "HYPERVERGE_PASSWORD",
    "HYPERVERGE_CA_FILE",
];
/// Prefix of the variables that test suites pass to the processes they start.
const ENV_TESTS: &str = "HYPERVERGE_TEST_";
/// Prefix of the variables for the backup passphrase, which is not a setting.
const ENV_BACKUP: &str = "HYPERVERGE_BACKUP_";
/// Prefix of the variables that `hyperverge one-host` forwards to its agent. A separate prefix is
/// needed because the agent and the control plane share some setting names.
pub const ENV_OWN_AGENT: &str = "HYPERVERGE_AGENT_";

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
        let others = [ENV_TESTS, ENV_BACKUP, ENV_OWN_AGENT];
        if ENV_OTHERS.contains(&name) || others.iter().any(|prefix| name.starts_with(prefix)) {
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
    let Layered { settings, mut problems } = lay("configuration file", file, overrides);
    match problems.len() {
        0 => Ok(settings),
        1 => Err(problems.remove(0)),
        _ => Err(SettingsError::Several(problems)),
    }
}

/// Like [`layered`], but returns the settings together with all errors. `file_name` identifies the
/// file in error messages.
pub fn lay<T>(file_name: &str, file: Option<&str>, overrides: &[Override]) -> Layered<T>
where
    T: Serialize + DeserializeOwned + Default,
{
    let defaults = Table::try_from(T::default()).unwrap_or_default();
    let mut layers = Layers {
        known: dotted_keys(&defaults),
        merged: defaults.clone(),
        places: BTreeMap::new(),
        problems: Vec::new(),
    };

    let text = file.unwrap_or_default();
    match text.parse::<Table>() {
        Ok(table) => layers.add_file(file_name, &table),
        Err(error) => {
            let before = text.get(..error.span().map_or(0, |span| span.start));
            layers.problems.push(SettingsError::Syntax {
                file_name: file_name.to_owned(),
                line: before.unwrap_or_default().matches('\n').count() + 1,
                rule: error.message().to_owned(),
            });
        }
    }

    for over in overrides {
        layers.add(&over.key, &over.source_name, |old| read_as(old, &over.text));
    }
    layers.finish(&defaults)
}

struct Layers {
    known: Vec<String>,
    merged: Table,
    /// The name of the source that set each key.
    places: BTreeMap<String, String>,
    problems: Vec<SettingsError>,
}

impl Layers {
    fn add_file(&mut self, file_name: &str, table: &Table) {
        for key in dotted_keys(table) {
            let Some(value) = at(table, &key) else { continue };
            self.add(&key, file_name, |old| match old.type_str() == value.type_str() {
                true => Ok(value.clone()),
                false => Err(rule_of_type(old)),
            });
        }
    }

    /// Sets `key` to the result of `parse`, which receives the current value in order to determine
    /// the expected type.
    fn add(
        &mut self,
        key: &str,
        place: &str,
        read: impl FnOnce(&Value) -> Result<Value, &'static str>,
    ) {
        if let Err(unknown) = require_known(key, &self.known, place) {
            return self.problems.push(unknown);
        }

        let Some(old) = at_mut(&mut self.merged, key) else { return };
        match read(old) {
            Ok(value) => {
                *old = value;
                self.places.insert(key.to_owned(), place.to_owned());
            }
            Err(rule) => {
                self.problems.push(SettingsError::Value(format!("{place}: {key} {rule}")));
            }
        }
    }

    /// Deserialises the merged settings. Each value is first tried in isolation, so that errors can
    /// be attributed to a key.
    fn finish<T: DeserializeOwned + Default>(mut self, defaults: &Table) -> Layered<T> {
        for (key, place) in &self.places {
            let Some(value) = at_mut(&mut self.merged, key) else { continue };
            let mut alone = defaults.clone();
            let Some(default) = at_mut(&mut alone, key) else { continue };
            let default = std::mem::replace(default, value.clone());
            if let Err(error) = Value::Table(alone).try_into::<T>() {
                let rule = error.message();
                self.problems.push(SettingsError::Value(format!("{place}: {key} {rule}")));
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
fn at<'a>(table: &'a Table, key: &str) -> Option<&'a Value> {
    match key.split_once('.') {
        None => table.get(key),
        Some((section, rest)) => at(table.get(section)?.as_table()?, rest),
    }
}

fn at_mut<'a>(table: &'a mut Table, key: &str) -> Option<&'a mut Value> {
    match key.split_once('.') {
        None => table.get_mut(key),
        Some((section, rest)) => at_mut(table.get_mut(section)?.as_table_mut()?, rest),
    }
}

fn require_known(key: &str, known: &[String], source_name: &str) -> Result<(), SettingsError> {
    if known.iter().any(|k| k == key) {
        return Ok(());
    }

    let nearest = known
        .iter()
        .map(|k| (strsim::damerau_levenshtein(k, key), k))
        .min()
        .filter(|(distance, k)| *distance <= 2 + k.len() / 4)
        .map(|(_, k)| k.clone());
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
                keys.extend(dotted_keys(inner).into_iter().map(|k| format!("{name}.{k}")))
            }
            _ => keys.push(name.clone()),
        }
    }
    keys
}

fn rule_of_type(value: &Value) -> &'static str {
    match value {
        Value::Integer(_) => "must be a whole number",
        Value::Boolean(_) => "must be true or false",
        Value::Array(_) => "must be a list, such as [\"a\", \"b\"]",
        Value::Table(_) => "must be a section",
        _ => "must be text in quotes",
    }
}

/// Parses `text` as the same type as `default`. Lists are comma-separated.
fn read_as(default: &Value, text: &str) -> Result<Value, &'static str> {
    let rule = rule_of_type(default);
    Ok(match default {
        Value::Integer(_) => Value::Integer(text.trim().parse().map_err(|_| rule)?),
        Value::Boolean(_) => Value::Boolean(text.trim().parse().map_err(|_| rule)?),
        Value::Array(_) => {
            let words = text.split(',').map(str::trim).filter(|word| !word.is_empty());
            Value::Array(words.map(Value::from).collect())
        }
        _ => Value::String(text.to_owned()),
    })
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
    fn the_environment_wins_over_the_file_and_the_file_over_defaults() {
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
    fn an_unknown_key_names_the_nearest() {
        let error = layered::<Settings>(Some("[server]\nlisen = \"x\""), &[]).expect_err("unknown");
        assert_eq!(
            error.to_string(),
            "configuration file: unknown key `server.lisen`; did you mean `server.listen`?"
        );

        assert_eq!(Override::from_env("HYPERVERGE_TEST_BIN_DIR", "/x"), None);
        assert_eq!(Override::from_env("HYPERVERGE_BACKUP_PASSPHRASE", "x"), None);
        assert_eq!(Override::from_env("HYPERVERGE_TOKEN", "x"), None);

        let over = Override::from_env("HYPERVERGE_STATE_DRI", "x").expect("ours");
        let error = layered::<Settings>(None, &[over]).expect_err("unknown");
        assert!(
            error.to_string().contains(
                "HYPERVERGE_STATE_DRI: unknown key `state_dri`; did you mean `state_dir`?"
            )
        );
    }

    #[test]
    fn a_wrong_type_names_its_key() {
        let over = Override::from_env("HYPERVERGE_SERVER__WORKERS", "many").expect("ours");
        let error = layered::<Settings>(None, &[over]).expect_err("not a number");
        assert!(error.to_string().contains("server.workers must be a whole number"), "{error}");

        for (file, rule) in [
            ("[server]\nworkers = \"two\"", "server.workers must be a whole number"),
            ("[server]\nlisten = 4", "server.listen must be text in quotes"),
            ("[server]\nallow = \"x\"", "server.allow must be a list"),
        ] {
            let error = layered::<Settings>(Some(file), &[]).expect_err("a wrong type").to_string();
            assert!(error.contains(rule), "{error}");
        }

        let broken = "[server]\nlisten = \"hunter2";
        let error = layered::<Settings>(Some(broken), &[]).expect_err("no TOML").to_string();
        assert!(error.starts_with("configuration file: line 2 is not valid TOML: "), "{error}");
        assert!(!error.contains("hunter2"), "{error}");
    }

    #[test]
    fn every_error_is_named_at_once_and_its_key_keeps_the_default() {
        let file = "[server]\nworkers = -1\nlisten = 4\nlisen = \"x\"\nallow = [\"a\"]";
        let over = Override::from_env("HYPERVERGE_STATE_DRI", "x").expect("ours");
        let found = lay::<Settings>("a.toml", Some(file), &[over]);

        let server = Server { listen: "127.0.0.1:1".into(), workers: 2, allow: vec!["a".into()] };
        assert_eq!(found.settings, Settings { server, ..Settings::default() });

        let text = SettingsError::Several(found.problems).to_string();
        for says in [
            "a.toml: server.listen must be text in quotes",
            "a.toml: unknown key `server.lisen`",
            "HYPERVERGE_STATE_DRI: unknown key `state_dri`",
            "a.toml: server.workers invalid value",
        ] {
            assert!(text.contains(says), "{text}");
        }
    }

    #[test]
    fn a_value_that_another_one_replaces_is_not_judged() {
        let over = Override::new("server.workers", " 3 ", "--set");
        let settings = layered::<Settings>(Some("[server]\nworkers = -1"), &[over]);
        assert_eq!(settings.map(|settings| settings.server.workers), Ok(3));
    }
}
