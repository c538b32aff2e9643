//! Credentials that are created with an API token end with that token, and never outlive it.

use crate::ids::ApiTokenId;
use crate::time::Timestamp;
use std::collections::BTreeMap;

/// Returns when a new credential expires, given the expiry of the token that creates it. `None`
/// means never.
pub fn limit_expiry(requested: Option<Timestamp>, issuer: Option<Timestamp>) -> Option<Timestamp> {
    requested.into_iter().chain(issuer).min()
}

/// An API token and the token that created it.
#[derive(Debug, Clone, Copy)]
pub struct Delegation {
    pub parent: ApiTokenId,
    pub child: ApiTokenId,
}

/// Returns the tokens that were created with `root`, directly or through other tokens.
pub fn descendants(root: ApiTokenId, delegations: &[Delegation]) -> Vec<ApiTokenId> {
    let mut children = BTreeMap::<ApiTokenId, Vec<ApiTokenId>>::new();
    for delegation in delegations {
        children.entry(delegation.parent).or_default().push(delegation.child);
    }

    let mut found = Vec::new();
    let mut pending = vec![root];
    while let Some(parent) = pending.pop() {
        let next = children.remove(&parent).unwrap_or_default();
        found.extend(&next);
        pending.extend(next);
    }
    found
}
