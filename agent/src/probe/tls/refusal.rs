//! Explains why a certificate was rejected. Each failure reason corresponds to an action that an
//! operator can take.

use super::certificate::{self, weakness};
use crate::probe::failure::Failure;
use crate::probe::limits;
use hyperverge_protocol::outcome::Reason;
use rustls::CertificateError as E;
use rustls_pki_types::{CertificateDer, UnixTime};
use webpki::{EndEntityCert, Error as W};
use x509_parser::certificate::X509Certificate;

/// Advice appended to failure messages about an untrusted CA.
const TO_TRUST: &str = "; to trust it, set tls.ca or add it to the agent's host";

/// The reason a certificate was rejected. `description` completes the sentence "the certificate of
/// `<host>` …".
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Refusal {
    verdict: Verdict,
    says: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Target(Reason),
    /// The agent doesn't support the signature algorithm, which may be legitimate for a private CA.
    Unknown,
}

impl Refusal {
    fn target(reason: Reason, says: impl Into<String>) -> Self {
        Self { verdict: Verdict::Target(reason), says: says.into() }
    }

    /// Creates the rejection for an unsupported signature algorithm.
    ///
    /// The agent supports every algorithm that public CAs use, so this is a target failure unless
    /// the chain comes from a private CA.
    fn unknown_algorithm(own_authority: bool) -> Self {
        if !own_authority {
            let says = "uses a signature algorithm that no public authority signs with";
            return Self::target(Reason::TlsHandshake, says);
        }
        let says = "uses a signature algorithm that this agent cannot verify";
        Self { verdict: Verdict::Unknown, says: says.to_owned() }
    }

    /// Creates the rejection for a leaf that matches none of the monitor's pins.
    pub(super) fn of_pin() -> Self {
        Self::target(Reason::TlsPin, "is none of those that the monitor pins")
    }

    /// Creates the rejection for an invalid handshake signature. `is_private_ca` indicates that a
    /// private CA signed the chain.
    pub(super) fn of_signature(leaf: &CertificateDer<'_>, why: &E, own_authority: bool) -> Self {
        let weak = certificate::parse(leaf).and_then(|leaf| weakness(&leaf, true));
        match (weak, why) {
            (Some(weak), _) => Self::target(Reason::TlsWeak, weak),
            (None, why) if is_unsupported(why) => Self::unknown_algorithm(own_authority),
            (None, _) => Self::target(
                Reason::TlsHandshake,
                "does not belong to the key that the server signed the handshake with",
            ),
        }
    }

    /// Creates the rejection for a chain that failed verification. `is_private_ca` indicates that a
    /// private CA signed the chain.
    pub(super) fn of_chain(
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        why: &E,
        now: UnixTime,
        own_authority: bool,
    ) -> Self {
        let chain = Chain::read(leaf, intermediates);
        let now_s = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        match why {
            E::Expired | E::ExpiredContext { .. } => {
                let late = chain.beyond_leaf(|c| c.validity().not_after.timestamp() < now_s);
                Self::target(Reason::TlsExpired, of_whom(late, "has expired"))
            }
            E::NotValidYet | E::NotValidYetContext { .. } => {
                let early = chain.beyond_leaf(|c| c.validity().not_before.timestamp() > now_s);
                Self::target(Reason::TlsNotYetValid, of_whom(early, "is not valid yet"))
            }
            E::NotValidForName => Self::target(Reason::TlsWrongHost, "is for another host"),
            E::NotValidForNameContext { presented, .. } => {
                Self::target(Reason::TlsWrongHost, wrong_host(presented))
            }
            E::Revoked => Self::target(Reason::TlsRevoked, "was revoked"),
            E::UnknownIssuer => chain.end(),
            // webpki stopped at some other violation, but it is more useful to report that the
            // certificate is self-signed and untrusted.
            E::Other(_) if chain.is_self_signed() => chain.end(),
            why if is_unsupported(why) => {
                chain.weak().unwrap_or_else(|| Self::unknown_algorithm(own_authority))
            }
            // Unless the chain is weak, a bad signature means that a CA has changed its key but
            // kept its name.
            E::BadSignature => chain.weak().unwrap_or_else(|| {
                Self::target(Reason::TlsUnknownIssuer, "is not signed by the authority it names")
            }),
            E::InvalidPurpose => {
                let other = chain.beyond_leaf(certificate::is_for_no_server);
                let says = "is not for servers, by its own extended key usage";
                Self::target(Reason::TlsHandshake, of_whom(other, says))
            }
            E::BadEncoding => chain.broken(&W::BadDer),
            E::UnhandledCriticalExtension => chain.broken(&W::UnsupportedCriticalExtension),
            E::Other(why) => why.0.downcast_ref().map_or_else(unusable, |why| chain.broken(why)),
            _ => unusable(),
        }
    }

