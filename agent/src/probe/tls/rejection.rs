//! Explains why a certificate was rejected. Each failure reason corresponds to an action that an
//! operator can take.

use super::certificate::{self, describe_weakness};
use crate::probe::failure::Failure;
use crate::probe::limits;
use hyperverge_protocol::outcome::Reason;
use rustls::CertificateError as E;
use rustls_pki_types::{CertificateDer, UnixTime};
use webpki::{EndEntityCert, Error as W};
use x509_parser::certificate::X509Certificate;

/// Advice appended to failure messages about an untrusted CA.
const TRUST_HINT: &str = "; to trust it, set tls.ca or add it to the agent's system trust store";

/// The reason a certificate was rejected. `description` completes the sentence "the certificate of
/// `<host>` …".
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CertRejection {
    kind: RejectionKind,
    description: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RejectionKind {
    TargetFailure(Reason),
    /// The agent doesn't support the signature algorithm, which may be legitimate for a private CA.
    UnsupportedAlgorithm,
}

impl CertRejection {
    fn new(reason: Reason, description: impl Into<String>) -> Self {
        Self { kind: RejectionKind::TargetFailure(reason), description: description.into() }
    }

    /// Creates the rejection for an unsupported signature algorithm.
    ///
    /// The agent supports every algorithm that public CAs use, so this is a target failure unless
    /// the chain comes from a private CA.
    fn unsupported_algorithm(is_private_ca: bool) -> Self {
        if !is_private_ca {
            let description = "uses a signature algorithm that public CAs do not support";
            return Self::new(Reason::TlsHandshake, description);
        }
        let description = "uses a signature algorithm that this agent cannot verify";
        Self { kind: RejectionKind::UnsupportedAlgorithm, description: description.to_owned() }
    }

    /// Creates the rejection for a leaf that matches none of the monitor's pins.
    pub(super) fn pin_mismatch() -> Self {
        Self::new(Reason::TlsPin, "does not match any pinned fingerprint")
    }

    /// Creates the rejection for an invalid handshake signature. `is_private_ca` indicates that a
    /// private CA signed the chain.
    pub(super) fn from_signature_error(
        leaf: &CertificateDer<'_>,
        error: &E,
        is_private_ca: bool,
    ) -> Self {
        let weak_key = certificate::parse(leaf).and_then(|leaf| describe_weakness(&leaf, true));
        match (weak_key, error) {
            (Some(description), _) => Self::new(Reason::TlsWeak, description),
            (None, error) if is_unsupported_algorithm(error) => {
                Self::unsupported_algorithm(is_private_ca)
            }
            (None, _) => Self::new(
                Reason::TlsHandshake,
                "does not match the key that signed the TLS handshake",
            ),
        }
    }

    /// Creates the rejection for a chain that failed verification. `is_private_ca` indicates that a
    /// private CA signed the chain.
    pub(super) fn from_chain_error(
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        error: &E,
        now: UnixTime,
        is_private_ca: bool,
    ) -> Self {
        let chain = Chain::parse(leaf, intermediates);
        let now_secs = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        let has_expired = |cert: &X509Certificate<'_>| certificate::expiry_secs(cert) < now_secs;
        match error {
            E::ExpiredContext { .. } if !chain.0.iter().any(has_expired) => {
                Self::new(Reason::TlsExpired, "chains to a trusted CA that has expired")
            }
            E::Expired | E::ExpiredContext { .. } => {
                let issuer = chain.find_non_leaf_subject(has_expired);
                Self::new(Reason::TlsExpired, describe_problem(issuer, "has expired"))
            }
            E::NotValidYet | E::NotValidYetContext { .. } => {
                let issuer = chain.find_non_leaf_subject(|cert| {
                    cert.validity().not_before.timestamp() > now_secs
                });
                Self::new(Reason::TlsNotYetValid, describe_problem(issuer, "is not valid yet"))
            }
            E::NotValidForName => Self::new(Reason::TlsWrongHost, "does not match the host name"),
            E::NotValidForNameContext { presented, .. } => {
                Self::new(Reason::TlsWrongHost, describe_name_mismatch(presented))
            }
            E::Revoked => Self::new(Reason::TlsRevoked, "was revoked"),
            E::UnknownIssuer => chain.explain_untrusted(),
            // webpki reported a different error, but it is more useful to report that the
            // certificate is self-signed and untrusted.
            E::Other(_) if chain.is_self_signed() => chain.explain_untrusted(),
            error if is_unsupported_algorithm(error) => {
                chain.find_weakness().unwrap_or_else(|| Self::unsupported_algorithm(is_private_ca))
            }
            // Unless the chain uses a weak key or algorithm, a bad signature means that a CA has
            // changed its key but kept its name.
            E::BadSignature => chain.find_weakness().unwrap_or_else(|| {
                Self::new(Reason::TlsUnknownIssuer, "has an invalid issuer signature")
            }),
            E::InvalidPurpose => {
                let issuer = chain.find_non_leaf_subject(certificate::lacks_server_auth);
                let description = "is not valid for server authentication (extended key usage)";
                Self::new(Reason::TlsHandshake, describe_problem(issuer, description))
            }
            E::BadEncoding => chain.explain_violation(&W::BadDer),
            E::UnhandledCriticalExtension => {
                chain.explain_violation(&W::UnsupportedCriticalExtension)
            }
            E::Other(inner) => inner
                .0
                .downcast_ref()
                .map_or_else(generic_rejection, |inner| chain.explain_violation(inner)),
            _ => generic_rejection(),
        }
    }

    pub(super) fn to_failure(&self, display_name: &str) -> Failure {
        let message = format!("the certificate for {display_name} {}", self.description);
        match self.kind {
            RejectionKind::TargetFailure(reason) => Failure::target(reason, message),
            RejectionKind::UnsupportedAlgorithm => {
                Failure::unsupported(Reason::UnsupportedKind, message)
            }
        }
    }
}

/// Returns `true` if `error` indicates an unsupported signature algorithm.
fn is_unsupported_algorithm(error: &E) -> bool {
    matches!(
        error,
        E::UnsupportedSignatureAlgorithmContext { .. }
            | E::UnsupportedSignatureAlgorithmForPublicKeyContext { .. }
    )
}

/// The server's certificates, ordered from the leaf by following issuer names.
pub(super) struct Chain<'a>(Vec<X509Certificate<'a>>);

