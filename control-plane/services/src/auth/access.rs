//! Access tokens, which are JWTs that are valid for 15 minutes.
//!
//! The algorithm is fixed to EdDSA, and a token can only refer to one of this installation's keys.
//! `jsonwebtoken` validates the format, issuer, audience and expiry. Signatures are strictly
//! verified by a custom crypto provider based on `ed25519-dalek`, because the library's built-in
//! provider also includes RSA and older curves.

use ed25519_dalek::{Signature, SigningKey, VerifyingKey};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{OrganisationId, SessionId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::identity;
use jsonwebtoken::crypto::{CryptoProvider, JwtSigner, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error, ErrorKind};
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How long an access token is valid.
pub const LIFETIME: Duration = Duration::from_secs(15 * 60);
const ISSUER: &str = "hyperverge";
const AUDIENCE: &str = "hyperverge-api";
/// Allowed clock skew between replicas, in seconds.
const LEEWAY_SECS: u64 = 5;
/// Maximum length of an encoded token.
const MAX_TOKEN_BYTES: usize = 2_048;

/// The claims in an access token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    pub iss: String,
    pub aud: String,
    /// When the token was issued, in seconds since the Unix epoch.
    pub iat: u64,
    pub exp: u64,
    /// The user's ID.
    pub sub: UserId,
    /// The ID of the user's organisation.
    pub org: OrganisationId,
    pub role: Role,
    /// The user's generation counter when the token was issued. Incrementing the counter revokes
    /// the token.
    #[serde(rename = "gen")]
    pub generation: i64,
    /// The session ID, which identifies the token's refresh token family.
    pub sid: SessionId,
}

/// An error from issuing or verifying an access token.
#[derive(Debug, thiserror::Error)]
pub enum AccessError {
    #[error("failed to create an access token")]
    Encode(#[source] Error),
    #[error("the access token has expired")]
    Expired,
    #[error("the access token is not valid for this installation")]
    Invalid,
}

/// Issues and verifies access tokens using the session keys.
#[derive(Debug)]
pub struct AccessTokens {
    keys: Keys,
    validation: Validation,
}

impl AccessTokens {
    /// Creates an issuer that signs with the session keys in `keys`.
    pub fn new(keys: Keys) -> Self {
        // This only fails if the provider is already installed.
        let _already_installed = PROVIDER.install_default().is_err();
        let mut validation = Validation::new(Algorithm::EdDSA);
        validation.set_issuer(&[ISSUER]);
        validation.set_audience(&[AUDIENCE]);
        validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);
        validation.leeway = LEEWAY_SECS;
        Self { keys, validation }
    }

    /// Issues a token for a signed-in user. `now` must be the wall-clock time.
    pub fn issue(
        &self,
        organisation: OrganisationId,
        user: UserId,
        role: Role,
        generation: i64,
        session_id: SessionId,
        now: Timestamp,
    ) -> Result<String, AccessError> {
        let iat = u64::try_from(now.as_secs()).unwrap_or(0);
        let claims = Claims {
            iss: ISSUER.into(),
            aud: AUDIENCE.into(),
            iat,
            exp: iat + LIFETIME.as_secs(),
            sub: user,
            org: organisation,
            role,
            generation,
            sid: session_id,
        };

        let mut header = Header::new(Algorithm::EdDSA);
        let key = self.keys.session_key();
        header.kid = Some(identity::fingerprint(&key).short());
        // Despite the constructor's name, these bytes aren't DER. The library passes them unchanged
        // to `PROVIDER`, which expects a raw key.
        let encoding_key = EncodingKey::from_ed_der(key.as_bytes());
        jsonwebtoken::encode(&header, &claims, &encoding_key).map_err(AccessError::Encode)
    }

    /// Verifies a token and returns its claims. The caller must check that the account still
    /// exists.
    pub fn verify(&self, token: &str) -> Result<Claims, AccessError> {
        if token.len() > MAX_TOKEN_BYTES {
            return Err(AccessError::Invalid);
        }

        let key_id = jsonwebtoken::decode_header(token).ok().and_then(|header| header.kid);
        let key = key_id.and_then(|id| self.keys.session_public_key(&id));
        let decoding_key = DecodingKey::from_ed_der(key.ok_or(AccessError::Invalid)?.as_bytes());
        let data = jsonwebtoken::decode::<Claims>(token, &decoding_key, &self.validation).map_err(
            |error| match error.kind() {
                ErrorKind::ExpiredSignature => AccessError::Expired,
                _ => AccessError::Invalid,
            },
        )?;
        // A token from a time when the clock was ahead would last until that time really comes.
        if data.claims.iat > jsonwebtoken::get_current_timestamp() + LIFETIME.as_secs() {
            return Err(AccessError::Expired);
        }
        Ok(data.claims)
    }
}