    pub(super) fn failure(&self, shown: &str) -> Failure {
        let message = format!("the certificate of {shown} {}", self.says);
        match self.verdict {
            Verdict::Target(reason) => Failure::target(reason, message),
            Verdict::Unknown => Failure::unsupported(Reason::UnsupportedKind, message),
        }
    }
}

/// Returns `true` if `error` indicates an unsupported signature algorithm.
fn is_unsupported(why: &E) -> bool {
    matches!(
        why,
        E::UnsupportedSignatureAlgorithmContext { .. }
            | E::UnsupportedSignatureAlgorithmForPublicKeyContext { .. }
    )
}

/// The server's certificates, ordered from the leaf by following issuer names.
pub(super) struct Chain<'a>(Vec<X509Certificate<'a>>);

impl<'a> Chain<'a> {
    pub(super) fn read(
        leaf: &'a CertificateDer<'_>,
        intermediates: &'a [CertificateDer<'_>],
    ) -> Self {
        let Some(leaf) = certificate::parse(leaf) else { return Self(Vec::new()) };
        let mut rest: Vec<_> = intermediates
            .iter()
            .take(limits::CHAIN_CERTIFICATES)
            .filter_map(certificate::parse)
            .collect();

        let mut chain = vec![leaf];
        // Search for each issuer, because servers may send certificates out of order or include
        // unrelated ones.
        while let Some(last) = chain.last()
            && !certificate::is_self_signed(last)
            && let Some(next) = issuer_of(last, &rest)
        {
            chain.push(rest.swap_remove(next));
        }
        Self(chain)
    }

    /// Returns the leaf certificate, or `None` if it couldn't be parsed.
    pub(super) fn leaf(&self) -> Option<&X509Certificate<'a>> {
        self.0.first()
    }

    pub(super) fn first_to_expire(&self) -> Option<&X509Certificate<'a>> {
        self.0.iter().min_by_key(|one| certificate::expires_s(one))
    }

    /// Returns `true` if the last certificate's issuer is one of `ca_subjects`.
    pub(super) fn leads_to(&self, authorities: &[Vec<u8>]) -> bool {
        let issuer = self.0.last().map(|last| last.issuer().as_raw());
        issuer.is_some_and(|issuer| authorities.iter().any(|name| name == issuer))
    }

    fn is_self_signed(&self) -> bool {
        self.leaf().is_some_and(certificate::is_self_signed)
    }

    /// Returns the subject of the first certificate that matches `predicate`, or `None` if that is
    /// the leaf or nothing matches.
    fn beyond_leaf(&self, bad: impl Fn(&X509Certificate<'_>) -> bool) -> Option<String> {
        let at = self.0.iter().position(bad).filter(|at| *at > 0)?;
        Some(certificate::subject(&self.0[at]))
    }

    /// Explains a chain that doesn't end at a trusted CA.
    fn end(&self) -> Refusal {
        let Some(last) = self.0.last() else {
            return Refusal::target(Reason::TlsHandshake, "cannot be read");
        };
        if !certificate::is_self_signed(last) {
            let issuer = certificate::name(last.issuer());
            // A lone leaf almost always means that an intermediate is missing. A longer chain is
            // assumed to be complete, because servers don't send the root.
            let (reason, whom) = match self.0.len() {
                1 => (
                    Reason::TlsIncompleteChain,
                    "which the server did not send and the agent does not have",
                ),
                _ => (Reason::TlsUnknownIssuer, "an authority that is not trusted"),
            };
            return Refusal::target(reason, format!("leads to {issuer:?}, {whom}{TO_TRUST}"));
        }

        if self.0.len() == 1 {
            return Refusal::target(Reason::TlsSelfSigned, format!("is self-signed{TO_TRUST}"));
        }

        let root = certificate::subject(last);
        let says = format!("leads to {root:?}, a root that is not trusted{TO_TRUST}");
        Refusal::target(Reason::TlsUnknownIssuer, says)
    }

    /// Explains a chain that violates one of webpki's rules.
    fn broken(&self, why: &W) -> Refusal {
        let says = match why {
            W::CertDistrusted => "depends on a key that nobody trusts any more",
            W::EndEntityUsedAsCa => "depends on a certificate that is no authority's",
            W::NameConstraintViolation => {
                "is for a name that one of its authorities may not vouch for"
            }
            W::PathLenConstraintViolated => "has more authorities above it than they allow",
            W::MaximumPathDepthExceeded
            | W::MaximumPathBuildCallsExceeded
            | W::MaximumSignatureChecksExceeded
            | W::MaximumNameConstraintComparisonsExceeded => {
                "came with more certificates, or names in them, than a client looks through"
            }
            W::BadDer
            | W::ExtensionValueInvalid
            | W::InvalidSerialNumber
            | W::MalformedExtensions
            | W::SignatureAlgorithmMismatch
            | W::UnsupportedCertVersion
            | W::UnsupportedCriticalExtension => return self.unread(why),
            _ => return unusable(),
        };
        Refusal::target(Reason::TlsHandshake, says)
    }

    /// Explains a chain containing a certificate that webpki can't parse.
    fn unread(&self, why: &W) -> Refusal {
        let unread = |c: &X509Certificate<'_>| {
            EndEntityCert::try_from(&CertificateDer::from(c.as_raw())).err()
        };
        let found = self.0.iter().enumerate().find_map(|(at, c)| Some((at, c, unread(c)?)));
        let badly = "is not written as certificates are (X.509)";
        let Some((at, certificate, why)) = found else {
            return match why {
                // The unparseable certificate isn't part of the chain, so the real cause is the
                // missing issuer.
                W::UnsupportedCertVersion | W::UnsupportedCriticalExtension => self.end(),
                _ => {
                    let says = format!("came with one that {badly}, or {badly} itself");
                    Refusal::target(Reason::TlsHandshake, says)
                }
            };
        };

        let (reason, says) = match why {
            W::UnsupportedCertVersion if at == 0 => {
                (Reason::TlsWrongHost, "is of X.509 version 1 or 2, which can name no host")
            }
            W::UnsupportedCertVersion => {
                (Reason::TlsHandshake, "is of X.509 version 1 or 2, which no authority may be")
            }
            W::UnsupportedCriticalExtension => {
                (Reason::TlsHandshake, "has a critical extension that this agent does not know")
            }
            _ => (Reason::TlsHandshake, badly),
        };
        let other = (at > 0).then(|| certificate::subject(certificate));
        Refusal::target(reason, of_whom(other, says))
    }

    /// Returns a rejection if any certificate in the chain has a weak key or signature.
    fn weak(&self) -> Option<Refusal> {
        self.0.iter().enumerate().find_map(|(at, c)| {
            let weak = weakness(c, certificate::is_self_signed(c))?;
            let whose = (at > 0).then(|| certificate::subject(c));
            Some(Refusal::target(Reason::TlsWeak, of_whom(whose, &weak)))
        })
    }
}

