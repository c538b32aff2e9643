//! Helpers for inspecting X.509 certificates.

use rustls::CertificateError;
use rustls_pki_types::{CertificateDer, UnixTime};
use x509_parser::asn1_rs::oid;
use x509_parser::certificate::{X509Certificate, X509CertificateParser};
use x509_parser::extensions::{ExtendedKeyUsage, GeneralName, SubjectAlternativeName};
use x509_parser::nom::Parser;
use x509_parser::oid_registry::{
    OID_PKCS1_MD2WITHRSAENC, OID_PKCS1_MD5WITHRSAENC, OID_PKCS1_SHA1WITHRSA,
    OID_X509_EXT_BASIC_CONSTRAINTS, OID_X509_EXT_EXTENDED_KEY_USAGE, OID_X509_EXT_SUBJECT_ALT_NAME,
    Oid,
};
use x509_parser::prelude::FromDer;
use x509_parser::public_key::PublicKey;
use x509_parser::x509::X509Name;

/// Maximum length of a revocation list's URL, which stays in memory.
const MAX_CRL_URL_BYTES: usize = 512;

/// Maximum length of a certificate name in failure messages.
const MAX_NAME_BYTES: usize = 100;
/// Minimum RSA key size, as required by NIST SP 800-131A and all browsers.
const MIN_RSA_BITS: usize = 2048;

/// Parses `certificate`, returning `None` if it is malformed. Extensions are parsed on demand.
pub(super) fn parse<'a>(certificate: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    let mut parser = X509CertificateParser::new().with_deep_parse_extensions(false);
    parser.parse(certificate.as_ref()).ok().map(|(_, parsed)| parsed)
}

/// Returns the certificate's expiry time in seconds since the Unix epoch.
pub(super) fn expiry_secs(certificate: &X509Certificate<'_>) -> i64 {
    certificate.validity().not_after.timestamp()
}

/// Returns the length of the certificate's validity period in seconds.
pub(super) fn lifetime_secs(certificate: &X509Certificate<'_>) -> i64 {
    let validity = certificate.validity();
    validity.not_after.timestamp().saturating_sub(validity.not_before.timestamp())
}

/// Returns `true` if the certificate's subject and issuer are equal.
pub(super) fn is_self_signed(certificate: &X509Certificate<'_>) -> bool {
    certificate.subject().as_raw() == certificate.issuer().as_raw()
}

/// Returns the part of `certificate` that is covered by the issuer's signature.
pub(super) fn tbs_bytes(certificate: &CertificateDer<'_>) -> Option<Vec<u8>> {
    parse(certificate).map(|parsed| parsed.tbs_certificate.as_ref().to_vec())
}

/// Returns a copy of a CA certificate with its CA flag cleared, which invalidates the signature.
pub(super) fn clear_ca_flag(certificate: &CertificateDer<'_>) -> Option<CertificateDer<'static>> {
    let parsed = parse(certificate)?;
    let value = find_extension(&parsed, &OID_X509_EXT_BASIC_CONSTRAINTS)?;
    // `BasicConstraints` is a sequence whose first element is the `cA` boolean.
    let [0x30, _, 0x01, 0x01, 0xff, ..] = value else { return None };
    let flag_offset = value.as_ptr().addr().checked_sub(certificate.as_ptr().addr())? + 4;
    let mut copy = certificate.to_vec();
    *copy.get_mut(flag_offset).filter(|byte| **byte == 0xff)? = 0;
    Some(copy.into())
}

/// Returns `true` if the certificate has an extended key usage that excludes server authentication.
pub(super) fn lacks_server_auth(certificate: &X509Certificate<'_>) -> bool {
    find_extension(certificate, &OID_X509_EXT_EXTENDED_KEY_USAGE)
        .and_then(|value| ExtendedKeyUsage::from_der(value).ok())
        .is_some_and(|(_, usage)| !usage.server_auth)
}

fn find_extension<'a>(certificate: &X509Certificate<'a>, oid: &Oid<'_>) -> Option<&'a [u8]> {
    certificate
        .iter_extensions()
        .find(|extension| extension.oid == *oid)
        .map(|extension| extension.value)
}

/// Returns the first HTTP URL of the certificate's revocation list. Public CAs don't use HTTPS for
/// these, because fetching one list would need another. The extensions must have been parsed.
pub(super) fn crl_url<'a>(certificate: &X509Certificate<'a>) -> Option<&'a str> {
    use x509_parser::extensions::{DistributionPointName, GeneralName, ParsedExtension};
    for extension in certificate.extensions() {
        let ParsedExtension::CRLDistributionPoints(points) = extension.parsed_extension() else {
            continue;
        };
        for point in points.iter() {
            let Some(DistributionPointName::FullName(names)) = &point.distribution_point else {
                continue;
            };
            for name in names {
                if let GeneralName::URI(url) = name
                    && url.starts_with("http://")
                    && url.len() <= MAX_CRL_URL_BYTES
                {
                    return Some(url);
                }
            }
        }
    }
    None
}

/// Returns the certificate's DER-encoded subject.
pub(super) fn subject_der(certificate: &CertificateDer<'_>) -> Option<Vec<u8>> {
    parse(certificate).map(|parsed| parsed.subject().as_raw().to_vec())
}

/// Returns the certificate's common name, falling back to its first subject alternative name.
pub(super) fn subject(certificate: &X509Certificate<'_>) -> String {
    common_name(certificate.subject())
        .or_else(|| alternative_name(certificate))
        .unwrap_or_else(|| format_name(certificate.subject()))
}

