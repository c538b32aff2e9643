//! Finds secret settings whose value is a source, such as `{{vault:secret/data/hyperverge#database}}`.

use super::Settings;
use super::error::SECRET_KEYS;
use hyperverge_control_core::secrets::source::{Manager, ParseSourceError, SecretSource};
use serde_json::json;

/// Reads the value of a source with the managers of these settings, or says why it cannot.
pub type ReadSecret<'a> =
    &'a dyn Fn(&Settings, &SecretSource) -> Result<String, Box<dyn std::error::Error>>;

/// Each such key with its source, or with the rule that the source breaks. Files come first, because
/// they may have the credentials of the other managers.
pub(super) fn sources(
    settings: &Settings,
) -> Vec<(&'static str, Result<SecretSource, ParseSourceError>)> {
    let values = json!(settings);
    let source = |key: &'static str| {
        let text = values.pointer(&format!("/{}", key.replace('.', "/")))?.as_str()?;
        let text = text.trim().strip_prefix("{{")?.strip_suffix("}}")?.trim();
        text.split_once(':')?.0.parse::<Manager>().ok()?;
        Some((key, text.parse::<SecretSource>()))
    };
    let mut found: Vec<_> = SECRET_KEYS.into_iter().filter_map(source).collect();
    found.sort_by_key(|(_, source)| source.as_ref().map(|source| source.manager).ok());
    found
}
