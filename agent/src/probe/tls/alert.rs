//! Describes handshake failures that aren't caused by the server's certificate, based on the alert
//! received or how the connection closed.

use super::recorder::HandshakeRecorder;
use crate::probe::failure::Failure;
use crate::probe::wire::ReadLimitExceeded;
use hyperverge_protocol::outcome::Reason;
use rustls::{AlertDescription as Alert, Error, InvalidMessage, PeerIncompatible};
use std::io;

/// Converts a handshake error to a check failure. `offered_alpn` lists the protocols that the
/// client offered.
pub(super) fn classify_handshake_error(
    display_name: &str,
    error: &io::Error,
    recorder: &HandshakeRecorder,
    offered_alpn: &[Vec<u8>],
) -> Failure {
    if let Some(failure) = Failure::from_local_error(error) {
        return failure;
    }
    if ReadLimitExceeded::is_cause_of(error) {
        return read_limit_failure(display_name);
    }
    match as_rustls_error(error) {
        Some(error) => classify_tls_error(display_name, error, recorder, offered_alpn),
        None => closed_failure(display_name, error, recorder),
    }
}

/// Converts a read error to a check failure if it was caused by TLS or by the connection's read
/// limit.
///
/// In TLS 1.3, the server verifies the client certificate after the client finishes the handshake,
/// so a rejection arrives on the first read.
pub fn classify_read_error(display_name: &str, error: &io::Error) -> Option<Failure> {
    if ReadLimitExceeded::is_cause_of(error) {
        return Some(read_limit_failure(display_name));
    }
    let Error::AlertReceived(alert) = as_rustls_error(error)? else { return None };
    is_client_cert_alert(*alert).then(|| client_cert_failure(display_name, *alert))
}

/// Converts a QUIC close `code` to a check failure if the server rejected the client certificate,
/// which happens after the handshake.
pub fn classify_quic_close(display_name: &str, code: u64) -> Option<Failure> {
    let alert = Alert::from(quic_alert(code)?);
    is_client_cert_alert(alert).then(|| client_cert_failure(display_name, alert))
}

/// Extracts the TLS alert from a QUIC error code (RFC 9001, section 4.8).
pub fn quic_alert(code: u64) -> Option<u8> {
    u8::try_from(code.checked_sub(0x100)?).ok()
}

/// Returns the failure for a QUIC handshake, based on its TLS alert if there was one.
pub(super) fn classify_quic_alert(
    display_name: &str,
    alert: Option<u8>,
    recorder: &HandshakeRecorder,
    offered_alpn: &[Vec<u8>],
) -> Failure {
    match alert {
        Some(alert) => classify_tls_error(
            display_name,
            &Error::AlertReceived(Alert::from(alert)),
            recorder,
            offered_alpn,
        ),
        None => target_failure(display_name, Reason::TlsHandshake, "failed the TLS handshake"),
    }
}

fn read_limit_failure(display_name: &str) -> Failure {
    target_failure(display_name, Reason::Response, "sent more TLS data than the size limit allows")
}

fn as_rustls_error(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref::<Error>()
}

fn target_failure(display_name: &str, reason: Reason, description: &str) -> Failure {
    Failure::target(reason, format!("{display_name} {description}"))
}

fn closed_failure(display_name: &str, error: &io::Error, recorder: &HandshakeRecorder) -> Failure {
    let action = match error.kind() {
        io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => "reset",
        _ => "closed",
    };
    let stage = match (recorder.client_cert_requested(), recorder.has_server_certificate()) {
        (true, _) => "after requesting a client certificate",
        (false, true) => "after sending its certificate",
        (false, false) => "during the TLS handshake",
    };
    target_failure(display_name, Reason::TlsReset, &format!("{action} the connection {stage}"))
}

fn classify_tls_error(
    display_name: &str,
    error: &Error,
    recorder: &HandshakeRecorder,
    offered_alpn: &[Vec<u8>],
) -> Failure {
    use PeerIncompatible as P;
    let failure = |reason, description: &str| target_failure(display_name, reason, description);
    match error {
        Error::AlertReceived(Alert::CertificateRequired) => {
            client_cert_failure(display_name, Alert::CertificateRequired)
        }
        // These alerts refer to the client certificate only if the server requested one.
        Error::AlertReceived(alert)
            if recorder.client_cert_requested()
                && (is_client_cert_alert(*alert) || *alert == Alert::HandshakeFailure) =>
        {
            client_cert_failure(display_name, *alert)
        }
        Error::PeerIncompatible(
            P::ServerDoesNotSupportTls12Or13 | P::ServerTlsVersionIsDisabledByOurConfig,
        )
        | Error::AlertReceived(Alert::ProtocolVersion) => {
            failure(Reason::TlsWeak, "does not support an accepted TLS version")
        }
        Error::PeerIncompatible(
            P::NoCipherSuitesInCommon
            | P::NoKxGroupsInCommon
            | P::NoSignatureSchemesInCommon
            | P::ExtendedMasterSecretExtensionRequired
            | P::UncompressedEcPointsRequired
            | P::NullCompressionRequired,
        )
        | Error::AlertReceived(Alert::InsufficientSecurity) => failure(
            Reason::TlsWeak,
            "does not support an accepted cipher suite or key exchange group",
        ),
        Error::AlertReceived(Alert::HandshakeFailure) if !recorder.has_server_certificate() => {
            failure(
                Reason::TlsWeak,
                "has no TLS cipher, group or signature algorithm in common with the agent. The \
                 server may use outdated or unsupported algorithms (RSA-PSS, Brainpool or Ed448 \
                 keys), or have no certificate for this host name",
            )
        }
        Error::AlertReceived(Alert::UnrecognisedName) => {
            failure(Reason::TlsWrongHost, "does not recognise the requested host name (SNI)")
        }
        Error::NoApplicationProtocol | Error::AlertReceived(Alert::NoApplicationProtocol) => {
            alpn_failure(display_name, offered_alpn)
        }
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            failure(Reason::TlsHandshake, "does not use TLS on this port")
        }
        error => failure(Reason::TlsHandshake, &format!("failed the TLS handshake: {error}")),
    }
}

/// Returns `true` if `alert` can indicate a rejected client certificate (RFC 8446, section 6.2).
fn is_client_cert_alert(alert: Alert) -> bool {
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

fn client_cert_failure(display_name: &str, alert: Alert) -> Failure {
    let description = match alert {
        Alert::CertificateRequired | Alert::NoCertificate => "requires a client certificate",
        Alert::CertificateRevoked => "rejected the client certificate as revoked",
        Alert::CertificateExpired => "rejected the client certificate as expired",
        Alert::UnknownCA => "does not trust the client certificate's issuer",
        _ => "rejected the client certificate",
    };
    target_failure(display_name, Reason::TlsClientCertificate, description)
}

/// Returns the failure for a server that accepts none of the offered ALPN protocols.
fn alpn_failure(display_name: &str, offered_alpn: &[Vec<u8>]) -> Failure {
    let http_version = |name: &[u8]| match name {
        b"http/1.1" => Some("HTTP/1.1"),
        b"h2" => Some("HTTP/2"),
        b"h3" => Some("HTTP/3"),
        _ => None,
    };
    let versions: Option<Vec<_>> = offered_alpn.iter().map(|name| http_version(name)).collect();
    match versions {
        Some(versions) => {
            let description = format!("does not support {}", versions.join(" or "));
            target_failure(display_name, Reason::HttpVersion, &description)
        }
        None => target_failure(
            display_name,
            Reason::TlsHandshake,
            "does not support any of the offered ALPN protocols",
        ),
    }
}
