//! Tokens for confirmation and unsubscribe links. They are encrypted so that links can't be forged.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{OrganisationId, StatusPageId, SubscriberId};
use hyperverge_control_core::time::Timestamp;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

const CONFIRM: &[u8] = b"status-confirm";
const LEAVE: &[u8] = b"status-leave";

/// A subscription that has been requested but not confirmed. It exists only in the confirmation
/// link, not in the database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingSubscription {
    pub page: StatusPageId,
    pub address: String,
    /// When the confirmation link expires.
    pub until: Timestamp,
}

/// Identifies the subscription that an unsubscribe link cancels.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leaving {
    pub organisation: OrganisationId,
    pub subscriber: SubscriberId,
}

impl PendingSubscription {
    pub fn seal(&self, keys: &Keys) -> String {
        seal(keys, CONFIRM, self)
    }

    pub fn open(keys: &Keys, token: &str) -> Option<Self> {
        open(keys, CONFIRM, token)
    }
}

impl Leaving {
    pub fn seal(&self, keys: &Keys) -> String {
        seal(keys, LEAVE, self)
    }

    pub fn open(keys: &Keys, token: &str) -> Option<Self> {
        open(keys, LEAVE, token)
    }
}

fn seal<T: Serialize>(keys: &Keys, place: &[u8], ticket: &T) -> String {
    // Serialisation can't fail, because tickets contain no maps.
    let plain = serde_json::to_vec(ticket).unwrap_or_default();
    URL_SAFE_NO_PAD.encode(keys.encrypt_deterministic(place, &plain))
}

fn open<T: DeserializeOwned>(keys: &Keys, place: &[u8], token: &str) -> Option<T> {
    let plain = keys.decrypt(place, &URL_SAFE_NO_PAD.decode(token).ok()?).ok()?;
    serde_json::from_slice(&plain).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_opens_only_as_what_it_is() {
        let keys = Keys::generate(&mut hyperverge_control_base::clock::rng());
        let asked = PendingSubscription {
            page: StatusPageId::nil(),
            address: "a@b.example".into(),
            until: Timestamp::from_millis(7),
        };
        let leaving =
            Leaving { organisation: OrganisationId::nil(), subscriber: SubscriberId::max() };
        let (confirm, leave) = (asked.seal(&keys), leaving.seal(&keys));
        assert_eq!(PendingSubscription::open(&keys, &confirm), Some(asked));
        assert_eq!(Leaving::open(&keys, &leave), Some(leaving));
        assert_eq!(
            (PendingSubscription::open(&keys, &leave), Leaving::open(&keys, &confirm)),
            (None, None)
        );
        assert_eq!(
            Leaving::open(&Keys::generate(&mut hyperverge_control_base::clock::rng()), &leave),
            None
        );
    }
}
