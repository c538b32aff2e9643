//! Signs a request with AWS Signature Version 4.

use crate::date::utc;
use crate::monitor::AwsSigv4;
use crate::placeholders::RFC_3986_RESERVED;
use hmac::{Hmac, KeyInit, Mac};
use percent_encoding::{AsciiSet, percent_decode_str, percent_encode};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use url::{Position, Url};

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
/// Used in place of the payload hash to leave the body unsigned. VPC Lattice requires this.
const UNSIGNED_PAYLOAD: &str = "UNSIGNED-PAYLOAD";
const VPC_LATTICE_SERVICE: &str = "vpc-lattice-svcs";
const RESERVED_IN_PATH: &AsciiSet = &RFC_3986_RESERVED.remove(b'/');

/// The parts of a request that a signature covers.
#[derive(Debug)]
pub struct Request<'a> {
    pub method: &'a str,
    pub url: &'a Url,
    /// The headers to sign, in addition to `Host`.
    pub headers: Vec<(&'a str, &'a str)>,
    pub body: &'a [u8],
}

/// Signs `request` and returns the headers to add to it. `now_ms` is in milliseconds since the Unix
/// epoch.
pub fn sign(keys: &AwsSigv4, request: &Request<'_>, now_ms: i64) -> Vec<(&'static str, String)> {
    let time = format!("{:.0}Z", utc(now_ms)).replace(['-', ':'], "");
    let (day, _) = time.split_once('T').unwrap_or_default();
    let is_unsigned = |(name, value): &(&str, &str)| {
        name.eq_ignore_ascii_case("x-amz-content-sha256") && value.trim() == UNSIGNED_PAYLOAD
    };
    let body_hash =
        if request.headers.iter().any(is_unsigned) || keys.service == VPC_LATTICE_SERVICE {
            UNSIGNED_PAYLOAD.to_owned()
        } else {
            hex::encode(Sha256::digest(request.body))
        };

    let is_s3 = keys.service == "s3";
    let mut auth_headers = vec![("x-amz-date", time.clone())];
    auth_headers.extend(keys.session_token.clone().map(|token| ("x-amz-security-token", token)));
    // These services require the payload hash header. `aoss` is OpenSearch Serverless.
    if ["s3", "aoss", VPC_LATTICE_SERVICE].contains(&keys.service.as_str()) {
        auth_headers.push(("x-amz-content-sha256", body_hash.clone()));
    }

    let host = ("host", &request.url[Position::BeforeHost..Position::AfterPort]);
    let amz_headers = auth_headers.iter().map(|(name, value)| (*name, value.as_str()));
    let headers: BTreeMap<String, String> = (request.headers.iter().copied().chain([host]))
        .chain(amz_headers)
        .map(|(name, value)| (name.to_ascii_lowercase(), collapse_whitespace(value)))
        .collect();
    let canonical_headers: String =
        headers.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
    let signed_headers = headers.keys().map(String::as_str).collect::<Vec<_>>().join(";");
    let path = canonical_path(request.url, is_s3);
    let query = canonical_query(request.url);
    let canonical_request = format!(
        "{}\n{path}\n{query}\n{canonical_headers}\n{signed_headers}\n{body_hash}",
        request.method
    );

    let scope = [day, &keys.region, &keys.service, "aws4_request"];
    let secret = format!("AWS4{}", keys.secret_access_key).into_bytes();
    let key = scope.iter().fold(secret, |key, part| hmac(&key, part));
    let scope = scope.join("/");
    let hash = hex::encode(Sha256::digest(canonical_request));
    let signature = hex::encode(hmac(&key, &format!("{ALGORITHM}\n{time}\n{scope}\n{hash}")));
    let credential = format!("Credential={}/{scope}", keys.access_key_id);
    let value =
        format!("{ALGORITHM} {credential}, SignedHeaders={signed_headers}, Signature={signature}");
    auth_headers.push(("authorization", value));
    auth_headers
}

fn hmac(key: &[u8], text: &str) -> Vec<u8> {
    // This cannot fail, because HMAC accepts keys of any length.
    let mac = Hmac::<Sha256>::new_from_slice(key);
    mac.map(|mac| mac.chain_update(text).finalize().into_bytes().to_vec()).unwrap_or_default()
}

fn collapse_whitespace(value: &str) -> String {
    value.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the canonical URI path. S3 signs the path as is, encoded once. Other services remove
/// empty segments and encode it twice.
fn canonical_path(url: &Url, is_s3: bool) -> String {
    if is_s3 {
        return url.path().split('/').map(normalise_encoding).collect::<Vec<_>>().join("/");
    }

    let mut path = url.path().to_owned();
    while path.contains("//") {
        path = path.replace("//", "/");
    }
    percent_encode(path.as_bytes(), RESERVED_IN_PATH).to_string()
}

fn canonical_query(url: &Url) -> String {
    let query = url.query().unwrap_or_default().replace('+', " ");
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    let mut pairs: Vec<_> =
        pairs.map(|(name, value)| (normalise_encoding(name), normalise_encoding(value))).collect();
    pairs.sort();
    pairs.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join("&")
}

fn normalise_encoding(text: &str) -> String {
    percent_encode(&percent_decode_str(text).collect::<Vec<u8>>(), RFC_3986_RESERVED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsigned_payload_excludes_body_from_signature() {
        let url = Url::parse("https://a.example/").expect("a URL");
        let signs_body = |service: &str, headers: Vec<_>| {
            let keys = AwsSigv4 {
                access_key_id: "a".into(),
                secret_access_key: "b".into(),
                session_token: None,
                region: "eu-west-1".into(),
                service: service.into(),
            };
            let request =
                |body| Request { method: "PUT", url: &url, headers: headers.clone(), body };
            sign(&keys, &request(b"one"), 0) != sign(&keys, &request(b"two"), 0)
        };

        assert!(signs_body("s3", Vec::new()));
        assert!(!signs_body("s3", vec![("X-Amz-Content-Sha256", UNSIGNED_PAYLOAD)]));
        assert!(!signs_body(VPC_LATTICE_SERVICE, Vec::new()));
    }
}
