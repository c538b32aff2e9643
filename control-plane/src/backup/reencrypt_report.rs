//! The result of re-encrypting all secrets with a new key.

use hyperverge_control_core::ids::OrganisationId;
use uuid::Uuid;

/// The number of secrets that were re-encrypted, and the secrets that couldn't be.
#[derive(Debug, Default)]
pub struct ReencryptReport {
    pub count: u64,
    /// Secrets that no old key could decrypt, and that were left unchanged.
    pub unreadable_secrets: Vec<UnreadableSecret>,
}

/// A secret that cannot be decrypted.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnreadableSecret {
    pub kind: SecretKind,
    /// Name of the resource that owns the secret.
    pub name: String,
    pub organisation: OrganisationId,
    pub id: Uuid,
}

/// The kind of resource that owns a stored secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SecretKind {
    Channel,
    SigningSecret,
    Monitor,
    NamedSecret,
    HeartbeatKey,
    SecondFactor,
    RefreshToken,
    Subscriber,
}

impl ReencryptReport {
    /// Formats the report as lines of output for the operator.
    pub fn to_lines(&self) -> Vec<String> {
        let mut lines =
            vec![format!("Stored credentials encrypted with a new key: {}", self.count)];
        for UnreadableSecret { kind, name, .. } in &self.unreadable_secrets {
            let label = match kind {
                SecretKind::Channel | SecretKind::SigningSecret => "channel",
                SecretKind::Monitor => "monitor",
                SecretKind::NamedSecret => "secret",
                SecretKind::HeartbeatKey => "key of the job",
                SecretKind::SecondFactor => "second factor of",
                SecretKind::RefreshToken => "refresh token of",
                SecretKind::Subscriber => "subscriber",
            };
            lines.push(format!("Not readable with the old key, and left as it is: {label} {name}"));
        }
        lines
    }
}
