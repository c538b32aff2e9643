//! The result of encrypting all secrets with another key.

use hyperverge_control_core::ids::OrganisationId;
use uuid::Uuid;

/// What was encrypted again, and what was not.
#[derive(Debug, Default)]
pub struct Resealed {
    pub count: u64,
    /// What no old key could decrypt. It stays unchanged.
    pub unreadable: Vec<Unreadable>,
}

/// A secret that cannot be decrypted.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unreadable {
    pub kind: SecretKind,
    /// The name of what it belongs to.
    pub name: String,
    pub organisation: OrganisationId,
    pub id: Uuid,
}

/// What a stored secret belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SecretKind {
    Channel,
    SigningSecret,
    Monitor,
    NamedSecret,
    Job,
    SecondFactor,
    RefreshToken,
    Subscriber,
}

impl Resealed {
    /// The lines for the operator.
    pub fn lines(&self) -> Vec<String> {
        let mut lines =
            vec![format!("Stored credentials encrypted with a new key: {}", self.count)];
        for Unreadable { kind, name, .. } in &self.unreadable {
            let what = match kind {
                SecretKind::Channel | SecretKind::SigningSecret => "channel",
                SecretKind::Monitor => "monitor",
                SecretKind::NamedSecret => "secret",
                SecretKind::Job => "key of the job",
                SecretKind::SecondFactor => "second factor of",
                SecretKind::RefreshToken => "refresh token of",
                SecretKind::Subscriber => "subscriber",
            };
            lines.push(format!("Not readable with the old key, and left as it is: {what} {name}"));
        }
        lines
    }
}
