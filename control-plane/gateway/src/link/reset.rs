//! Lets agents detect a gateway restart immediately.
//!
//! After a crash, the new process doesn't recognise existing connections, so agents would keep
//! sending until their idle timeout. QUIC's stateless reset (RFC 9000, section 10.3) solves this,
//! provided that both processes use the same reset tokens and connection ID key. These are
//! therefore derived from the persistent link key.
//!
//! Replicas that share a link key can reset each other's connections. Only an on-path attacker
//! could exploit this, and they could already drop the agent's packets. If a load balancer moves an
//! agent to another replica, the reset correctly makes the agent reconnect.

use ed25519_dalek::SigningKey;
use hmac::{Hmac, KeyInit, Mac};
use quinn::EndpointConfig;
use quinn::crypto::{CryptoError, HmacKey};
use quinn_proto::HashedConnectionIdGenerator;
use sha2::{Digest, Sha256};
use std::sync::Arc;

const RESET_KEY_LABEL: &[u8] = b"hyperverge link stateless reset key\0";
const CID_KEY_LABEL: &[u8] = b"hyperverge link connection ids\0";

/// Returns an endpoint configuration that can recognise and reset a previous process's connections.
pub(super) fn endpoint_config(link_key: &SigningKey) -> EndpointConfig {
    let mut config = EndpointConfig::new(Arc::new(ResetKey(derive_key(link_key, RESET_KEY_LABEL))));
    let link_key = link_key.clone();
    config.cid_generator(move || Box::new(cid_generator(&link_key)));
    config
}

fn cid_generator(link_key: &SigningKey) -> HashedConnectionIdGenerator {
    let key = derive_key(link_key, CID_KEY_LABEL);
    let key = key.first_chunk().copied().map(u64::from_le_bytes).unwrap_or_default();
    HashedConnectionIdGenerator::from_key(key)
}

fn derive_key(link_key: &SigningKey, label: &[u8]) -> [u8; 32] {
    Sha256::new().chain_update(label).chain_update(link_key.as_bytes()).finalize().into()
}

/// The HMAC-SHA256 key used to generate stateless reset tokens.
struct ResetKey([u8; 32]);

impl ResetKey {
    fn mac(&self, data: &[u8]) -> Hmac<Sha256> {
        let mut mac =
            Hmac::<Sha256>::new_from_slice(&self.0).expect("HMAC takes a key of any length");
        mac.update(data);
        mac
    }
}

impl HmacKey for ResetKey {
    fn sign(&self, data: &[u8], out: &mut [u8]) {
        out.copy_from_slice(&self.mac(data).finalize().into_bytes());
    }

    fn signature_len(&self) -> usize {
        32
    }

    fn verify(&self, data: &[u8], signature: &[u8]) -> Result<(), CryptoError> {
        self.mac(data).verify_slice(signature).map_err(|_| CryptoError)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quinn::ConnectionIdGenerator;

    #[test]
    fn stateless_reset_tokens_are_derived_from_server_key() {
        let key = SigningKey::from_bytes(&[1; 32]);
        let other_key = SigningKey::from_bytes(&[2; 32]);
        let token = |link_key: &SigningKey| {
            let mut token = [0; 32];
            ResetKey(derive_key(link_key, RESET_KEY_LABEL)).sign(b"connection", &mut token);
            token
        };
        assert_eq!(token(&key), token(&SigningKey::from_bytes(&[1; 32])));
        assert_ne!(token(&key), token(&other_key));
        assert!(
            ResetKey(derive_key(&key, RESET_KEY_LABEL)).verify(b"connection", &token(&key)).is_ok()
        );
        assert!(
            ResetKey(derive_key(&key, RESET_KEY_LABEL))
                .verify(b"connection", &token(&other_key))
                .is_err()
        );
    }

    #[test]
    fn connection_ids_remain_valid_after_restart() {
        let link_key = SigningKey::from_bytes(&[1; 32]);
        let id = cid_generator(&link_key).generate_cid();
        assert!(cid_generator(&link_key).validate(&id).is_ok());
        assert!(cid_generator(&SigningKey::from_bytes(&[2; 32])).validate(&id).is_err());
    }
}
