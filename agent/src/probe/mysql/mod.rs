//! A sans-I/O implementation of the MySQL and MariaDB handshake (MySQL Internals, "Connection
//! Phase").
//!
//! The MySQL probe uses this module to log in. Other probes use it to start TLS and to disconnect
//! cleanly.

mod auth;
mod login;

pub use login::{Login, LoginStep, tls_request};

/// Size of a packet header: a three-byte length and a one-byte sequence ID.
pub const HEADER_BYTES: usize = 4;
pub const OK: u8 = 0;
pub const ERROR: u8 = 0xff;
/// An encoded `COM_QUIT` packet.
pub const QUIT: &[u8] = &[1, 0, 0, 0, 1];
const PROTOCOL_10: u8 = 10;
const CLIENT_SSL: u32 = 0x0800;

/// A packet received from the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Packet<'a> {
    pub sequence_id: u8,
    pub payload: &'a [u8],
}

impl<'a> Packet<'a> {
    /// Parses the first packet in `buffer`, returning `None` if it is incomplete.
    pub fn parse(buffer: &'a [u8]) -> Option<Self> {
        let payload = buffer.get(HEADER_BYTES..HEADER_BYTES + Self::payload_len(buffer)?)?;
        Some(Self { sequence_id: buffer[3], payload })
    }

    /// Returns the payload length declared by the first packet header in `buffer`.
    pub fn payload_len(buffer: &[u8]) -> Option<usize> {
        let [low, middle, high, _] = *buffer.first_chunk()?;
        usize::try_from(u32::from_le_bytes([low, middle, high, 0])).ok()
    }
}

/// Encodes a packet by prefixing `payload` with a header.
pub fn encode_packet(sequence_id: u8, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap_or_default().to_le_bytes();
    [&length[..3], &[sequence_id], payload].concat()
}

/// The initial handshake packet sent by the server.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Greeting {
    pub version: String,
    pub supports_tls: bool,
    challenge: Vec<u8>,
    plugin: String,
}

impl Greeting {
    /// Parses a protocol version 10 handshake.
    pub fn parse(payload: &[u8]) -> Option<Self> {
        let (version, rest) = split_at_nul(payload.strip_prefix(&[PROTOCOL_10])?);
        // The remaining fields are: thread ID, challenge (part 1), NUL, capabilities (low),
        // character set, status, capabilities (high), challenge length, padding, challenge (part 2)
        // and plugin name.
        let challenge = [rest.get(4..12)?, rest.get(31..43).unwrap_or_default()].concat();
        let capabilities = u16::from_le_bytes(*rest.get(13..)?.first_chunk()?);
        Some(Self {
            // MariaDB adds this prefix for clients that do not know its version numbers.
            version: version.strip_prefix("5.5.5-").unwrap_or(&version).to_owned(),
            supports_tls: u32::from(capabilities) & CLIENT_SSL != 0,
            challenge,
            plugin: split_at_nul(rest.get(44..).unwrap_or_default()).0,
        })
    }
}

/// Splits `bytes` into a NUL-terminated string and the remaining bytes.
fn split_at_nul(bytes: &[u8]) -> (String, &[u8]) {
    let mut parts = bytes.splitn(2, |byte| *byte == 0);
    let text = String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
    (text, parts.next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mysql_greeting_reports_tls_support() {
        let greeting = |capabilities_high| {
            [b"\x0a8.0.36\0\x01\0\0\0challeng\0\xff", &[capabilities_high][..]].concat()
        };
        let has_tls =
            |content: &[u8]| Greeting::parse(content).map(|greeting| greeting.supports_tls);
        assert_eq!([has_tls(&greeting(0xf7)), has_tls(&greeting(0xff))], [Some(false), Some(true)]);
        let full_greeting = greeting(0xff);
        assert!((0..full_greeting.len()).all(|length| has_tls(&full_greeting[..length]).is_none()));
    }
}
