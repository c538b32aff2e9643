//! Benchmark case for a TLS handshake with certificate verification.

use super::cpu::current_thread_runtime;
use super::{Case, listen};
use rustls::client::Resumption;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use serde_json::json;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::{TlsAcceptor, TlsConnector};

const SERVER_NAME: &str = "bench.example";

pub(crate) fn case() -> Case {
    let certified_key =
        rcgen::generate_simple_self_signed([SERVER_NAME.to_owned()]).expect("a certificate");
    let key =
        PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(certified_key.signing_key.serialize_der()));
    let chain = vec![certified_key.cert.der().clone()];
    let server = ServerConfig::builder_with_provider(hyperverge_trust::crypto_provider().into())
        .with_safe_default_protocol_versions()
        .expect("supported versions")
        .with_no_client_auth()
        .with_single_cert(chain, key);
    let port = serve(TlsAcceptor::from(Arc::new(server.expect("a certificate and its key"))));

    let mut roots = RootCertStore::empty();
    roots.add(certified_key.cert.der().clone()).expect("an authority");
    let mut client =
        ClientConfig::builder_with_provider(hyperverge_trust::crypto_provider().into())
            .with_safe_default_protocol_versions()
            .expect("supported versions")
            .with_root_certificates(roots)
            .with_no_client_auth();
    client.resumption = Resumption::disabled();
    let client = TlsConnector::from(Arc::new(client));
    let extra_fields =
        json!({ "tls": { "server_name": SERVER_NAME, "ca": certified_key.cert.pem() } });
    Case::new("tls", port, extra_fields, move |addr| baseline_client(client.clone(), addr))
}

async fn baseline_client(client: TlsConnector, addr: SocketAddr) {
    let stream = TcpStream::connect(addr).await.expect("connected");
    let name = ServerName::try_from(SERVER_NAME).expect("a name");
    client.connect(name, stream).await.expect("a handshake");
}

fn serve(acceptor: TlsAcceptor) -> u16 {
    let (listener, port) = listen();
    std::thread::spawn(move || {
        current_thread_runtime().block_on(async move {
            let listener = TcpListener::from_std(listener).expect("a listener");
            while let Ok((stream, _)) = listener.accept().await {
                let acceptor = acceptor.clone();
                tokio::spawn(async move {
                    let Ok(mut stream) = acceptor.accept(stream).await else { return };
                    drop(stream.read(&mut [0; 64]).await);
                });
            }
        });
    });
    port
}
