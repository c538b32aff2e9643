//! Describes handshake failures that aren't caused by the server's certificate, based on the alert
//! received or how the connection closed.

use super::witness::Witness;
use crate::probe::failure::Failure;
use crate::probe::wire::Flood;
use hyperverge_protocol::outcome::Reason;
use rustls::{AlertDescription as Alert, Error, InvalidMessage, PeerIncompatible};
use std::io;

/// Converts a handshake error to a check failure. `offered_alpn` lists the protocols that the
/// client offered.
pub(super) fn judge_handshake(
    shown: &str,
    error: &io::Error,
    witness: &Witness,
    offered: &[Vec<u8>],
) -> Failure {
    if let Some(failure) = Failure::of_this_host(error) {
        return failure;
    }
    if Flood::is_in(error) {
        return flood(shown);
    }
    match inner(error) {
        Some(error) => judge(shown, error, witness, offered),
        None => closed(shown, error, witness),
    }
}

/// Converts a read error to a check failure if it was caused by TLS or by the connection's read
/// limit.
///
/// In TLS 1.3, the server verifies the client certificate after the client finishes the handshake,
/// so a rejection arrives on the first read.
pub fn judge_read(shown: &str, error: &io::Error) -> Option<Failure> {
    if Flood::is_in(error) {
        return Some(flood(shown));
    }
    let Error::AlertReceived(alert) = inner(error)? else { return None };
    concerns_client(*alert).then(|| client_certificate(shown, *alert))
}

/// Converts a QUIC close `code` to a check failure if the server rejected the client certificate,
/// which happens after the handshake.
pub fn judge_close(shown: &str, code: u64) -> Option<Failure> {
    let alert = Alert::from(quic_alert(code)?);
    concerns_client(alert).then(|| client_certificate(shown, alert))
}

/// Extracts the TLS alert from a QUIC error code (RFC 9001, section 4.8).
pub fn quic_alert(code: u64) -> Option<u8> {
    u8::try_from(code.checked_sub(0x100)?).ok()
}

/// Returns the failure for a QUIC handshake, based on its TLS alert if there was one.
pub(super) fn judge_alert(
    shown: &str,
    alert: Option<u8>,
    witness: &Witness,
    offered: &[Vec<u8>],
) -> Failure {
    match alert {
        Some(alert) => judge(shown, &Error::AlertReceived(Alert::from(alert)), witness, offered),
        None => failed(shown, Reason::TlsHandshake, "failed the TLS handshake"),
    }
}

fn flood(shown: &str) -> Failure {
    failed(shown, Reason::Response, "sent far more than any answer needs")
}

fn inner(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref::<Error>()
}

fn failed(shown: &str, reason: Reason, what: &str) -> Failure {
    Failure::target(reason, format!("{shown} {what}"))
}

fn closed(shown: &str, error: &io::Error, witness: &Witness) -> Failure {
    let how = match error.kind() {
        io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => "reset",
        _ => "closed",
    };
    let when = match (witness.asked(), witness.showed_certificate()) {
        (true, _) => "after asking for a client certificate",
        (false, true) => "after showing its certificate",
        (false, false) => "in the middle of the TLS handshake",
    };
    failed(shown, Reason::TlsReset, &format!("{how} the connection {when}"))
}

fn judge(shown: &str, error: &Error, witness: &Witness, offered: &[Vec<u8>]) -> Failure {
    use PeerIncompatible as P;
    let failed = |reason, what: &str| failed(shown, reason, what);
    match error {
        Error::AlertReceived(Alert::CertificateRequired) => {
            client_certificate(shown, Alert::CertificateRequired)
        }
        // These alerts refer to the client certificate only if the server requested one.
        Error::AlertReceived(alert)
            if witness.asked()
                && (concerns_client(*alert) || *alert == Alert::HandshakeFailure) =>
        {
            client_certificate(shown, *alert)
        }
        Error::PeerIncompatible(
            P::ServerDoesNotSupportTls12Or13 | P::ServerTlsVersionIsDisabledByOurConfig,
        )
        | Error::AlertReceived(Alert::ProtocolVersion) => {
            failed(Reason::TlsWeak, "offers only versions of TLS that are not accepted")
        }
        Error::PeerIncompatible(
            P::NoCipherSuitesInCommon
            | P::NoKxGroupsInCommon
            | P::NoSignatureSchemesInCommon
            | P::ExtendedMasterSecretExtensionRequired
            | P::UncompressedEcPointsRequired
            | P::NullCompressionRequired,
        )
        | Error::AlertReceived(Alert::InsufficientSecurity) => {
            failed(Reason::TlsWeak, "offers only ciphers or groups that are not accepted")
        }
        Error::AlertReceived(Alert::HandshakeFailure) if !witness.showed_certificate() => failed(
            Reason::TlsWeak,
            "found no cipher, group or signature that both sides accept: this agent does not have it \
             (keys of RSA-PSS, Brainpool and Ed448, or X25519MLKEM768 alone), or what it offers is \
             too old, or it has no certificate for this name",
        ),
        Error::AlertReceived(Alert::UnrecognisedName) => {
            failed(Reason::TlsWrongHost, "says that it does not serve this name")
        }
        Error::NoApplicationProtocol | Error::AlertReceived(Alert::NoApplicationProtocol) => {
            no_protocol(shown, offered)
        }
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            failed(Reason::TlsHandshake, "does not speak TLS on this port")
        }
        error => failed(Reason::TlsHandshake, &format!("failed the TLS handshake: {error}")),
    }
}

/// Returns `true` if `alert` can indicate a rejected client certificate (RFC 8446, section 6.2).
fn concerns_client(alert: Alert) -> bool {
    matches!(
        alert,
        Alert::CertificateRequired
            | Alert::NoCertificate
            | Alert::BadCertificate
            | Alert::UnsupportedCertificate
            | Alert::CertificateRevoked
            | Alert::CertificateExpired
            | Alert::CertificateUnknown
            | Alert::UnknownCA
            | Alert::AccessDenied
            | Alert::DecryptError
    )
}

fn client_certificate(shown: &str, alert: Alert) -> Failure {
    let says = match alert {
        Alert::CertificateRequired | Alert::NoCertificate => "wants a client certificate",
        Alert::CertificateRevoked => "says that our client certificate was revoked",
        Alert::CertificateExpired => "says that our client certificate has expired",
        Alert::UnknownCA => "does not know the issuer of our client certificate",
        _ => "does not accept our client certificate",
    };
    failed(shown, Reason::TlsClientCertificate, says)
}

/// Returns the failure for a server that accepts none of the offered ALPN protocols.
fn no_protocol(shown: &str, offered: &[Vec<u8>]) -> Failure {
    let http = |name: &[u8]| match name {
        b"http/1.1" => Some("HTTP/1.1"),
        b"h2" => Some("HTTP/2"),
        b"h3" => Some("HTTP/3"),
        _ => None,
    };
    let versions: Option<Vec<_>> = offered.iter().map(|name| http(name)).collect();
    match versions {
        Some(versions) => {
            let what = format!("does not speak {} here", versions.join(" or "));
            failed(shown, Reason::HttpVersion, &what)
        }
        None => failed(
            shown,
            Reason::TlsHandshake,
            "speaks none of the protocols that were offered (ALPN)",
        ),
    }
}
