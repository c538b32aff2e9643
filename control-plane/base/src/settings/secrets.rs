//! The `[secrets]` section, which configures secret managers and the paths that organisations may
//! read.

use super::Secret;
use super::check::Validator;
use crate::limits::MAX_SECRET_GRANTS;
use hyperverge_control_core::secrets::source::{
    Grant, SecretManagerKind, SecretReader, SecretSource,
};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::parse_url;
use serde::{Deserialize, Serialize};

/// The `[secrets]` configuration section.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SecretsSettings {
    /// Paths that organisations may read, in the format of [`Grant`]. An empty list allows nothing.
    pub allow: Vec<String>,
    /// How often named secrets are refreshed from their secret manager.
    pub refresh: Span,
    pub vault_url: String,
    pub vault_token: Secret,
    /// Path to a token file, such as the one written by Vault Agent. The file is read on every
    /// request.
    pub vault_token_path: String,
    pub vault_namespace: String,
    pub aws_region: String,
    /// AWS Secrets Manager endpoint. If empty, the region's public endpoint is used.
    pub aws_url: String,
    pub aws_access_key_id: String,
    pub aws_secret_access_key: Secret,
    pub aws_session_token: Secret,
    /// IAM role to assume instead of using access keys. Requires `aws_web_identity_token_path`.
    pub aws_role_arn: String,
    pub aws_web_identity_token_path: String,
    /// AWS STS endpoint. If empty, the region's public endpoint is used.
    pub aws_sts_url: String,
}

impl Default for SecretsSettings {
    fn default() -> Self {
        Self {
            allow: Vec::new(),
            refresh: Span::from_secs(60),
            vault_url: String::new(),
            vault_token: Secret::default(),
            vault_token_path: String::new(),
            vault_namespace: String::new(),
            aws_region: String::new(),
            aws_url: String::new(),
            aws_access_key_id: String::new(),
            aws_secret_access_key: Secret::default(),
            aws_session_token: Secret::default(),
            aws_role_arn: String::new(),
            aws_web_identity_token_path: String::new(),
            aws_sts_url: String::new(),
        }
    }
}

impl SecretsSettings {
    /// Returns the allowed paths that grant the organisation access to `source`.
    pub fn granted_paths(&self, reader: SecretReader, source: &SecretSource) -> Vec<String> {
        let grants = self.allow.iter().filter_map(|entry| entry.parse::<Grant>().ok());
        grants.filter_map(|grant| grant.matching_prefix(reader, source)).collect()
    }

    /// Returns the refresh interval.
    pub fn refresh_interval(&self) -> TimeDelta {
        TimeDelta::from_std(self.refresh.0)
    }

    /// Describes the settings that `manager` requires, or returns `None` if it is fully configured.
    pub fn missing_settings(&self, manager: SecretManagerKind) -> Option<&'static str> {
        let has_token = !self.vault_token.is_empty() || !self.vault_token_path.is_empty();
        let has_keys = !self.aws_access_key_id.is_empty() && !self.aws_secret_access_key.is_empty();
        let has_role =
            !self.aws_role_arn.is_empty() && !self.aws_web_identity_token_path.is_empty();
        match manager {
            SecretManagerKind::Vault if self.vault_url.is_empty() || !has_token => {
                Some("vault_url, and vault_token or vault_token_path")
            }
            SecretManagerKind::Aws if self.aws_region.is_empty() || !(has_keys || has_role) => {
                Some(
                    "aws_region, aws_access_key_id and aws_secret_access_key, or aws_region, aws_role_arn and aws_web_identity_token_path",
                )
            }
            SecretManagerKind::File | SecretManagerKind::Vault | SecretManagerKind::Aws => None,
        }
    }

    pub(super) fn validate(&self, validator: &mut Validator<'_>) {
        for entry in &self.allow {
            let parsed = entry.parse::<Grant>().map_err(|error| format!("entry {entry:?} {error}"));
            validator.require_ok(parsed, "secrets.allow");
        }

        let message = format!("must contain at most {MAX_SECRET_GRANTS} paths");
        validator.require(self.allow.len() <= MAX_SECRET_GRANTS, "secrets.allow", message);

        let max_refresh = Span::from_secs(86_400);
        validator.require_range(self.refresh, Span::from_secs(1), max_refresh, "secrets.refresh");

        for (url, key) in [
            (&self.vault_url, "secrets.vault_url"),
            (&self.aws_url, "secrets.aws_url"),
            (&self.aws_sts_url, "secrets.aws_sts_url"),
        ] {
            if !url.is_empty() {
                validator.require_ok(parse_url(url), key);
            }
        }

        let is_valid_region =
            self.aws_region.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
        validator.require(
            is_valid_region,
            "secrets.aws_region",
            "must be an AWS region, such as eu-west-1",
        );
    }
}
