//! Caches recently validated tokens, so that rate limiting does not need a database query.
//!
//! The cache is never used for authorisation: each handler still checks its [`Caller`] against the
//! database.

use super::lock;
use crate::limits::{MAX_RATE_LIMIT_CLIENTS, TOKEN_CACHE_TTL};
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

/// Identifies the rate limit bucket and organisation that a token's requests count towards.
#[derive(Debug, Clone, Copy)]
pub(super) struct TokenIdentity {
    /// The ID of the API token or session. Refreshing an access token does not change its session.
    pub(super) id: Uuid,
    pub(super) organisation: OrganisationId,
}

/// Maps the hash of a valid `Authorization` header to its identity and the time it was validated.
#[derive(Debug, Default)]
pub(super) struct TokenCache(Mutex<HashMap<[u8; 32], (TokenIdentity, Instant)>>);

impl TokenCache {
    /// Returns the identity of the request's token, or `None` if there is no valid token.
    pub(super) async fn identify(
        &self,
        api: &Api,
        parts: &mut Parts,
    ) -> Result<Option<TokenIdentity>, Problem> {
        let Some(header) = parts.headers.get(AUTHORIZATION) else { return Ok(None) };
        let hash: [u8; 32] = Sha256::digest(header.as_bytes()).into();
        let cache_entry = lock(&self.0).get(&hash).copied();
        if let Some((identity, _)) =
            cache_entry.filter(|(_, validated_at)| validated_at.elapsed() < TOKEN_CACHE_TTL)
        {
            return Ok(Some(identity));
        }

        let caller = match Caller::from_request_parts(parts, api).await {
            Ok(caller) => caller,
            Err(problem) => return problem.into_field_errors().map(|_| None),
        };
        let id = caller.token_family.map_or(caller.actor.as_uuid(), SessionId::as_uuid);
        let identity = TokenIdentity { id, organisation: caller.organisation };

        let mut cache = lock(&self.0);
        if cache.len() >= MAX_RATE_LIMIT_CLIENTS {
            cache.clear();
        }
        cache.insert(hash, (identity, clock::monotonic()));
        Ok(Some(identity))
    }
}
