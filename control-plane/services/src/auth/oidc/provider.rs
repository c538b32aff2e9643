//! OpenID Connect discovery, authorisation requests and code exchange.

use super::OidcError;
use super::statement::IdentityAssertion;
use crate::limits::SSO_FLOW_TIMEOUT;
use crate::notify::{FetchError, fetch};
use crate::shared::Shared;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::OidcSettings;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_core::ids::{OrganisationId, SessionId, UserId};
use hyperverge_control_core::people::OfflineAccess;
use hyperverge_control_core::time::Timestamp;
use openidconnect::core::{CoreAuthenticationFlow, CoreClient, CoreProviderMetadata};
use openidconnect::{
    AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet, EndpointNotSet,
    EndpointSet, HttpRequest, HttpResponse, IssuerUrl, Nonce, OAuth2TokenResponse,
    PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RequestTokenError, Scope, TokenResponse,
};
use serde::{Deserialize, Serialize};
use std::pin::Pin;
use std::sync::Arc;
use tracing::warn;

const OFFLINE_SCOPE: &str = "offline_access";

/// The state of a sign-in in progress, stored encrypted in the browser while the user is at the
/// provider.
#[derive(Debug, Serialize, Deserialize)]
pub struct AuthFlowState {
    state: String,
    nonce: String,
    verifier: String,
    #[serde(rename = "began_at")]
    started_at: Timestamp,
    /// The organisation, user and session IDs when linking an account, or `None` for a normal
    /// sign-in.
    #[serde(rename = "linking")]
    pub account_to_link: Option<(OrganisationId, UserId, SessionId)>,
    #[serde(default)]
    pub offline_access: OfflineAccess,
}

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

type ResponseFuture = Pin<Box<dyn Future<Output = Result<HttpResponse, FetchError>> + Send>>;

/// An identity provider whose endpoints and keys have been discovered.
#[derive(Debug)]
pub struct Provider {
    pub settings: OidcSettings,
    pub(super) client: Client,
    pub(super) shared: Arc<Shared>,
    has_offline_scope: bool,
}

pub(super) fn http_client(
    shared: Arc<Shared>,
) -> impl Fn(HttpRequest) -> ResponseFuture + Send + Sync + 'static {
    move |request| {
        let shared = shared.clone();
        Box::pin(async move { fetch(&shared, request).await })
    }
}

impl Provider {
    /// Fetches the configured provider's endpoints and keys, logging any error.
    pub async fn discover(shared: &Arc<Shared>) -> Result<Self, OidcError> {
        let all_settings = shared.settings();
        let settings = all_settings.oidc.clone();
        let log_error = |error: &dyn std::error::Error| {
            let error = error_chain(error);
            warn!(issuer = settings.issuer, error, "OIDC discovery failed");
            OidcError::Discovery(error)
        };

        let issuer = IssuerUrl::new(settings.issuer.clone()).map_err(|error| log_error(&error))?;
        let metadata =
            CoreProviderMetadata::discover_async(issuer, &http_client(shared.clone())).await;
        let metadata = metadata.map_err(|error| log_error(&error))?;

        let mut scopes = metadata.scopes_supported().into_iter().flatten();
        let has_offline_scope = scopes.any(|scope| scope.as_str() == OFFLINE_SCOPE);

        let secret = settings.client_secret.expose();
        let secret = (!secret.is_empty()).then(|| ClientSecret::new(secret.to_owned()));
        let base_url = all_settings.server.public_url.trim_end_matches('/');
        let redirect_url = RedirectUrl::new(format!("{base_url}/api/v1/auth/oidc/callback"));
        let redirect_url = redirect_url.map_err(|error| log_error(&error))?;
        let client_id = ClientId::new(settings.client_id.clone());
        let client = CoreClient::from_provider_metadata(metadata, client_id, secret)
            .set_redirect_uri(redirect_url);
        Ok(Self { settings, client, shared: shared.clone(), has_offline_scope })
    }

