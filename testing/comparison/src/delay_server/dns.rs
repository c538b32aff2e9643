//! A DNS server with a fixed response delay. `m7.known.test` resolves to the address of monitor 7.
//!
//! This implements just enough of RFC 1035 for a stub resolver: one question per query, and at most
//! one address per response.

use super::{DNS_DELAY, DOMAIN, TimingLog, timestamps};
use crate::{clock, monitors};
use std::net::Ipv4Addr;
use std::sync::Arc;
use tokio::io::Interest;
use tokio::net::UdpSocket;

const HEADER_BYTES: usize = 12;
const TYPE_A: u16 = 1;

/// Responds to queries until reading from `socket` fails.
pub(super) async fn serve(socket: Arc<UdpSocket>, log: TimingLog) {
    let mut buffer = [0; 512];
    loop {
        let receive = || timestamps::receive(&*socket, &mut buffer);
        let Ok(meta) = socket.async_io(Interest::READABLE, receive).await else { return };
        let parsed = meta.from.zip(Query::parse(&buffer[..meta.len]));
        let Some((from, query)) = parsed else { continue };
        let socket = Arc::clone(&socket);
        let log = log.clone();
        tokio::spawn(async move {
            tokio::time::sleep(DNS_DELAY).await;
            let now = clock::unix_time();
            if socket.send_to(&query.build_response(), from).await.is_ok() {
                log.append(
                    "question",
                    &query.name,
                    &[meta.timestamp, now.saturating_sub(meta.timestamp)],
                );
            }
        });
    }
}

/// A parsed DNS query.
#[derive(Debug)]
struct Query {
    /// The raw header and question section.
    bytes: Vec<u8>,
    name: String,
    record_type: u16,
}

impl Query {
    fn parse(message: &[u8]) -> Option<Self> {
        let mut rest = message.get(HEADER_BYTES..)?;
        let mut labels = Vec::new();
        loop {
            let (length, tail) = rest.split_first()?;
            let (label, tail) = tail.split_at_checked((*length).into())?;
            rest = tail;
            if label.is_empty() {
                break;
            }
            labels.push(String::from_utf8_lossy(label).to_ascii_lowercase());
        }

        let (kind, rest) = rest.split_first_chunk()?;
        let length = message.len() - rest.get(2..)?.len();
        let bytes = message[..length].to_vec();
        let name = labels.join(".");
        Some(Self { bytes, name, record_type: u16::from_be_bytes(*kind) })
    }

    fn address(&self) -> Option<Ipv4Addr> {
        let host = self.name.strip_suffix(DOMAIN)?.strip_suffix('.')?;
        let index = host.strip_prefix('m')?.parse().ok()?;
        (self.record_type == TYPE_A).then(|| monitors::address(index))
    }

    fn build_response(&self) -> Vec<u8> {
        let address = self.address();
        let mut response = self.bytes.clone();
        // Flags: authoritative response, recursion desired as in the query, recursion available.
        response[2] = 0x84 | (self.bytes[2] & 1);
        response[3] = 0x80;
        // Section counts: one question, zero or one answer, and no other records.
        response[4..HEADER_BYTES].copy_from_slice(&[0, 1, 0, address.is_some().into(), 0, 0, 0, 0]);
        if let Some(address) = address {
            // Answer: pointer to the question's name, type A, class IN, one-second TTL, length 4.
            response.extend([0xc0, HEADER_BYTES as u8, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4]);
            response.extend(address.octets());
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn build_query(name: &str, kind: u8) -> Vec<u8> {
        let mut message = vec![7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
        for label in name.split('.') {
            message.push(u8::try_from(label.len()).expect("short"));
            message.extend(label.as_bytes());
        }
        message.extend([0, 0, kind, 0, 1]);
        // Append an EDNS record, which the parser must ignore.
        message.extend([0, 0, 41, 4, 0, 0, 0, 0, 0, 0, 0]);
        message
    }

    #[test]
    fn dns_server_resolves_monitor_hostname_to_its_ip() {
        let query = Query::parse(&build_query("M17.known.test", 1)).expect("a question");
        assert_eq!(query.name, "m17.known.test");
        let response = query.build_response();
        assert_eq!(response[..12], [7, 7, 0x85, 0x80, 0, 1, 0, 1, 0, 0, 0, 0]);
        assert!(response.ends_with(&monitors::address(17).octets()));
    }

    #[test]
    fn dns_query_for_unknown_name_or_type_returns_no_records() {
        for (name, kind) in [("m17.known.test", 28), ("known.test", 1), ("mx.known.test", 1)] {
            let query = Query::parse(&build_query(name, kind)).expect("a question");
            assert_eq!(query.build_response()[6..8], [0, 0], "{name} {kind}");
        }
        assert!(Query::parse(&build_query("a.test", 1)[..14]).is_none());
    }
}
