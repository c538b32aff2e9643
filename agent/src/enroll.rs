//! The `enroll` command, which generates the agent's key, registers it with the control plane and
//! saves the enrolment.
//!
//! Every step is safe to retry. The key is saved before it is sent. The spool, which holds the
//! agent's sequence numbers, is created before the enrolment is saved. Registering a known key
//! again returns the same response.

use crate::addresses::KnownAddresses;
use crate::config::Config;
use crate::identity::{self, Enrollment, IdentityError};
use crate::key::AgentKey;
use crate::link::ask::{ask, with_remedy};
use crate::link::connect::{ConnectError, Connector};
use crate::link::frames::LinkIoError;
use crate::spool::{self, SpoolError};
use crate::{clock, host_name};
use bytes::Bytes;
use ed25519_dalek::VerifyingKey;
use hyperverge_protocol::identity::{AgentId, fingerprint};
use hyperverge_protocol::token::{EnrollmentToken, TokenError};
use hyperverge_protocol::wire::{EnrollRequest, StandingRequest, agent_frame};

/// An error enrolling the agent.
#[derive(Debug, thiserror::Error)]
pub enum EnrollError {
    #[error("the token is not usable")]
    Token(#[from] TokenError),
    #[error("cannot create or store the agent's key")]
    Identity(#[from] IdentityError),
    #[error("cannot create the spool")]
    Spool(#[from] SpoolError),
    #[error("the control plane cannot be reached")]
    Connect(#[source] ConnectError),
    #[error("the control plane has another key than the token names; ask for a new token")]
    OtherKey(#[source] ConnectError),
    #[error("the control plane did not answer")]
    Link(#[from] LinkIoError),
    #[error("the control plane refused: {0}")]
    Refused(String),
    #[error(
        "the control plane does not know this agent by its rotated key; empty {0}, and enrol it \
         with a new token"
    )]
    OtherAgent(std::path::PathBuf),
    #[error(
        "this agent is already enrolled in another control plane; use another state_dir, or remove {0}"
    )]
    Elsewhere(std::path::PathBuf),
}

impl From<ConnectError> for EnrollError {
    fn from(error: ConnectError) -> Self {
        if error.has_wrong_pin() { Self::OtherKey(error) } else { Self::Connect(error) }
    }
}

/// The result of an enrolment.
#[derive(Debug)]
pub struct Outcome {
    pub agent_id: AgentId,
    pub region: String,
}

/// Returns `true` if this host is enrolled with a control plane.
pub fn is_enrolled(config: &Config) -> Result<bool, EnrollError> {
    let key = AgentKey::load_or_create(&config.state_dir)?;
    Ok(identity::load_enrollment(&config.state_dir, &key)?.is_some())
}

/// Enrols this host with `token`.
pub async fn enroll(config: &Config, token: &str) -> Result<Outcome, EnrollError> {
    let token = EnrollmentToken::parse(token)?;
    let key = AgentKey::load_or_create(&config.state_dir)?;
    let before = identity::load_enrollment(&config.state_dir, &key)?;
    let AgentKey { agent_id, signing } = key;
    let is_rotated = agent_id != fingerprint(&signing);
    let routes = KnownAddresses::of(&token).routes(agent_id, config.link.transport);
    let connector = Connector { key: signing, pins: pins(&token), settings: config.link.clone() };
    let connect = || connector.connect(routes.attempts(clock::boot_ms()), None);

    let is_of_token = |key: &VerifyingKey| hex::encode(key) == token.assignment_key;
    // If the keys differ, the token is only for the same control plane if that control plane
    // recognises this agent.
    let has_other_keys = before.is_some_and(|it| !it.assignment_keys.iter().any(is_of_token));
    let standing = agent_frame::Body::Standing(StandingRequest { is_enrolling: true });
    // Registering an unknown rotated key would create a second agent with a different ID.
    if (has_other_keys || is_rotated) && ask(connect().await?, standing).await?.is_err() {
        let error = if is_rotated { EnrollError::OtherAgent } else { EnrollError::Elsewhere };
        return Err(error(config.state_dir.clone()));
    }

    spool::create(&config.state_dir)?;
    let link = connect().await?;
    let request = EnrollRequest {
        token_secret: Bytes::copy_from_slice(&token.secret()?),
        host_name: host_name(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
    };
    let enrolled = ask(link, agent_frame::Body::Enroll(request)).await?.map_err(|refusal| {
        let code = refusal.code().as_str_name().trim_start_matches("REFUSAL_CODE_");
        EnrollError::Refused(format!("{} ({code})", with_remedy(refusal.code(), &refusal.message)))
    })?;

    let region = enrolled.region;
    Enrollment::new(&token, region.clone(), agent_id).save(&config.state_dir)?;
    Ok(Outcome { agent_id, region })
}

/// Decodes the token's link keys, which were already validated when the token was parsed.
fn pins(token: &EnrollmentToken) -> Vec<VerifyingKey> {
    let key = |text: &String| {
        hex::decode(text).ok().and_then(|raw| hyperverge_protocol::identity::public_key(&raw).ok())
    };
    token.link_keys.iter().filter_map(key).collect()
}
