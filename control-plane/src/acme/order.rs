//! Obtains one certificate from the CA.
//!
//! Like other outgoing requests, these honour `[egress] proxy` and `[tls] ca_file`.

use super::resolver::{ChallengeResponse, Resolver};
use super::storage::{self, IssuedCertificate};
use crate::limits::ACME_ORDER_TIMEOUT;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, Full};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_services::notify;
use hyperverge_control_services::shared::Shared;
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeHandle, ChallengeType,
    Error as AcmeError, HttpClient, Identifier, NewAccount, NewOrder, Order, OrderStatus, Problem,
    RetryPolicy,
};
use rcgen::{CertificateParams, CustomExtension, KeyPair};
use rustls::sign::CertifiedKey;
use rustls_pki_types::PrivateKeyDer;
use std::sync::Arc;

const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(ACME_ORDER_TIMEOUT);

/// The reason that an order failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum OrderError {
    #[error(
        "the CA is unreachable ({0}). Check acme.directory_url and this host's outbound access"
    )]
    Unreachable(String),
    #[error(
        "the CA could not validate the domain ({0}). Check that its DNS records point to this \
         host, and that port 443 or 80 is open"
    )]
    Validation(String),
    #[error("the CA rejected the request: {0}")]
    Rejected(String),
    #[error("unexpected response from the CA ({0}). Check acme.directory_url")]
    Protocol(String),
    #[error("the CA did not complete the order in time")]
    Timeout,
    #[error("cannot write to acme.storage_dir ({0}). Check its permissions and free space")]
    Storage(#[from] std::io::Error),
    #[error("failed to generate the challenge certificate: {0}")]
    Generate(#[from] rcgen::Error),
    #[error("failed to load the challenge key: {0}")]
    Key(#[from] rustls::Error),
}

impl From<AcmeError> for OrderError {
    fn from(error: AcmeError) -> Self {
        match error {
            AcmeError::Api(problem) => Self::Rejected(describe(&problem)),
            AcmeError::Other(error) => Self::Unreachable(error.to_string()),
            AcmeError::Timeout(_) => Self::Timeout,
            other => Self::Protocol(other.to_string()),
        }
    }
}

fn describe(problem: &Problem) -> String {
    problem.detail.clone().unwrap_or_else(|| problem.to_string())
}

/// Orders a certificate for `domain`, and stores it.
pub(super) async fn obtain(
    shared: &Arc<Shared>,
    resolver: &Resolver,
    domain: &str,
    challenge_type: ChallengeType,
) -> Result<IssuedCertificate, OrderError> {
    let settings = shared.settings();
    storage::ensure_writable(&settings.acme_dir())?;

    let issue = async {
        let mut order = new_order(shared, &settings, domain).await?;
        start_challenge(&mut order, resolver, domain, challenge_type).await?;
        wait_for_validation(&mut order).await?;
        let key = order.finalize().await?;
        let chain = order.poll_certificate(&POLLING).await?;
        IssuedCertificate::new(&settings.acme.directory_url, &key, &chain)
            .ok_or_else(|| OrderError::Protocol("invalid certificate".into()))
    };
    let result = tokio::time::timeout(ACME_ORDER_TIMEOUT, issue).await;
    resolver.challenge.send_replace(None);

    let certificate = result.map_err(|_| OrderError::Timeout)??;
    storage::write(&settings.acme_certificate_path(domain), certificate.pem.as_bytes())?;
    Ok(certificate)
}

/// Creates an order with the stored account, or with a new one if the CA doesn't recognise it.
async fn new_order(
    shared: &Arc<Shared>,
    settings: &Settings,
    domain: &str,
) -> Result<Order, OrderError> {
    let acme = &settings.acme;
    // The ACME client panics on a URL that `Uri` rejects.
    acme.directory_url.parse::<http::Uri>().map_err(AcmeError::from)?;
    let builder = || Account::builder_with_http(Box::new(CaClient(shared.clone())));
    let identifiers = [Identifier::Dns(domain.to_owned())];
    let request = NewOrder::new(&identifiers);

    let path = storage::account_path(settings);
    if let Some(credentials) = storage::load_account(&path) {
        let account = builder().from_credentials(credentials).await?;
        // A declared replacement can be exempt from rate limits. It fails if the CA lacks ARI, or
        // issued the certificate to another account.
        let current = IssuedCertificate::load(&settings.acme_certificate_path(domain));
        if let Some(id) = current.as_ref().and_then(IssuedCertificate::id)
            && let Ok(order) = account.new_order(&NewOrder::new(&identifiers).replaces(id)).await
        {
            return Ok(order);
        }
        match account.new_order(&request).await {
            Err(AcmeError::Api(problem)) if is_account_invalid(&problem) => {}
            result => return Ok(result?),
        }
    }

    let contact = (!acme.email.is_empty()).then(|| format!("mailto:{}", acme.email.trim()));
    let contact = contact.as_deref();
    let registration = NewAccount {
        contact: contact.as_slice(),
        terms_of_service_agreed: true,
        only_return_existing: false,
    };
    let (account, credentials) =
        builder().create(&registration, acme.directory_url.clone(), None).await?;
    storage::write(&path, &serde_json::to_vec(&credentials).map_err(AcmeError::from)?)?;
    Ok(account.new_order(&request).await?)
}

fn is_account_invalid(problem: &Problem) -> bool {
    let kind = problem.r#type.as_deref().and_then(|urn| urn.rsplit(':').next());
    matches!(kind, Some("accountDoesNotExist" | "unauthorized"))
}

async fn start_challenge(
    order: &mut Order,
    resolver: &Resolver,
    domain: &str,
    challenge_type: ChallengeType,
) -> Result<(), OrderError> {
    let mut authorizations = order.authorizations();
    let Some(mut authorization) = authorizations.next().await.transpose()? else { return Ok(()) };
    // The CA may reuse an earlier validation.
    if authorization.status != AuthorizationStatus::Pending {
        return Ok(());
    }

    let unsupported = format!("the CA does not offer the {challenge_type:?} challenge");
    let mut challenge =
        authorization.challenge(challenge_type).ok_or(OrderError::Validation(unsupported))?;
    resolver.challenge.send_replace(Some(build_response(domain, &challenge)?));
    challenge.set_ready().await.map_err(validation_error)
}

fn build_response(
    domain: &str,
    challenge: &ChallengeHandle<'_>,
) -> Result<ChallengeResponse, OrderError> {
    let key_authorization = challenge.key_authorization();
    let mut params = CertificateParams::new([domain.to_owned()])?;
    params.custom_extensions =
        vec![CustomExtension::new_acme_identifier(key_authorization.digest().as_ref())];
    let key_pair = KeyPair::generate()?;
    let chain = vec![params.self_signed(&key_pair)?.der().clone()];
    let private_key = PrivateKeyDer::Pkcs8(key_pair.serialize_der().into());
    let signing_key = rustls::crypto::ring::sign::any_supported_type(&private_key)?;

    Ok(ChallengeResponse {
        token: challenge.token.clone(),
        key_authorization: key_authorization.as_str().to_owned(),
        certificate: Arc::new(CertifiedKey::new(chain, signing_key)),
    })
}

async fn wait_for_validation(order: &mut Order) -> Result<(), OrderError> {
    if order.poll_ready(&POLLING).await.map_err(validation_error)? == OrderStatus::Ready {
        return Ok(());
    }

    // Let's Encrypt gives the reason in the challenge, not in the order.
    let mut authorizations = order.authorizations();
    let mut reason = None;
    if let Some(mut authorization) = authorizations.next().await.transpose()? {
        let challenges = &authorization.refresh().await?.challenges;
        reason = challenges.iter().find_map(|challenge| challenge.error.as_ref()).map(describe);
    }
    Err(OrderError::Validation(reason.unwrap_or_else(|| "no reason given".into())))
}

fn validation_error(error: AcmeError) -> OrderError {
    match error {
        AcmeError::Api(problem) => OrderError::Validation(describe(&problem)),
        other => other.into(),
    }
}

struct CaClient(Arc<Shared>);

impl HttpClient for CaClient {
    fn request(
        &self,
        request: http::Request<BodyWrapper<Bytes>>,
    ) -> BoxFuture<'static, Result<BytesResponse, AcmeError>> {
        let shared = self.0.clone();
        Box::pin(async move {
            let (parts, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let request = http::Request::from_parts(parts, body.to_bytes().to_vec());
            let response = notify::fetch(&shared, request).await;
            let response = response.map_err(|error| AcmeError::Other(Box::new(error)))?;
            Ok(BytesResponse::from(response.map(Full::<Bytes>::from)))
        })
    }
}
