//! Benchmark case for a TLS handshake with certificate verification.

use super::cpu::runtime;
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

const NAME: &str = "bench.example";

pub(crate) fn case() -> Case {
    let made = rcgen::generate_simple_self_signed([NAME.to_owned()]).expect("a certificate");
    let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(made.signing_key.serialize_der()));
    let chain = vec![made.cert.der().clone()];
    let server = ServerConfig::builder().with_no_client_auth().with_single_cert(chain, key);
    let port = serve(TlsAcceptor::from(Arc::new(server.expect("a certificate and its key"))));

    let mut roots = RootCertStore::empty();
    roots.add(made.cert.der().clone()).expect("an authority");
    let mut client = ClientConfig::builder().with_root_certificates(roots).with_no_client_auth();
    client.resumption = Resumption::disabled();
    let client = TlsConnector::from(Arc::new(client));
    let more = json!({ "tls": { "server_name": NAME, "ca": made.cert.pem() } });
    Case::new("tls", port, more, move |to| bare(client.clone(), to))
}

async fn bare(client: TlsConnector, to: SocketAddr) {
    let stream = TcpStream::connect(to).await.expect("connected");
    let name = ServerName::try_from(NAME).expect("a name");
    client.connect(name, stream).await.expect("a handshake");
}

fn serve(acceptor: TlsAcceptor) -> u16 {
    let (listener, port) = listen();
    std::thread::spawn(move || {
        runtime().block_on(async move {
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