impl<'a> Chain<'a> {
    pub(super) fn parse(
        leaf: &'a CertificateDer<'_>,
        intermediates: &'a [CertificateDer<'_>],
    ) -> Self {
        let Some(leaf) = certificate::parse(leaf) else { return Self(Vec::new()) };
        let mut candidates: Vec<_> = intermediates
            .iter()
            .take(limits::MAX_CHAIN_CERTIFICATES)
            .filter_map(certificate::parse)
            .collect();

        let mut chain = vec![leaf];
        // Search for each issuer, because servers may send certificates out of order or include
        // unrelated ones.
        while let Some(last_cert) = chain.last()
            && !certificate::is_self_signed(last_cert)
            && let Some(index) = find_issuer(last_cert, &candidates)
        {
            chain.push(candidates.swap_remove(index));
        }
        Self(chain)
    }

    /// Returns the leaf certificate, or `None` if it couldn't be parsed.
    pub(super) fn leaf(&self) -> Option<&X509Certificate<'a>> {
        self.0.first()
    }

    pub(super) fn first_to_expire(&self) -> Option<&X509Certificate<'a>> {
        self.0.iter().min_by_key(|cert| certificate::expiry_secs(cert))
    }

    /// Returns `true` if the last certificate's issuer is one of `ca_subjects`.
    pub(super) fn is_issued_by_any(&self, ca_subjects: &[Vec<u8>]) -> bool {
        let issuer = self.0.last().map(|last_cert| last_cert.issuer().as_raw());
        issuer.is_some_and(|issuer| ca_subjects.iter().any(|name| name == issuer))
    }

    fn is_self_signed(&self) -> bool {
        self.leaf().is_some_and(certificate::is_self_signed)
    }

    /// Returns the subject of the first certificate that matches `predicate`, or `None` if that is
    /// the leaf or nothing matches.
    fn find_non_leaf_subject(
        &self,
        predicate: impl Fn(&X509Certificate<'_>) -> bool,
    ) -> Option<String> {
        let index = self.0.iter().position(predicate).filter(|index| *index > 0)?;
        Some(certificate::subject(&self.0[index]))
    }

    /// Explains a chain that doesn't end at a trusted CA.
    fn explain_untrusted(&self) -> CertRejection {
        let Some(last_cert) = self.0.last() else {
            return CertRejection::new(Reason::TlsHandshake, "cannot be parsed");
        };
        if !certificate::is_self_signed(last_cert) {
            let issuer = certificate::format_name(last_cert.issuer());
            // A lone leaf almost always means that an intermediate is missing. A longer chain is
            // assumed to be complete, because servers don't send the root.
            let (reason, detail) = match self.0.len() {
                1 => (
                    Reason::TlsIncompleteChain,
                    "which is missing from the server's chain and the agent's trust store",
                ),
                _ => (Reason::TlsUnknownIssuer, "an untrusted CA"),
            };
            return CertRejection::new(
                reason,
                format!("chains to {issuer:?}, {detail}{TRUST_HINT}"),
            );
        }

        if self.0.len() == 1 {
            return CertRejection::new(
                Reason::TlsSelfSigned,
                format!("is self-signed{TRUST_HINT}"),
            );
        }

        let root = certificate::subject(last_cert);
        let description = format!("chains to {root:?}, an untrusted root CA{TRUST_HINT}");
        CertRejection::new(Reason::TlsUnknownIssuer, description)
    }

    /// Explains a chain that violates one of webpki's rules.
    fn explain_violation(&self, error: &W) -> CertRejection {
        let description = match error {
            W::CertDistrusted => "has a distrusted key in its chain",
            W::EndEntityUsedAsCa => "was issued by a certificate that is not a CA",
            W::NameConstraintViolation => "violates a CA's name constraints",
            W::PathLenConstraintViolated => "violates a CA's path length constraint",
            W::MaximumPathDepthExceeded
            | W::MaximumPathBuildCallsExceeded
            | W::MaximumSignatureChecksExceeded
            | W::MaximumNameConstraintComparisonsExceeded => {
                "has too many certificates or names in its chain to verify"
            }
            W::BadDer
            | W::ExtensionValueInvalid
            | W::InvalidSerialNumber
            | W::MalformedExtensions
            | W::SignatureAlgorithmMismatch
            | W::UnsupportedCertVersion
            | W::UnsupportedCriticalExtension => return self.explain_parse_error(error),
            _ => return generic_rejection(),
        };
        CertRejection::new(Reason::TlsHandshake, description)
    }

    /// Explains a chain containing a certificate that webpki can't parse.
    fn explain_parse_error(&self, error: &W) -> CertRejection {
        let parse_error = |cert: &X509Certificate<'_>| {
            EndEntityCert::try_from(&CertificateDer::from(cert.as_raw())).err()
        };
        let first_invalid = self
            .0
            .iter()
            .enumerate()
            .find_map(|(index, cert)| Some((index, cert, parse_error(cert)?)));
        let malformed_message = "is not a valid X.509 certificate";
        let Some((index, certificate, error)) = first_invalid else {
            return match error {
                // The unparseable certificate isn't part of the chain, so the real cause is the
                // missing issuer.
                W::UnsupportedCertVersion | W::UnsupportedCriticalExtension => {
                    self.explain_untrusted()
                }
                _ => {
                    let description = format!("(or another in its chain) {malformed_message}");
                    CertRejection::new(Reason::TlsHandshake, description)
                }
            };
        };

        let (reason, description) = match error {
            W::UnsupportedCertVersion if index == 0 => (
                Reason::TlsWrongHost,
                "uses X.509 version 1 or 2, which does not support subject alternative names",
            ),
            W::UnsupportedCertVersion => {
                (Reason::TlsHandshake, "uses X.509 version 1 or 2, which is not allowed for a CA")
            }
            W::UnsupportedCriticalExtension => {
                (Reason::TlsHandshake, "has an unsupported critical extension")
            }
            _ => (Reason::TlsHandshake, malformed_message),
        };
        let issuer = (index > 0).then(|| certificate::subject(certificate));
        CertRejection::new(reason, describe_problem(issuer, description))
    }

    /// Returns a rejection if any certificate in the chain has a weak key or signature.
    fn find_weakness(&self) -> Option<CertRejection> {
        self.0.iter().enumerate().find_map(|(index, cert)| {
            let description = describe_weakness(cert, certificate::is_self_signed(cert))?;
            let issuer = (index > 0).then(|| certificate::subject(cert));
            Some(CertRejection::new(Reason::TlsWeak, describe_problem(issuer, &description)))
        })
    }
}

