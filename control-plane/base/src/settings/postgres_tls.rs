//! Makes `sslmode` and `sslrootcert` behave as they do in `psql`, where sqlx differs.

use base64::prelude::{BASE64_STANDARD, Engine};
use hyperverge_trust::Roots;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use std::str::FromStr;
use url::Url;

const MODE: [&str; 2] = ["sslmode", "ssl-mode"];
const ROOT: [&str; 3] = ["sslrootcert", "ssl-root-cert", "ssl-ca"];

/// Adjusts `options`, which must have been parsed from `url`, to match libpq's TLS behaviour.
pub(super) fn as_libpq(options: PgConnectOptions, url: &str) -> sqlx::Result<PgConnectOptions> {
    let (mode, root) = (options.get_ssl_mode(), parameter(url, &ROOT, "PGSSLROOTCERT"));
    let has_mode = parameter(url, &MODE, "PGSSLMODE").is_some();
    Ok(match (root.as_deref(), mode) {
        (Some("system"), mode) if has_mode && !matches!(mode, PgSslMode::VerifyFull) => {
            let rule = "sslrootcert=system needs sslmode=verify-full";
            return Err(sqlx::Error::Configuration(rule.into()));
        }
        (Some("system"), _) | (None, PgSslMode::VerifyFull) => {
            options.ssl_mode(PgSslMode::VerifyFull).ssl_root_cert_from_pem(host_authorities())
        }
        (None, PgSslMode::VerifyCa) => options.ssl_root_cert_from_pem(host_authorities()),
        (Some(_), PgSslMode::Require) => options.ssl_mode(PgSslMode::VerifyCa),
        _ => options,
    })
}

/// Returns the options to retry with if the server rejects a login for using, or not using, TLS.
pub fn second_choice(options: &PgConnectOptions) -> Option<PgConnectOptions> {
    match options.get_ssl_mode() {
        PgSslMode::Allow => Some(options.clone().ssl_mode(PgSslMode::Require)),
        PgSslMode::Prefer => Some(options.clone().ssl_mode(PgSslMode::Disable)),
        _ => None,
    }
}

/// Returns `true` if the URL requires certificate verification but specifies no CA.
pub(super) fn lacks_authority(url: &str) -> bool {
    let mode = PgConnectOptions::from_str(url).map(|options| options.get_ssl_mode());
    matches!(mode, Ok(PgSslMode::VerifyCa | PgSslMode::VerifyFull))
        && parameter(url, &ROOT, "PGSSLROOTCERT").is_none()
}

/// Looks up a connection parameter in the URL, falling back to an environment variable.
///
/// sqlx reads both sources, but doesn't expose the value that it found.
fn parameter(url: &str, names: &[&str], variable: &str) -> Option<String> {
    let url = Url::parse(url).ok()?;
    let given = url.query_pairs().filter(|(name, _)| names.contains(&&**name)).last();
    let value = given.map(|(_, value)| value.into_owned()).or_else(|| std::env::var(variable).ok());
    value.filter(|value| !value.is_empty())
}

/// Returns the system trust store as PEM. sqlx adds the public root CAs itself.
fn host_authorities() -> Vec<u8> {
    let roots = Roots::default().with_host_store();
    let texts = roots.custom_roots().iter().map(|der| BASE64_STANDARD.encode(der));
    let block = |text: String| {
        ["-----BEGIN CERTIFICATE-----\n", &text, "\n-----END CERTIFICATE-----\n"].concat()
    };
    texts.map(block).collect::<String>().into_bytes()
}
