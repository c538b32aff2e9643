//! Finds settings that reference a secret manager, such as
//! `{{vault:secret/data/hyperverge#database}}`.

use super::Settings;
use super::error::SECRET_KEYS;
use hyperverge_control_core::secrets::source::{ParseSourceError, SecretManagerKind, SecretSource};
use serde_json::json;

/// A callback that fetches a secret using the secret managers configured in the given settings.
pub type ReadSecret<'a> =
    &'a dyn Fn(&Settings, &SecretSource) -> Result<String, Box<dyn std::error::Error>>;

/// Returns each setting that references a secret manager, with the result of parsing the reference.
///
/// File references come first, because they may supply the credentials for other secret managers.
pub(super) fn find_references(
    settings: &Settings,
) -> Vec<(&'static str, Result<SecretSource, ParseSourceError>)> {
    let values = json!(settings);
    let parse_reference = |key: &'static str| {
        let text = values.pointer(&format!("/{}", key.replace('.', "/")))?.as_str()?;
        let text = text.trim().strip_prefix("{{")?.strip_suffix("}}")?.trim();
        text.split_once(':')?.0.parse::<SecretManagerKind>().ok()?;
        Some((key, text.parse::<SecretSource>()))
    };

    let mut references: Vec<_> = SECRET_KEYS.into_iter().filter_map(parse_reference).collect();
    references.sort_by_key(|(_, source)| source.as_ref().map(|source| source.manager).ok());
    references
}
