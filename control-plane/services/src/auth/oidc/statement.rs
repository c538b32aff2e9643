//! Collects a user's claims from the ID token, the UserInfo endpoint and token refresh responses.

use super::OidcError;
use super::linking::is_valid_subject;
use super::provider::{Provider, http_client};
use crate::limits::SSO_CONFIRMATION_TTL;
use crate::notify::fetch;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hyperverge_control_base::clock;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_core::people::{Claims, EmailVerification, GroupsClaim};
use openidconnect::core::{CoreIdToken, CoreTokenResponse};
use openidconnect::{
    Nonce, NonceVerifier, OAuth2TokenResponse, RefreshToken, RequestTokenError, TokenResponse,
};
use serde_json::Value;
use tracing::warn;

/// OAuth error codes that mean the provider has rejected the user. Other codes, such as
/// `invalid_client`, indicate a problem on our side.
const USER_REJECTION_CODES: [&str; 4] =
    ["invalid_grant", "access_denied", "interaction_required", "admin_policy_enforced"];
/// Prefixes of the error descriptions with which Zitadel rejects a user. It uses the generic
/// `invalid_request` code.
const ZITADEL_REJECTION_PREFIXES: [&str; 2] = ["Errors.OIDCSession.", "Errors.User."];

/// The identity and claims that the provider asserted at sign-in.
#[expect(missing_debug_implementations, reason = "it holds a refresh token")]
pub struct IdentityAssertion {
    pub subject: String,
    pub(crate) claims: Claims,
    pub(crate) refresh_token: Option<String>,
}

impl Provider {
    /// Verifies an ID token, and returns its subject and its claims as JSON.
    pub(super) fn verify_id_token(
        &self,
        token: &CoreIdToken,
        nonce: impl NonceVerifier,
    ) -> Result<(String, Value), OidcError> {
        let verifier = self.client.id_token_verifier().set_other_audience_verifier_fn(|_| true);
        let claims = token
            .claims(&verifier, nonce)
            .map_err(|error| OidcError::InvalidIdToken(error_chain(&error)))?;
        let is_authorised_party =
            claims.authorized_party().is_some_and(|party| party == self.client.client_id());
        if claims.audiences().len() > 1 && !is_authorised_party {
            return Err(OidcError::WrongAuthorizedParty);
        }

        let subject = claims.subject().as_str();
        if !is_valid_subject(subject) {
            return Err(OidcError::InvalidSubject);
        }
        Ok((subject.to_owned(), unverified_claims(&token.to_string())))
    }

    /// Reads the claims from an ID token, fetching any missing claims from the UserInfo endpoint.
    pub(super) async fn collect_claims(
        &self,
        response: &CoreTokenResponse,
        subject: &str,
        id_token: Option<Value>,
    ) -> Claims {
        let groups_claim = &self.settings.groups_claim;
        // Some providers list groups only in the ID token. Without that token, a missing claim
        // doesn't prove that the user has no groups.
        let mut is_complete = id_token.is_some();
        let mut sources = Vec::from_iter(id_token);

        let Claims { email: address, groups, .. } = Claims::parse(&sources, groups_claim, false);
        let has_address = address.is_some_and(|email| {
            matches!(
                email.verification,
                EmailVerification::Verified | EmailVerification::Unverified
            )
        });
        let needs_groups = !self.settings.groups.is_empty() || !self.settings.teams.is_empty();
        let has_groups = !needs_groups || groups != GroupsClaim::Unavailable;
        if !(has_address && has_groups)
            && let Some(url) = self.client.user_info_url()
        {
            match self
                .fetch_user_info(url.as_str(), response.access_token().secret(), subject)
                .await
            {
                Ok(info) => sources.push(info),
                Err(error) => {
                    warn!(error = error.to_string(), "OIDC UserInfo request failed");
                    is_complete = false;
                }
            }
        }
        Claims::parse(&sources, groups_claim, is_complete)
    }

    /// Fetches UserInfo as raw JSON. The library's client isn't used, because it rejects the whole
    /// response if a standard claim has an unexpected type.
    async fn fetch_user_info(
        &self,
        url: &str,
        access_token: &str,
        subject: &str,
    ) -> Result<Value, OidcError> {
        let request = http::Request::get(url)
            .header(http::header::AUTHORIZATION, format!("Bearer {access_token}"))
            .header(http::header::ACCEPT, "application/json");
        let request = request.body(Vec::new())?;
        let response = fetch(&self.shared, request).await?;
        if !response.status().is_success() {
            return Err(OidcError::UserInfoStatus(response.status()));
        }

        let info: Value =
            serde_json::from_slice(response.body()).map_err(|_| OidcError::UserInfoNotJson)?;
        if info["sub"] == subject { Ok(info) } else { Err(OidcError::UserInfoSubjectMismatch) }
    }

    /// Redeems a refresh token. Returns `None` if the provider rejects the user.
    pub(super) async fn refresh(
        &self,
        token: String,
    ) -> Result<Option<CoreTokenResponse>, OidcError> {
        let token = RefreshToken::new(token);
        let request = self.client.exchange_refresh_token(&token)?;
        match request.request_async(&http_client(self.shared.clone())).await {
            Ok(response) => Ok(Some(response)),
            Err(RequestTokenError::ServerResponse(error))
                if USER_REJECTION_CODES.contains(&error.error().as_ref())
                    || error.error_description().is_some_and(|description| {
                        ZITADEL_REJECTION_PREFIXES
                            .iter()
                            .any(|prefix| description.starts_with(prefix))
                    }) =>
            {
                Ok(None)
            }
            Err(error) => Err(OidcError::TokenRequest(error_chain(&error))),
        }
    }

    /// Verifies a token refresh response and returns the user's claims.
    pub(super) async fn refreshed_claims(
        &self,
        response: &CoreTokenResponse,
        subject: &str,
    ) -> Result<Claims, OidcError> {
        let any_nonce = |_: Option<&Nonce>| Ok(());
        let verified_token =
            response.id_token().map(|token| self.verify_id_token(token, any_nonce)).transpose()?;
        if verified_token.as_ref().is_some_and(|(token_subject, _)| token_subject != subject) {
            return Err(OidcError::IdTokenSubjectMismatch);
        }
        Ok(self.collect_claims(response, subject, verified_token.map(|(_, claims)| claims)).await)
    }
}

/// Returns `false` if the refresh token states that it expires before the next daily check.
///
/// Without `offline_access`, Keycloak issues 30-minute tokens, whose expiry would be mistaken for
/// the user having been removed.
pub(super) fn is_long_lived(refresh_token: &str) -> bool {
    let expires_at =
        unverified_claims(refresh_token)["exp"].as_i64().filter(|seconds| *seconds > 0);
    expires_at.is_none_or(|seconds| {
        seconds.saturating_mul(1_000) > (clock::wall() + SSO_CONFIRMATION_TTL).as_millis()
    })
}

/// Decodes a JWT's claims without verifying its signature. Returns `Value::Null` if `token` isn't a
/// JWT.
fn unverified_claims(token: &str) -> Value {
    let payload = token.split('.').nth(1).unwrap_or_default();
    let bytes = URL_SAFE_NO_PAD.decode(payload).unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}
