//! Locations of values in external secret managers, and the grants that let organisations read
//! them.

use crate::ids::OrganisationId;
use encoding_rs::UTF_8;
use serde_json::Value;
use std::fmt;
use std::str::FromStr;

/// Maximum length of a source string. An ARN alone can be 2,048 bytes.
const MAX_SOURCE_BYTES: usize = 2_304;

/// Placeholder for the organisation ID in a [`Grant`].
const ORGANISATION_PLACEHOLDER: &str = "{organisation}";

#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    strum::EnumString,
    strum::IntoStaticStr,
    strum::VariantArray,
)]
#[strum(serialize_all = "lowercase", ascii_case_insensitive)]
pub enum SecretManagerKind {
    File,
    Vault,
    Aws,
}

impl SecretManagerKind {
    /// Returns the name used in user-facing messages.
    pub fn display_name(self) -> &'static str {
        match self {
            Self::File => "the control plane's files",
            Self::Vault => "Vault",
            Self::Aws => "AWS Secrets Manager",
        }
    }
}

/// The location of a secret, written as `manager:path#key`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SecretSource {
    pub manager: SecretManagerKind,
    pub path: String,
    /// The field to read from the JSON object at `path`.
    pub key: Option<String>,
}

impl FromStr for SecretSource {
    type Err = ParseSourceError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (manager, rest) = text.trim().split_once(':').ok_or(ParseSourceError::Malformed)?;
        let manager: SecretManagerKind =
            manager.parse().map_err(|_| ParseSourceError::Malformed)?;
        let (path, key) =
            rest.split_once('#').map_or((rest, None), |(path, key)| (path, Some(key)));
        let path = match manager {
            SecretManagerKind::File => path.strip_prefix("//").unwrap_or(path),
            SecretManagerKind::Vault => path.trim_start_matches('/'),
            SecretManagerKind::Aws => path,
        };

        let is_well_formed =
            text.len() <= MAX_SOURCE_BYTES && !text.trim().contains(char::is_control);
        if !is_well_formed
            || path.is_empty()
            || (manager == SecretManagerKind::File && !path.starts_with('/'))
        {
            return Err(ParseSourceError::Malformed);
        }
        // Reject paths that could escape a grant, including after the server decodes them.
        if path.contains(['%', '?', '\\']) || path.split('/').any(|part| matches!(part, "." | ".."))
        {
            return Err(ParseSourceError::UnsafePath);
        }

        let key = key.filter(|key| !key.is_empty()).map(str::to_owned);
        Ok(Self { manager, path: path.to_owned(), key })
    }
}

impl fmt::Display for SecretSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", <&str>::from(self.manager), self.path)?;
        self.key.iter().try_for_each(|key| write!(f, "#{key}"))
    }
}

impl SecretSource {
    /// Extracts the secret from the document stored at the path. Vault always stores a JSON object,
    /// and the key may be omitted if that object has only one field.
    pub fn extract_value(&self, text: String) -> Result<String, SelectKeyError> {
        if self.key.is_none() && self.manager != SecretManagerKind::Vault {
            return Ok(text);
        }
        let (json, _) = UTF_8.decode_with_bom_removal(text.as_bytes());
        let Ok(Value::Object(fields)) = serde_json::from_str(&json) else {
            return Err(SelectKeyError::NotAnObject);
        };
        let sole_value = fields.values().next().filter(|_| fields.len() == 1);
        match self.key.as_ref().map_or(sole_value, |key| fields.get(key)) {
            Some(Value::String(text)) => Ok(text.clone()),
            Some(Value::Number(number)) => Ok(number.to_string()),
            Some(_) => Err(SelectKeyError::NotAString),
            None if self.key.is_some() => Err(SelectKeyError::KeyNotFound),
            None => Err(SelectKeyError::KeyRequired),
        }
    }
}

/// An organisation that wants to read from a secret manager.
#[derive(Debug, Clone, Copy)]
pub struct SecretReader {
    pub organisation: OrganisationId,
    /// The installation's first organisation, which belongs to the operator.
    pub primary: Option<OrganisationId>,
}

/// The organisations that a [`Grant`] applies to.
#[derive(Debug, Clone, Copy)]
enum Grantee {
    Primary,
    Only(OrganisationId),
    All,
}

/// An entry in `[secrets] allow`, written as `[ORGANISATION=]manager:path`. Grants access to the
/// path and everything under it.
///
/// `ORGANISATION` is an ID, or `*` for all. Without it, only the first organisation has access,
/// unless the path is different for each organisation.
#[derive(Debug, Clone)]
pub struct Grant {
    grantee: Grantee,
    source: SecretSource,
}