/// Returns the common name, falling back to the full distinguished name.
pub(super) fn format_name(name: &X509Name<'_>) -> String {
    common_name(name).unwrap_or_else(|| sanitise_name(&name.to_string()))
}

fn common_name(name: &X509Name<'_>) -> Option<String> {
    name.iter_common_name().next()?.as_str().ok().map(sanitise_name)
}

fn alternative_name(certificate: &X509Certificate<'_>) -> Option<String> {
    let value = find_extension(certificate, &OID_X509_EXT_SUBJECT_ALT_NAME)?;
    let (_, names) = SubjectAlternativeName::from_der(value).ok()?;
    names.general_names.iter().find_map(|name| match name {
        GeneralName::DNSName(name) => Some(sanitise_name(name)),
        GeneralName::IPAddress(bytes) => match <[u8; 4]>::try_from(*bytes) {
            Ok(v4) => Some(std::net::Ipv4Addr::from(v4).to_string()),
            Err(_) => {
                <[u8; 16]>::try_from(*bytes).ok().map(|v6| std::net::Ipv6Addr::from(v6).to_string())
            }
        },
        _ => None,
    })
}

/// Truncates an untrusted name and strips control characters, so that it is safe to include in
/// messages.
pub(super) fn sanitise_name(text: &str) -> String {
    let end = text.floor_char_boundary(MAX_NAME_BYTES);
    text[..end].chars().filter(|c| !c.is_control()).collect()
}

/// Describes a weak key or signature, as a phrase such as "is signed with SHA-1".
///
/// The signature is ignored if `is_root` is set, because a root is trusted by its key.
pub(super) fn describe_weakness(
    certificate: &X509Certificate<'_>,
    is_root: bool,
) -> Option<String> {
    if let Ok(PublicKey::RSA(key)) = certificate.public_key().parsed() {
        let bits = bit_length(key.modulus);
        if bits < MIN_RSA_BITS {
            return Some(format!("has an RSA key of only {bits} bits"));
        }
    }
    let algorithm = &certificate.signature_algorithm.algorithm;
    let digest = WEAK_SIGNATURES.iter().find(|(oid, _)| oid == algorithm)?.1;
    (!is_root).then(|| format!("is signed with {digest}"))
}

static WEAK_SIGNATURES: [(Oid<'static>, &str); 4] = [
    (OID_PKCS1_SHA1WITHRSA, "SHA-1"),
    // ecdsa-with-SHA1
    (oid!(1.2.840.10045.4.1), "SHA-1"),
    (OID_PKCS1_MD5WITHRSAENC, "MD5"),
    (OID_PKCS1_MD2WITHRSAENC, "MD2"),
];

fn bit_length(number: &[u8]) -> usize {
    let zero_bytes = number.iter().take_while(|byte| **byte == 0).count();
    let significant_bytes = &number[zero_bytes..];
    let leading_zeros = significant_bytes.first().map_or(0, |first| first.leading_zeros());
    significant_bytes.len() * 8 - usize::try_from(leading_zeros).unwrap_or_default()
}

/// Checks only that `now` is within the certificate's validity period.
pub(super) fn verify_validity_period(
    certificate: &CertificateDer<'_>,
    now: UnixTime,
) -> Result<(), CertificateError> {
    let parsed = parse(certificate).ok_or(CertificateError::BadEncoding)?;
    let now_secs = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
    let validity = parsed.validity();
    if now_secs > validity.not_after.timestamp() {
        Err(CertificateError::Expired)
    } else if now_secs < validity.not_before.timestamp() {
        Err(CertificateError::NotValidYet)
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bit_length_ignores_leading_zeros() {
        for (number, length) in [
            (&[][..], 0),
            (&[0, 0], 0),
            (&[0, 0x80], 8),
            (&[0x7f], 7),
            (&[0, 0xff, 0xff], 16),
            (&[1, 0], 9),
        ] {
            assert_eq!(bit_length(number), length, "{number:?}");
        }
    }

    #[test]
    fn subject_falls_back_from_common_name_to_san() {
        let subject_for = |common_name: Option<&str>, names: &[&str]| {
            let names = names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
            let mut params = rcgen::CertificateParams::new(names).expect("names");
            params.distinguished_name = rcgen::DistinguishedName::new();
            if let Some(common_name) = common_name {
                params.distinguished_name.push(rcgen::DnType::CommonName, common_name);
            }
            let key = rcgen::KeyPair::generate().expect("a key");
            let certificate = params.self_signed(&key).expect("a certificate");
            subject(&parse(certificate.der()).expect("a certificate"))
        };
        assert_eq!(subject_for(Some("The Shop"), &["shop.test"]), "The Shop");
        assert_eq!(subject_for(None, &["shop.test", "other.test"]), "shop.test");
        assert_eq!(subject_for(None, &["2001:db8::1"]), "2001:db8::1");
        assert_eq!(subject_for(None, &["192.0.2.1"]), "192.0.2.1");
        assert_eq!(subject_for(None, &[]), "");
        assert_eq!(subject_for(Some("a\u{7}b"), &[]), "ab");
        assert_eq!(subject_for(Some(&"é".repeat(200)), &[]).len(), MAX_NAME_BYTES);
    }

    #[test]
    fn malformed_certificate_fails_to_parse() {
        for bytes in [&b""[..], b"\x30", b"\x30\x03abc", &[0x30; 64]] {
            assert!(parse(&CertificateDer::from(bytes)).is_none());
        }
    }
}
