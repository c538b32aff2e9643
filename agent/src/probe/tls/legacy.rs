//! Finds out whether a server refused a handshake only because the agent lacks its cipher suites.
//!
//! Browsers still accept RSA key exchange and CBC ciphers, which rustls omits. A server that needs
//! them sends the same alert as one without a certificate for the name, which is a real outage. So
//! the agent repeats its `ClientHello` with those suites added, and sees which one the server picks.

use rustls::{ClientConfig, ClientConnection};
use rustls_pki_types::ServerName;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The suites that Chrome or Firefox offers, and the agent doesn't.
const BROWSER_SUITES: [(u16, &str); 8] = [
    (0xc009, "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"),
    (0xc00a, "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA"),
    (0xc013, "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA"),
    (0xc014, "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA"),
    (0x009c, "TLS_RSA_WITH_AES_128_GCM_SHA256"),
    (0x009d, "TLS_RSA_WITH_AES_256_GCM_SHA384"),
    (0x002f, "TLS_RSA_WITH_AES_128_CBC_SHA"),
    (0x0035, "TLS_RSA_WITH_AES_256_CBC_SHA"),
];
/// In both hellos, the session ID follows the record header, message header, version and random.
const SESSION_ID_OFFSET: usize = 5 + 4 + 2 + 32;
/// Where a hello has the record's length and the two low bytes of the message's length.
const LENGTH_OFFSETS: [usize; 2] = [3, 7];

/// Returns the name of the suite that the server at `address` picks, if the agent lacks it.
pub(super) async fn find_missing_suite(
    config: &Arc<ClientConfig>,
    name: &ServerName<'static>,
    address: SocketAddr,
) -> Option<&'static str> {
    let mut hello = Vec::new();
    ClientConnection::new(Arc::clone(config), name.clone()).ok()?.write_tls(&mut hello).ok()?;
    add_browser_suites(&mut hello)?;

    let mut stream = TcpStream::connect(address).await.ok()?;
    stream.write_all(&hello).await.ok()?;
    let mut start = [0; SESSION_ID_OFFSET + 1];
    stream.read_exact(&mut start).await.ok()?;
    // Browsers only accept a `ServerHello` for TLS 1.2 or later.
    let [22, _, _, _, _, 2, _, _, _, 3, 3, .., session_id_bytes] = start else { return None };
    stream.read_exact(&mut vec![0; session_id_bytes.into()]).await.ok()?;
    let chosen = stream.read_u16().await.ok()?;
    BROWSER_SUITES.iter().find(|(id, _)| *id == chosen).map(|(_, name)| *name)
}

fn add_browser_suites(hello: &mut Vec<u8>) -> Option<()> {
    let added = Vec::from_iter(BROWSER_SUITES.iter().flat_map(|(id, _)| id.to_be_bytes()));
    let suites_offset = SESSION_ID_OFFSET + 1 + usize::from(*hello.get(SESSION_ID_OFFSET)?);
    let suites_bytes = u16::from_be_bytes(*hello.get(suites_offset..)?.first_chunk()?);
    for offset in LENGTH_OFFSETS.into_iter().chain([suites_offset]) {
        let length = hello.get_mut(offset..)?.first_chunk_mut()?;
        *length = (u16::from_be_bytes(*length) + u16::try_from(added.len()).ok()?).to_be_bytes();
    }
    let end = suites_offset + 2 + usize::from(suites_bytes);
    hello.splice(end..end, added);
    Some(())
}