impl FromStr for Grant {
    type Err = ParseSourceError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let owner_and_source = text.split_once('=').filter(|(owner, _)| !owner.contains(':'));
        let (owner, source) =
            owner_and_source.map_or((None, text), |(owner, rest)| (Some(owner), rest));
        let grantee = match owner.map(str::trim) {
            Some("*") => Grantee::All,
            Some(id) => {
                Grantee::Only(id.parse().map_err(|_| ParseSourceError::InvalidOrganisation)?)
            }
            None if source.contains(ORGANISATION_PLACEHOLDER) => Grantee::All,
            None => Grantee::Primary,
        };
        let source: SecretSource = source.trim().trim_end_matches('*').parse()?;
        match source.key {
            Some(_) => Err(ParseSourceError::KeyInGrant),
            None => Ok(Self { grantee, source }),
        }
    }
}

impl Grant {
    /// Returns the path granted to `reader`, if `source` is at or under that path.
    pub fn matching_prefix(&self, reader: SecretReader, source: &SecretSource) -> Option<String> {
        let organisation = reader.organisation;
        let path = self.source.path.replace(ORGANISATION_PLACEHOLDER, &organisation.to_string());
        let rest = source.path.strip_prefix(&path)?;
        let is_under_path = rest.is_empty() || rest.starts_with('/') || path.ends_with(['/', ':']);
        let matches_organisation = match self.grantee {
            Grantee::Primary => reader.primary == Some(organisation),
            Grantee::Only(owner) => owner == organisation,
            Grantee::All => true,
        };
        (is_under_path && matches_organisation && self.source.manager == source.manager)
            .then_some(path)
    }
}

/// The error returned when parsing a [`SecretSource`] or a [`Grant`] fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ParseSourceError {
    #[error("must be file:/PATH, vault:PATH#KEY or aws:NAME, such as vault:secret/data/shop#token")]
    Malformed,
    #[error("must have a path without `..`, `%`, `?` and `\\`")]
    UnsafePath,
    #[error("must have an organisation ID or `*` before `=`")]
    InvalidOrganisation,
    #[error("must be a path without #KEY")]
    KeyInGrant,
}

/// The reason a source's `#KEY` doesn't select a value from the secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SelectKeyError {
    #[error("the secret is not a JSON object; remove #KEY from the source")]
    NotAnObject,
    #[error("the value of #KEY is not a string")]
    NotAString,
    #[error("the key was not found in the secret; check #KEY")]
    KeyNotFound,
    #[error("the secret has multiple keys; add #KEY to select one")]
    KeyRequired,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grant_matches_only_descendant_paths() {
        let own_org = OrganisationId::from_u128(1);
        let other_org = OrganisationId::from_u128(2);
        let reader = SecretReader { organisation: own_org, primary: Some(own_org) };
        for (grant, source, expected) in [
            ("vault:secret/data/shop".to_owned(), "Vault:/secret/data/shop/a#b".to_owned(), true),
            ("vault:secret/data/shop".into(), "vault:secret/data/shopping".into(), false),
            ("vault:shop/*".into(), "aws:shop/a".into(), false),
            ("file:/run/secrets/".into(), "file:///run/secrets/a".into(), true),
            (format!("{own_org}=aws:shop/"), "aws:shop/a".into(), true),
            (format!("{other_org}=aws:shop/"), "aws:shop/a".into(), false),
            ("aws:{organisation}/".into(), format!("aws:{own_org}/a"), true),
            ("aws:{organisation}/".into(), format!("aws:{other_org}/a"), false),
        ] {
            let prefix =
                grant.parse::<Grant>().unwrap().matching_prefix(reader, &source.parse().unwrap());
            assert_eq!(prefix.is_some(), expected, "{grant} {source}");
        }
        for invalid in ["file:/run/../etc", "vault:a/%2e%2e/b", "vault:a?b", "file:a", "gcp:a", "a"]
        {
            assert!(invalid.parse::<SecretSource>().is_err(), "{invalid}");
        }
    }

    #[test]
    fn later_organisation_needs_an_explicit_grant() {
        let organisation = OrganisationId::from_u128(2);
        let reader = SecretReader { organisation, primary: Some(OrganisationId::from_u128(1)) };
        let source = format!("aws:shop/{organisation}/a").parse().unwrap();
        for (grant, expected) in [
            ("aws:shop/", false),
            ("*=aws:shop/", true),
            ("aws:shop/{organisation}", true),
            (&format!("{organisation}=aws:shop/"), true),
        ] {
            let prefix = grant.parse::<Grant>().unwrap().matching_prefix(reader, &source);
            assert_eq!(prefix.is_some(), expected, "{grant}");
        }
    }

    #[test]
    fn secret_source_key_selects_json_field() {
        let extract = |source: &str, text: &str| {
            source.parse::<SecretSource>().unwrap().extract_value(text.into())
        };
        assert_eq!(extract("aws:a", r#"{"a":1}"#).as_deref(), Ok(r#"{"a":1}"#));
        assert_eq!(extract("aws:a#pin", r#"{"pin":1234,"b":2}"#).as_deref(), Ok("1234"));
        assert_eq!(extract("vault:a", r#"{"token":"x"}"#).as_deref(), Ok("x"));
        assert!(extract("vault:a", r#"{"a":"x","b":"y"}"#).is_err());
        assert!(extract("file:/a#b", "text").is_err());
    }
}
