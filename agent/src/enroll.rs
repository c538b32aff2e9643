//! Generates the agent's key, registers it with the control plane and saves the enrolment. The
//! `enroll` command makes one attempt, while `run` keeps trying.
//!
//! Every step is safe to retry. The key is saved before it is sent. The spool, which holds the
//! agent's sequence numbers, is created before the enrolment is saved. Registering a known key
//! again returns the same response.

use crate::addresses::KnownAddresses;
use crate::config::Config;
use crate::identity::{self, Enrollment, IdentityError};
use crate::key::AgentKey;
use crate::link::connect::{ConnectError, Connector};
use crate::link::frames::LinkIoError;
use crate::link::request::{describe_rejection, send_request};
use crate::link::task::BACKOFF;
use crate::spool::{self, SpoolError};
use crate::status::Status;
use crate::{clock, host_name};
use bytes::Bytes;
use ed25519_dalek::VerifyingKey;
use hyperverge_agent_core::routes::{Routes, Stall};
use hyperverge_protocol::identity::{AgentId, fingerprint};
use hyperverge_protocol::token::{EnrollmentToken, TokenError};
use hyperverge_protocol::wire::{
    EnrollRequest, Enrolled, Refusal, RefusalCode, StandingRequest, agent_frame,
};
use std::path::Path;
use tracing::warn;

