//! Detects monitor settings that are well formed but unusable by agents, such as a private key that
//! doesn't match its certificate.
//!
//! Only new or changed values are rejected. A value that is already stored remains allowed.

use hyperverge_control_core::heartbeat;
use hyperverge_control_core::secrets::named::is_reference;
use hyperverge_protocol::expression::Expression;
use hyperverge_protocol::limits::MAX_ASSERTIONS;
use hyperverge_protocol::monitor::{MonitorSpec, TlsOptions};
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_trust::{PemError, Roots, parse_certificates};
use rustls::sign::CertifiedKey;
use rustls::{Error, InconsistentKeys};
use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::PemObject;

/// Returns a validation error for each unusable value in `spec`, ignoring values that are unchanged
/// from `stored_spec`.
pub fn validate(spec: &MonitorSpec, stored_spec: Option<&MonitorSpec>) -> Vec<FieldProblem> {
    let client_identity = |spec: &MonitorSpec| (spec.tls.certificate.clone(), spec.tls.key.clone());
    let mut errors = heartbeat::validate_schedule(spec);
    let is_secret_reference = spec.tls.key.as_deref().is_some_and(is_reference);
    if !is_secret_reference
        && stored_spec.is_none_or(|stored| client_identity(stored) != client_identity(spec))
    {
        errors.extend(validate_tls_key(spec));
    }

    if stored_spec.is_none_or(|stored| stored.tls.ca != spec.tls.ca) {
        errors.extend(validate_ca_certificates(&spec.tls));
    }

    errors.extend(validate_assertions("assert", |spec| &spec.assert, spec, stored_spec));
    errors.extend(validate_assertions("warn.assert", |spec| &spec.warn.assert, spec, stored_spec));
    errors
}

/// Checks the types in the new expressions of `field`, which `sources` reads from a monitor.
fn validate_assertions(
    field: &str,
    sources: fn(&MonitorSpec) -> &[String],
    spec: &MonitorSpec,
    stored_spec: Option<&MonitorSpec>,
) -> Vec<FieldProblem> {
    let mut errors = Vec::new();
    for (index, source) in sources(spec).iter().enumerate().take(MAX_ASSERTIONS) {
        let is_new = stored_spec.is_none_or(|stored| !sources(stored).contains(source));
        if !is_new {
            continue;
        }
        let expression = Expression::parse(source, spec.kind).ok();
        let type_mismatch = expression.and_then(|expression| expression.find_type_mismatch());
        let field = format!("{field}[{index}]");
        errors.extend(type_mismatch.map(|mismatch| FieldProblem::new(field, mismatch.to_string())));
    }
    errors
}

/// Checks that `tls.key` matches `tls.certificate`. The other TLS settings are validated elsewhere.
pub fn validate_tls_key(spec: &MonitorSpec) -> Vec<FieldProblem> {
    validate_client_certificate(&spec.tls).into_iter().collect()
}

fn validate_client_certificate(tls: &TlsOptions) -> Option<FieldProblem> {
    let certificate = tls.certificate.as_ref()?;
    let key = tls.key.as_ref()?;
    let chain = parse_certificates(certificate.as_bytes())?;
    let unsupported_key_message =
        "must be an unencrypted RSA, ECDSA (P-256, P-384) or Ed25519 private key";
    let Ok(key) = PrivateKeyDer::from_pem_slice(key.as_bytes()) else {
        return Some(FieldProblem::new("tls.key", unsupported_key_message));
    };

    match CertifiedKey::from_der(chain, key, &hyperverge_trust::crypto_provider()) {
        Ok(_) => None,
        Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => Some(FieldProblem::new(
            "tls.key",
            "must be the private key that matches tls.certificate",
        )),
        Err(Error::InvalidCertificate(_)) => Some(FieldProblem::new(
            "tls.certificate",
            "must be a certificate chain that starts with the client certificate",
        )),
        Err(_) => Some(FieldProblem::new("tls.key", unsupported_key_message)),
    }
}

fn validate_ca_certificates(tls: &TlsOptions) -> Option<FieldProblem> {
    match Roots::default().with_pem(tls.ca.as_ref()?.as_bytes()) {
        Err(PemError::InvalidCa { number, .. }) => {
            let message = format!(
                "must contain only CA certificates; certificate {number} is not a valid CA \
                 certificate"
            );
            Some(FieldProblem::new("tls.ca", message))
        }
        // The number of certificates is validated elsewhere.
        Err(PemError::InvalidCount) | Ok(_) => None,
    }
}
