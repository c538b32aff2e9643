//! Trusts a control plane's self-signed certificate by its fingerprint.

use super::{CUSTOM_TLS, ClientError, REQUEST_TIMEOUT, Transport, base_client_builder, load_roots};
use crate::print;
use anyhow::{Context, Result, bail, ensure};
use hyperverge_trust::{Fingerprint, TlsProblem, Verifier};
use reqwest::tls::TlsInfo;
use std::io::IsTerminal;
use std::path::Path;
use std::sync::OnceLock;

/// The fingerprint that this process trusts, instead of the one in the session.
static SELECTED: OnceLock<Fingerprint> = OnceLock::new();

pub(crate) fn select(fingerprint: Fingerprint) {
    SELECTED.set(fingerprint).ok();
}

pub(super) fn selected() -> Option<Fingerprint> {
    SELECTED.get().copied()
}

/// Returns a configuration that accepts the pinned certificate, and any that a trusted CA issued.
pub(super) fn tls_config(
    pin: Option<Fingerprint>,
    session_ca_file: Option<&Path>,
) -> Option<rustls::ClientConfig> {
    let ca_file = CUSTOM_TLS.get().map(|tls| tls.ca_file.as_path()).or(session_ca_file);
    if pin.is_none() && ca_file.is_none() {
        return None;
    }
    // An error is only a warning, because the system's certificate store may be sufficient by now.
    let roots = load_roots(ca_file)
        .inspect_err(|error| print::stderr_line(&format!("warning: {error:#}")))
        .or_else(|_| load_roots(None));
    Verifier::new(roots.ok()?).with_pin(pin).client_config().ok()
}

/// Makes sure that credentials can be sent to `url`, and asks the user about an unknown
/// certificate. `known` is the fingerprint that the user trusted for this URL before.
pub(crate) async fn establish_trust(url: &str, known: Option<Fingerprint>) -> Result<()> {
    let client = super::Client::anonymous(url, selected().or(known))?;
    let error = match client.check_connection().await {
        Err(ClientError::Unreachable { source, .. })
            if selected().is_none() && TlsProblem::find(&source) == Some(TlsProblem::Untrusted) =>
        {
            source
        }
        Err(error @ ClientError::HttpsRequired(_)) => return Err(error.into()),
        // Signing in reports any other error.
        _ => {
            known.into_iter().for_each(select);
            return Ok(());
        }
    };

    let fingerprint = fetch_fingerprint(url).await.context(error)?;
    let state = if known.is_some() { "has changed" } else { "is not trusted" };
    let notice = format!(
        "the certificate of {url} {state}. Its SHA-256 fingerprint is\n  {fingerprint}\nCompare it \
         with the output of `hyperverge-control-plane fingerprint` on the control plane's host"
    );
    if !std::io::stdin().is_terminal() {
        bail!("{notice}, and pass it with --fingerprint. For a private CA, use --ca-file");
    }
    format!("Warning: {notice}.").lines().for_each(print::stderr_line);
    ensure!(print::confirm("Trust this certificate?")?, "cancelled; no password was sent");
    select(fingerprint);
    Ok(())
}

/// Returns the fingerprint of the server's certificate. The request has no credentials, because the
/// certificate isn't verified.
async fn fetch_fingerprint(url: &str) -> Result<Fingerprint> {
    let probe_url = format!("{url}/live");
    let transport = Transport::new(&probe_url, || {
        base_client_builder(REQUEST_TIMEOUT)
            .tls_danger_accept_invalid_certs(true)
            .tls_info(true)
            .redirect(reqwest::redirect::Policy::none())
    })?;
    let response = transport.client().await.head(&probe_url).send().await?;
    let certificate = response.extensions().get().and_then(TlsInfo::peer_certificate);
    Ok(Fingerprint::from_certificate(
        &certificate.context("the server sent no certificate")?.into(),
    ))
}