/// An error enrolling the agent.
#[derive(Debug, thiserror::Error)]
pub enum EnrollError {
    #[error("invalid enrolment token")]
    Token(#[from] TokenError),
    #[error("cannot create or save the agent's key")]
    Identity(#[from] IdentityError),
    #[error("cannot create the result buffer")]
    Spool(#[from] SpoolError),
    #[error("cannot reach the control plane")]
    Connect(#[source] ConnectError),
    #[error("the control plane's key does not match the enrolment token; create a new token")]
    PinMismatch(#[source] ConnectError),
    #[error("the control plane did not respond")]
    Link(#[from] LinkIoError),
    #[error("the control plane rejected the enrolment: {0}")]
    Rejected(String),
    #[error("the control plane is temporarily unable to enrol agents: {0}")]
    Unavailable(String),
    #[error(
        "the control plane does not recognise this agent's rotated key; delete the contents of \
         {0} and enrol again with a new token"
    )]
    UnknownRotatedKey(std::path::PathBuf),
    #[error(
        "this agent is already enrolled with another control plane; use a different state_dir, \
         or remove {0}"
    )]
    EnrolledElsewhere(std::path::PathBuf),
}

impl EnrollError {
    /// Returns `true` if a later attempt with the same token may succeed.
    fn is_transient(&self) -> bool {
        match self {
            Self::Connect(_) | Self::Link(_) | Self::Unavailable(_) => true,
            // An address that didn't respond may still lead to the right control plane.
            Self::PinMismatch(ConnectError::Multiple(errors)) => {
                !errors.iter().all(ConnectError::has_pin_mismatch)
            }
            _ => false,
        }
    }
}

impl From<ConnectError> for EnrollError {
    fn from(error: ConnectError) -> Self {
        if error.has_pin_mismatch() { Self::PinMismatch(error) } else { Self::Connect(error) }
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
    Enroller::new(config, EnrollmentToken::parse(token)?)?.attempt().await
}

/// Enrols this host with one token, remembering between attempts which addresses have failed.
pub(crate) struct Enroller<'a> {
    state_dir: &'a Path,
    token: EnrollmentToken,
    key: AgentKey,
    connector: Connector,
    routes: Routes,
}

impl<'a> Enroller<'a> {
    /// Creates the state directory and the agent's key, unless they exist.
    pub(crate) fn new(config: &'a Config, token: EnrollmentToken) -> Result<Self, EnrollError> {
        let key = AgentKey::load_or_create(&config.state_dir)?;
        let routes = KnownAddresses::from_token(&token).routes(key.agent_id, config.link.transport);
        let connector = Connector {
            key: key.signing_key.clone(),
            pinned_keys: pinned_keys(&token),
            settings: config.link.clone(),
            ca_file: config.tls.ca_file.clone(),
        };
        Ok(Self { state_dir: &config.state_dir, token, key, connector, routes })
    }

    /// Retries for as long as the control plane is unavailable, and shows the reason in `status`.
    pub(crate) async fn run(mut self, status: &Status) -> Result<Outcome, EnrollError> {
        let mut failures = 0;
        loop {
            let error = match self.attempt().await {
                Err(error) if error.is_transient() => format!("{:#}", anyhow::Error::new(error)),
                result => return result,
            };
            warn!(error, "cannot enrol yet; will retry");
            status.link().last_error = Some(format!("not enrolled yet: {error}"));

            let delay = BACKOFF.delay(failures, &mut clock::rng());
            tokio::time::sleep(delay).await;
            failures = failures.saturating_add(1);
        }
    }

    async fn attempt(&mut self) -> Result<Outcome, EnrollError> {
        self.ensure_same_control_plane().await?;

        spool::create(self.state_dir)?;
        let request = EnrollRequest {
            token_secret: Bytes::copy_from_slice(&self.token.secret()?),
            host_name: host_name(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
        };
        let response = self.send(agent_frame::Body::Enroll(request)).await?;
        let Enrolled { region, .. } =
            response.map_err(|rejection| EnrollError::Rejected(describe_with_code(&rejection)))?;

        let agent_id = self.key.agent_id;
        Enrollment::new(&self.token, region.clone(), agent_id).save(self.state_dir)?;
        Ok(Outcome { agent_id, region })
    }

    /// Fails if this host has an identity that the token's control plane can't take over.
    async fn ensure_same_control_plane(&mut self) -> Result<(), EnrollError> {
        let matches_token = |key: &VerifyingKey| hex::encode(key) == self.token.assignment_key;
        // If the keys differ, the token is only for the same control plane if that control plane
        // recognises this agent.
        let has_different_keys = identity::load_enrollment(self.state_dir, &self.key)?
            .is_some_and(|enrolment| !enrolment.assignment_keys.iter().any(matches_token));
        // Registering an unknown rotated key would create a second agent with a different ID.
        let is_rotated = self.key.agent_id != fingerprint(&self.key.signing_key);
        if !has_different_keys && !is_rotated {
            return Ok(());
        }

        let request = agent_frame::Body::Standing(StandingRequest { is_enrolling: true });
        match self.send(request).await? {
            Ok(_) => Ok(()),
            Err(_) if is_rotated => Err(EnrollError::UnknownRotatedKey(self.state_dir.to_owned())),
            Err(_) => Err(EnrollError::EnrolledElsewhere(self.state_dir.to_owned())),
        }
    }

    /// Sends a request to the first address that connects. If that gateway can't handle the
    /// request, the next attempt prefers the token's other addresses.
    async fn send(
        &mut self,
        request: agent_frame::Body,
    ) -> Result<Result<Enrolled, Refusal>, EnrollError> {
        let link = self.connector.connect(self.routes.attempts(clock::boot_ms()), None).await?;
        let route = link.route.clone();
        self.routes.handle_connected(clock::boot_ms());

        let error = match send_request(link, request).await {
            Ok(Err(rejection))
                if matches!(rejection.code(), RefusalCode::Busy | RefusalCode::Internal) =>
            {
                EnrollError::Unavailable(describe_with_code(&rejection))
            }
            Ok(response) => return Ok(response),
            Err(error) => error.into(),
        };
        self.routes.handle_stalled(&route, Stall::Silent, clock::boot_ms());
        Err(error)
    }
}

fn describe_with_code(rejection: &Refusal) -> String {
    let code = rejection.code().as_str_name().trim_start_matches("REFUSAL_CODE_");
    format!("{} ({code})", describe_rejection(rejection.code(), &rejection.message))
}

/// Decodes the control plane's TLS public keys from the token. They were already validated when the
/// token was parsed.
fn pinned_keys(token: &EnrollmentToken) -> Vec<VerifyingKey> {
    let decode_key = |text: &String| {
        hex::decode(text).ok().and_then(|raw| hyperverge_protocol::identity::public_key(&raw).ok())
    };
    token.link_keys.iter().filter_map(decode_key).collect()
}