fn unusable() -> Refusal {
    Refusal::target(Reason::TlsHandshake, "is not usable")
}

/// Returns the index of the issuer of `child` in `candidates`.
///
/// If several match, as with a cross-signed CA, the one that expires last is chosen because clients
/// can use any of them.
fn issuer_of(last: &X509Certificate<'_>, rest: &[X509Certificate<'_>]) -> Option<usize> {
    let named =
        |(_, c): &(usize, &X509Certificate<'_>)| c.subject().as_raw() == last.issuer().as_raw();
    let named = rest.iter().enumerate().filter(named);
    named.max_by_key(|(_, c)| certificate::expires_s(c)).map(|(at, _)| at)
}

/// Describes a `problem` with the leaf or, if `issuer` is given, with that certificate in its
/// chain.
fn of_whom(other: Option<String>, what: &str) -> String {
    match other {
        Some(other) => format!("depends on that of {other:?}, which {what}"),
        None => what.to_owned(),
    }
}

/// Describes a hostname mismatch by listing the certificate's names, which rustls formats as
/// `DnsName("a.test")`.
fn wrong_host(presented: &[String]) -> String {
    let mut names = presented.iter().map(|name| match name.split_once("(\"") {
        Some((_, rest)) => rest.trim_end_matches("\")"),
        None => name.as_str(),
    });
    let shown: Vec<String> =
        names.by_ref().take(limits::NAMES_SHOWN).map(certificate::shown).collect();
    match (shown.is_empty(), names.next()) {
        (true, _) => "names no host".to_owned(),
        (false, None) => format!("is for another host: {}", shown.join(", ")),
        (false, Some(_)) => format!("is for other hosts: {}, …", shown.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::outcome::Outcome;

    #[test]
    fn an_unknown_algorithm_is_excused_only_by_the_monitors_own_authority() {
        let made = rcgen::generate_simple_self_signed(vec!["a.test".to_owned()]).expect("one");
        let leaf = made.cert.der();
        let why = E::UnsupportedSignatureAlgorithmContext {
            signature_algorithm_id: Vec::new(),
            supported_algorithms: Vec::new(),
        };
        let now = UnixTime::since_unix_epoch(std::time::Duration::ZERO);
        for (own_authority, outcome, reason) in [
            (false, Outcome::Fail, Reason::TlsHandshake),
            (true, Outcome::Unsupported, Reason::UnsupportedKind),
        ] {
            for refusal in [
                Refusal::of_signature(leaf, &why, own_authority),
                Refusal::of_chain(leaf, &[], &why, now, own_authority),
            ] {
                let failure = refusal.failure("a.test");
                assert_eq!((failure.outcome, failure.reason), (outcome, reason), "{failure:?}");
            }
        }
    }
}