    /// Starts a sign-in. Returns the authorisation URL and the state that the browser must keep
    /// until the callback.
    pub fn start_flow(&self, offline_access: OfflineAccess) -> (String, AuthFlowState) {
        let is_offered = self.has_offline_scope || self.settings.is_google();
        let offline_access = if is_offered && self.settings.offline_access {
            offline_access
        } else {
            OfflineAccess::Omitted
        };
        let (scopes, parameters) = self.authorisation_options(offline_access);

        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let flow = CoreAuthenticationFlow::AuthorizationCode;
        let mut request = self
            .client
            .authorize_url(flow, CsrfToken::new_random, Nonce::new_random)
            .add_scopes(scopes)
            .set_pkce_challenge(challenge);
        for (name, value) in parameters {
            request = request.add_extra_param(name, value);
        }

        let (url, state, nonce) = request.url();
        let flow_state = AuthFlowState {
            state: state.secret().clone(),
            nonce: nonce.secret().clone(),
            verifier: verifier.secret().clone(),
            started_at: clock::wall(),
            account_to_link: None,
            offline_access,
        };
        (url.to_string(), flow_state)
    }

    /// Returns the configured scopes and parameters, and those that `offline_access` adds.
    fn authorisation_options(
        &self,
        offline_access: OfflineAccess,
    ) -> (Vec<Scope>, Vec<(&str, &str)>) {
        // Skip the `openid` scope, which the library always adds.
        let mut scopes = self.settings.scopes.clone();
        scopes.retain(|scope| scope != "openid");
        let configured = self.settings.parameters.iter().filter_map(|entry| entry.split_once('='));
        let mut parameters: Vec<_> =
            configured.map(|(name, value)| (name.trim(), value.trim())).collect();

        if offline_access != OfflineAccess::Omitted {
            if self.settings.is_google() {
                parameters.retain(|(name, _)| *name != "access_type");
                parameters.push(("access_type", "offline"));
            } else if !scopes.iter().any(|scope| scope == OFFLINE_SCOPE) {
                scopes.push(OFFLINE_SCOPE.to_owned());
            }
        }
        if offline_access == OfflineAccess::WithConsent {
            // The first attempt has just satisfied any configured prompt.
            parameters.retain(|(name, _)| *name != "prompt");
            parameters.push(("prompt", "consent"));
        }
        (scopes.into_iter().map(Scope::new).collect(), parameters)
    }

    /// Exchanges an authorisation code for the user's verified identity.
    pub async fn finish_flow(
        &self,
        flow_state: &AuthFlowState,
        code: String,
    ) -> Result<IdentityAssertion, OidcError> {
        let request = self
            .client
            .exchange_code(AuthorizationCode::new(code))?
            .set_pkce_verifier(PkceCodeVerifier::new(flow_state.verifier.clone()));
        let response = request.request_async(&http_client(self.shared.clone())).await;
        let response = response.map_err(|error| {
            let message = error_chain(&error);
            match error {
                RequestTokenError::ServerResponse(response) => {
                    OidcError::CodeRejected { code: response.error().as_ref().to_owned(), message }
                }
                _ => OidcError::TokenRequest(message),
            }
        })?;

        let token = response.id_token().ok_or(OidcError::MissingIdToken)?;
        let (subject, claims) =
            self.verify_id_token(token, &Nonce::new(flow_state.nonce.clone()))?;
        let claims = self.collect_claims(&response, &subject, Some(claims)).await;

        let refresh_token = response.refresh_token().map(|token| token.secret().clone());
        let refresh_token = refresh_token.filter(|token| super::statement::is_long_lived(token));
        if refresh_token.is_none() && flow_state.offline_access == OfflineAccess::WithConsent {
            warn!(
                "the SSO provider did not issue an offline refresh token, so access \
                 cannot be verified daily; allow the refresh token grant for this client"
            );
        }
        Ok(IdentityAssertion { subject, claims, refresh_token })
    }
}

impl AuthFlowState {
    /// Returns `true` if a callback's `state` parameter matches this flow and the flow hasn't
    /// expired.
    pub fn accepts_callback(&self, state: &str) -> bool {
        let age = clock::wall().saturating_since(self.started_at);
        state == self.state && age.as_millis().unsigned_abs() < SSO_FLOW_TIMEOUT.as_secs() * 1_000
    }
}
