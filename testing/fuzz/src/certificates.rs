//! Fuzzes the parsing of TLS server certificates.

use crate::Target;
use crate::server::{accept, listen};
use rustls::crypto::ring;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use serde_json::json;
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

pub(crate) fn target() -> Target {
    let certified_key =
        rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let key = PrivateKeyDer::try_from(certified_key.signing_key.serialize_der()).expect("its key");
    let key = ring::sign::any_supported_type(&key).expect("a usable key");
    let monitors =
        [json!({ "ca": certified_key.cert.pem() }), json!({ "verify": false }), json!({})]
            .map(|tls| json!({ "kind": "tls", "target": "SERVER", "tls": tls }));
    let (checks, listener) = listen(&monitors);

    let run = move |input: &[u8]| {
        let Some((monitor_index, certificate)) = input.split_first() else { return false };
        let chain = CertifiedKey::new(vec![certificate.to_vec().into()], Arc::clone(&key));
        let config =
            rustls::ServerConfig::builder_with_provider(hyperverge_trust::crypto_provider().into())
                .with_safe_default_protocol_versions()
                .expect("versions")
                .with_no_client_auth()
                .with_cert_resolver(Arc::new(SingleCertAndKey::from(chain)));
        let acceptor = TlsAcceptor::from(Arc::new(config));
        checks.run(*monitor_index, async { drop(acceptor.accept(accept(&listener).await).await) })
    };

    let seeds = (0..3)
        .map(|monitor_index| [&[monitor_index], &certified_key.cert.der()[..]].concat())
        .collect();
    Target { name: "certificate", seeds, run: Box::new(run) }
}
