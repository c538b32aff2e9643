//! Caches recently validated tokens, so that rate limiting does not need a database query.
//!
//! The cache is never used for authorisation: each handler still checks its [`Caller`] against the
//! database.

use super::lock;
use crate::limits::{RATE_CLIENTS, RATE_TOKEN_KNOWN};
use crate::{Api, Problem};
use axum::extract::FromRequestParts;
use http::header::AUTHORIZATION;
use http::request::Parts;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{OrganisationId, SessionId};
use hyperverge_control_core::people::Caller;
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Instant;
use uuid::Uuid;

/// The identity that a token's requests are charged to.
#[derive(Debug, Clone, Copy)]
pub(super) struct Holder {
    /// The ID of the API token or session. Refreshing an access token does not change its session.
    pub(super) id: Uuid,
    pub(super) organisation: OrganisationId,
}

/// Maps the hash of a valid `Authorization` header to its identity and the time it was validated.
#[derive(Debug, Default)]
pub(super) struct KnownTokens(Mutex<HashMap<[u8; 32], (Holder, Instant)>>);

impl KnownTokens {
    /// Returns the identity of the request's token, or `None` if there is no valid token.
    pub(super) async fn holder(
        &self,
        api: &Api,
        parts: &mut Parts,
    ) -> Result<Option<Holder>, Problem> {
        let Some(header) = parts.headers.get(AUTHORIZATION) else { return Ok(None) };
        let hash: [u8; 32] = Sha256::digest(header.as_bytes()).into();
        let known = lock(&self.0).get(&hash).copied();
        if let Some((holder, _)) = known.filter(|(_, at)| at.elapsed() < RATE_TOKEN_KNOWN) {
            return Ok(Some(holder));
        }

        let caller = match Caller::from_request_parts(parts, api).await {
            Ok(caller) => caller,
            Err(problem) => return problem.into_errors().map(|_| None),
        };
        let id = caller.token_family.map_or(caller.user.as_uuid(), SessionId::as_uuid);
        let holder = Holder { id, organisation: caller.organisation };

        let mut all = lock(&self.0);
        if all.len() >= RATE_CLIENTS {
            all.clear();
        }
        all.insert(hash, (holder, clock::monotonic()));
        Ok(Some(holder))
    }
}
