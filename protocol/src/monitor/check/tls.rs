//! Validates the `tls` section.

use super::{Problems, pem};
use crate::egress::{self, is_tls_host};
use crate::limits;
use crate::monitor::{Kind, MonitorSpec, TlsOptions};

pub(super) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    let tls = &spec.tls;
    if *tls == TlsOptions::default() {
        return;
    }
    if !uses_tls(spec) {
        return problems.require(false, "tls", "is only supported for checks that use TLS");
    }

    check_certificates(tls, problems);
    check_pins(tls, problems);
    if let Some(name) = &tls.server_name {
        let endpoint = egress::parse_endpoint(name).ok().filter(|endpoint| endpoint.port.is_none());
        let is_valid_host = endpoint
            .is_some_and(|endpoint| endpoint.url.host().is_some_and(|host| is_tls_host(&host)));
        problems.require(
            name.len() <= limits::MAX_HOST_BYTES && is_valid_host,
            "tls.server_name",
            "must be a host name or an IP address",
        );
    }
    check_origin_scoped_options(spec, problems);
    check_starttls_and_alpn(spec, problems);
}

/// Returns `true` if the monitor's checks may perform a TLS handshake.
pub(super) fn uses_tls(spec: &MonitorSpec) -> bool {
    (spec.kind.info().uses_tls)(spec)
}

fn check_certificates(tls: &TlsOptions, problems: &mut Problems) {
    for (field, pem) in [("tls.ca", &tls.ca), ("tls.certificate", &tls.certificate)] {
        let Some(pem) = pem else { continue };
        if pem.len() > limits::MAX_PEM_BYTES {
            problems.require(false, field, "must be at most 65536 bytes");
            continue;
        }
        let count = pem::block_labels(pem)
            .map(|labels| labels.iter().filter(|label| **label == "CERTIFICATE").count());
        let message = if count == Some(0) && pem.contains("BEGIN TRUSTED CERTIFICATE") {
            "is in OpenSSL's TRUSTED CERTIFICATE format; convert it with `openssl x509 -in FILE`"
        } else {
            "must contain 1 to 64 certificates in PEM format"
        };
        problems.require(
            count.is_some_and(|count| (1..=limits::MAX_PEM_CERTIFICATES).contains(&count)),
            field,
            message,
        );
    }

    if let Some(pem) = &tls.key {
        let key_labels = ["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY"];
        let is_valid_key = pem.len() <= limits::MAX_PEM_BYTES
            && pem::block_labels(pem).is_some_and(|labels| {
                labels.iter().filter(|label| key_labels.contains(label)).count() == 1
            });
        problems.require(
            is_valid_key,
            "tls.key",
            "must be an unencrypted private key in PEM format, of at most 65536 bytes",
        );
    }

    problems.require(
        tls.key.is_some() || tls.certificate.is_none(),
        "tls.key",
        "is required when tls.certificate is set",
    );
    problems.require(
        tls.certificate.is_some() || tls.key.is_none(),
        "tls.certificate",
        "is required when tls.key is set",
    );
}

fn check_pins(tls: &TlsOptions, problems: &mut Problems) {
    if tls.pins.len() > limits::MAX_PINS {
        return problems.require(false, "tls.pins", "must contain at most 8 fingerprints");
    }
    for (index, pin) in tls.pins.iter().enumerate() {
        problems.require(
            pin.len() == 64 && pin.bytes().all(|b| b.is_ascii_hexdigit()),
            &format!("tls.pins[{index}]"),
            "must be 64 hexadecimal digits (SHA-256)",
        );
    }
}

/// Rejects client certificates, pins and server names for `http://` targets.
///
/// These options apply only to the target's own origin, and any `https://` URL that it redirects to
/// is a different origin.
fn check_origin_scoped_options(spec: &MonitorSpec, problems: &mut Problems) {
    if spec.kind != Kind::Http || super::http::is_https_target(spec) {
        return;
    }

    let tls = &spec.tls;
    for (is_absent, field) in [
        (tls.server_name.is_none(), "tls.server_name"),
        (tls.certificate.is_none(), "tls.certificate"),
        (tls.key.is_none(), "tls.key"),
        (tls.pins.is_empty(), "tls.pins"),
    ] {
        problems.require(is_absent, field, "is only supported for https targets");
    }
}

fn check_starttls_and_alpn(spec: &MonitorSpec, problems: &mut Problems) {
    let tls = &spec.tls;
    let is_supported_kind = matches!(spec.kind, Kind::Tcp | Kind::Tls);
    let message = "is only supported for tcp and tls checks";
    problems.require(is_supported_kind || tls.starttls.is_none(), "tls.starttls", message);
    problems.require(is_supported_kind || tls.alpn.is_empty(), "tls.alpn", message);

    let has_valid_length = |name: &String| (1..=limits::MAX_ALPN_BYTES).contains(&name.len());
    problems.require(
        tls.alpn.len() <= limits::MAX_ALPN_PROTOCOLS && tls.alpn.iter().all(has_valid_length),
        "tls.alpn",
        "must contain at most 8 protocol names of 1 to 255 bytes each",
    );
}
