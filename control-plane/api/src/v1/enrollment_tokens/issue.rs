//! Generates and stores enrolment tokens.

use crate::Timestamp as ApiTimestamp;
use hyperverge_api_types::CreatedEnrollmentToken;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ActorId, EnrollmentTokenId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::regions::Region;
use hyperverge_control_store::tokens::{self, NewToken};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_protocol::token::{EnrollmentToken, SECRET_BYTES, secret_hash};
use rand::RngExt;

/// Settings for a new enrolment token, including the addresses that agents use to reach the control
/// plane.
pub(crate) struct TokenOptions {
    pub(crate) organisation: OrganisationId,
    pub(crate) created_by: ActorId,
    pub(crate) region: Region,
    pub(crate) expires_at: Timestamp,
    pub(crate) uses: i64,
    pub(crate) is_ephemeral: bool,
    pub(crate) addresses: Vec<String>,
    pub(crate) url: Option<String>,
}

pub(crate) async fn issue_token(
    tx: &mut Tx,
    keys: &Keys,
    options: TokenOptions,
    now: Timestamp,
) -> Result<CreatedEnrollmentToken, StoreError> {
    let secret: [u8; SECRET_BYTES] = clock::rng().random();
    let keys = keys.enrolment_keys();
    let link_keys = keys.link.iter().map(hex::encode).collect();
    let assignment_key = hex::encode(keys.assignment);
    let region = options.region.name;
    let mut token =
        EnrollmentToken::new(options.addresses, link_keys, assignment_key, region.clone(), &secret);
    token.url = options.url;

    let created_token = CreatedEnrollmentToken {
        id: clock::new_id(),
        token: token.to_text(),
        region,
        created_at: ApiTimestamp::from(now),
        expires_at: ApiTimestamp::from(options.expires_at),
        uses: options.uses,
        ephemeral: options.is_ephemeral,
        install_line: None,
        install_note: None,
    };

    let token_row = NewToken {
        id: EnrollmentTokenId::from_uuid(created_token.id),
        secret_hash: secret_hash(&secret).to_vec(),
        region_id: options.region.id,
        created_by: options.created_by,
        created_at: now,
        expires_at: Timestamp::from(created_token.expires_at),
        max_uses: created_token.uses,
        is_ephemeral: created_token.ephemeral,
        trusted_keys: keys.fingerprints,
    };
    tokens::insert(tx, options.organisation, token_row).await?;
    Ok(created_token)
}
