//! Remembers whose tokens this process has seen, so that counting a request needs no query.
//!
//! This grants nothing: each handler still checks its [`Caller`] against the database.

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

/// Whose allowance a token uses.
#[derive(Debug, Clone, Copy)]
pub(super) struct Holder {
    /// The API token, or the session. A refreshed access token keeps its session.
    pub(super) id: Uuid,
    pub(super) organisation: OrganisationId,
}

/// Valid tokens by the hash of their header, each with the time of its check.
#[derive(Debug, Default)]
pub(super) struct KnownTokens(Mutex<HashMap<[u8; 32], (Holder, Instant)>>);

impl KnownTokens {
    /// The holder of the request's token. `None` without a valid token.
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
        let id = caller.family.map_or(caller.user.as_uuid(), SessionId::as_uuid);
        let holder = Holder { id, organisation: caller.organisation };
        let mut all = lock(&self.0);
        if all.len() >= RATE_CLIENTS {
            all.clear();
        }
        all.insert(hash, (holder, clock::monotonic()));
        Ok(Some(holder))
    }
}
