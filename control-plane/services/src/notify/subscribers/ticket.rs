//! Tokens for confirmation and unsubscribe links. They are encrypted so that links can't be forged.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{OrganisationId, StatusPageId, SubscriberId};
use hyperverge_control_core::time::Timestamp;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

const CONFIRM_CONTEXT: &[u8] = b"status-confirm";
const UNSUBSCRIBE_CONTEXT: &[u8] = b"status-leave";

/// A subscription that has been requested but not confirmed. It exists only in the confirmation
/// link, not in the database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingSubscription {
    pub page: StatusPageId,
    pub address: String,
    /// When the confirmation link expires.
    #[serde(rename = "until")]
    pub expires_at: Timestamp,
}

/// Identifies the subscription that an unsubscribe link cancels.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnsubscribeTicket {
    pub organisation: OrganisationId,
    pub subscriber: SubscriberId,
}

impl PendingSubscription {
    pub fn encrypt(&self, keys: &Keys) -> String {
        encrypt_ticket(keys, CONFIRM_CONTEXT, self)
    }

    pub fn decrypt(keys: &Keys, token: &str) -> Option<Self> {
        decrypt_ticket(keys, CONFIRM_CONTEXT, token)
    }
}

impl UnsubscribeTicket {
    pub fn encrypt(&self, keys: &Keys) -> String {
        encrypt_ticket(keys, UNSUBSCRIBE_CONTEXT, self)
    }

    pub fn decrypt(keys: &Keys, token: &str) -> Option<Self> {
        decrypt_ticket(keys, UNSUBSCRIBE_CONTEXT, token)
    }
}

fn encrypt_ticket<T: Serialize>(keys: &Keys, context: &[u8], ticket: &T) -> String {
    // Serialising the token's payload to JSON can't fail, because it contains no maps.
    let plaintext = serde_json::to_vec(ticket).unwrap_or_default();
    URL_SAFE_NO_PAD.encode(keys.encrypt_deterministic(context, &plaintext))
}

fn decrypt_ticket<T: DeserializeOwned>(keys: &Keys, context: &[u8], token: &str) -> Option<T> {
    let plaintext = keys.decrypt(context, &URL_SAFE_NO_PAD.decode(token).ok()?).ok()?;
    serde_json::from_slice(&plaintext).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subscription_token_decrypts_only_with_matching_type_and_key() {
        let keys = Keys::generate(&mut hyperverge_control_base::clock::rng());
        let pending = PendingSubscription {
            page: StatusPageId::nil(),
            address: "a@b.example".into(),
            expires_at: Timestamp::from_millis(7),
        };
        let unsubscribe_ticket = UnsubscribeTicket {
            organisation: OrganisationId::nil(),
            subscriber: SubscriberId::max(),
        };
        let confirm_token = pending.encrypt(&keys);
        let unsubscribe_token = unsubscribe_ticket.encrypt(&keys);
        assert_eq!(PendingSubscription::decrypt(&keys, &confirm_token), Some(pending));
        assert_eq!(UnsubscribeTicket::decrypt(&keys, &unsubscribe_token), Some(unsubscribe_ticket));
        assert_eq!(
            (
                PendingSubscription::decrypt(&keys, &unsubscribe_token),
                UnsubscribeTicket::decrypt(&keys, &confirm_token)
            ),
            (None, None)
        );
        assert_eq!(
            UnsubscribeTicket::decrypt(
                &Keys::generate(&mut hyperverge_control_base::clock::rng()),
                &unsubscribe_token
            ),
            None
        );
    }
}