fn generic_rejection() -> CertRejection {
    CertRejection::new(Reason::TlsHandshake, "is invalid")
}

/// Returns the index of the issuer of `child` in `candidates`.
///
/// If several match, as with a cross-signed CA, the one that expires last is chosen because clients
/// can use any of them.
fn find_issuer(child: &X509Certificate<'_>, candidates: &[X509Certificate<'_>]) -> Option<usize> {
    let is_issuer = |(_, cert): &(usize, &X509Certificate<'_>)| {
        cert.subject().as_raw() == child.issuer().as_raw()
    };
    let issuers = candidates.iter().enumerate().filter(is_issuer);
    issuers.max_by_key(|(_, cert)| certificate::expiry_secs(cert)).map(|(index, _)| index)
}

/// Describes a `problem` with the leaf or, if `issuer` is given, with that certificate in its
/// chain.
fn describe_problem(issuer: Option<String>, problem: &str) -> String {
    match issuer {
        Some(issuer) => format!("chains to {issuer:?}, which {problem}"),
        None => problem.to_owned(),
    }
}

/// Describes a hostname mismatch by listing the certificate's names, which rustls formats as
/// `DnsName("a.test")` or `IpAddress(192.0.2.1)`.
fn describe_name_mismatch(presented_names: &[String]) -> String {
    let mut names = presented_names.iter().map(|name| match name.split_once('(') {
        Some((_, rest)) => rest.trim_end_matches(')').trim_matches('"'),
        None => name.as_str(),
    });
    let listed_names: Vec<String> =
        names.by_ref().take(limits::MAX_DISPLAYED_NAMES).map(certificate::sanitise_name).collect();
    match (listed_names.is_empty(), names.next()) {
        (true, _) => "has no subject alternative names".to_owned(),
        (false, None) => format!("is only valid for {}", listed_names.join(", ")),
        (false, Some(_)) => format!("is only valid for {}, …", listed_names.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::outcome::Outcome;

    #[test]
    fn unsupported_signature_algorithm_fails_check_unless_ca_is_private() {
        let self_signed_cert =
            rcgen::generate_simple_self_signed(vec!["a.test".to_owned()]).expect("one");
        let leaf = self_signed_cert.cert.der();
        let error = E::UnsupportedSignatureAlgorithmContext {
            signature_algorithm_id: Vec::new(),
            supported_algorithms: Vec::new(),
        };
        let now = UnixTime::since_unix_epoch(std::time::Duration::ZERO);
        for (is_private_ca, outcome, reason) in [
            (false, Outcome::Fail, Reason::TlsHandshake),
            (true, Outcome::Unsupported, Reason::UnsupportedKind),
        ] {
            for rejection in [
                CertRejection::from_signature_error(leaf, &error, is_private_ca),
                CertRejection::from_chain_error(leaf, &[], &error, now, is_private_ca),
            ] {
                let failure = rejection.to_failure("a.test");
                assert_eq!((failure.outcome, failure.reason), (outcome, reason), "{failure:?}");
            }
        }
    }
}