static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: |algorithm, key| {
        require_eddsa(*algorithm)?;
        let seed = key.as_bytes().try_into();
        let seed = seed.map_err(|_| Error::from(ErrorKind::InvalidEddsaKey))?;
        Ok(Box::new(Signer(SigningKey::from_bytes(seed))))
    },
    verifier_factory: |algorithm, key| {
        require_eddsa(*algorithm)?;
        let key = identity::public_key(key.try_get_as_bytes()?)
            .map_err(|_| Error::from(ErrorKind::InvalidEddsaKey))?;
        Ok(Box::new(Verifier(key)))
    },
    key_utils: KeyUtils::new_unimplemented(),
};

fn require_eddsa(algorithm: Algorithm) -> Result<(), Error> {
    if algorithm == Algorithm::EdDSA { Ok(()) } else { Err(ErrorKind::InvalidAlgorithm.into()) }
}

struct Signer(SigningKey);

impl signature::Signer<Vec<u8>> for Signer {
    fn try_sign(&self, message: &[u8]) -> Result<Vec<u8>, signature::Error> {
        Ok(self.0.sign(message).to_bytes().to_vec())
    }
}

impl JwtSigner for Signer {
    fn algorithm(&self) -> Algorithm {
        Algorithm::EdDSA
    }
}

struct Verifier(VerifyingKey);

impl signature::Verifier<Vec<u8>> for Verifier {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), signature::Error> {
        let signature = Signature::from_slice(signature).map_err(|_| signature::Error::new())?;
        self.0.verify_strict(message, &signature).map_err(|_| signature::Error::new())
    }
}

impl JwtVerifier for Verifier {
    fn algorithm(&self) -> Algorithm {
        Algorithm::EdDSA
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::Engine;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;
    use hyperverge_control_core::time::TimeDelta;
    use uuid::Uuid;

    fn seeded_issuer(seed: u8) -> AccessTokens {
        AccessTokens::new(Keys::generate(
            &mut <rand::rngs::StdRng as rand::SeedableRng>::from_seed([seed; 32]),
        ))
    }

    fn issue(tokens: &AccessTokens, now: Timestamp) -> String {
        let id = Uuid::from_u128(7);
        tokens
            .issue(
                OrganisationId::from_uuid(id),
                UserId::from_uuid(id),
                Role::Editor,
                3,
                SessionId::from_uuid(id),
                now,
            )
            .expect("issues")
    }

    #[test]
    fn claims_round_trip() {
        let tokens = seeded_issuer(1);
        let claims =
            tokens.verify(&issue(&tokens, hyperverge_control_base::clock::wall())).expect("good");
        assert_eq!((claims.role, claims.generation), (Role::Editor, 3));
        assert_eq!(claims.exp - claims.iat, 900);
    }

    #[test]
    fn expired_token_is_rejected() {
        let tokens = seeded_issuer(1);
        let expired_token =
            issue(&tokens, hyperverge_control_base::clock::wall() - TimeDelta::from_mins(16));
        assert!(matches!(tokens.verify(&expired_token), Err(AccessError::Expired)));
    }

    #[test]
    fn forged_and_malformed_tokens_are_rejected() {
        let issuer = seeded_issuer(1);
        let now = hyperverge_control_base::clock::wall();
        let wrong_key_token = issue(&seeded_issuer(2), now);
        let valid_token = issue(&issuer, now);
        let parts: Vec<&str> = valid_token.split('.').collect();

        let none_header = URL_SAFE_NO_PAD.encode(r#"{"alg":"none","typ":"JWT"}"#);
        let hmac_header = URL_SAFE_NO_PAD.encode(r#"{"alg":"HS256","typ":"JWT"}"#);
        let claims = URL_SAFE_NO_PAD.decode(parts[1]).expect("base64");
        let tampered = String::from_utf8(claims).expect("text").replace("editor", "owner");
        let tampered = URL_SAFE_NO_PAD.encode(tampered);

        for token in [
            wrong_key_token,
            format!("{none_header}.{}.", parts[1]),
            format!("{hmac_header}.{}.{}", parts[1], parts[2]),
            format!("{}.{tampered}.{}", parts[0], parts[2]),
            format!("{}.{}.", parts[0], parts[1]),
            String::new(),
            "x".repeat(10_000),
        ] {
            assert!(matches!(issuer.verify(&token), Err(AccessError::Invalid)), "{token}");
        }
    }
}
