//! Encodes echo requests and decodes responses (RFC 792, RFC 4443).
//!
//! Each request carries a [`Token`], made of a serial number and a per-process nonce that only an
//! on-path observer could know. The header's identifier and sequence number are too short for this
//! purpose, and ping sockets choose the identifier themselves.
//!
//! An ICMP error quotes only the start of the request, which may exclude the token (RFC 792). In
//! that case, the request is identified by its sequence number and destination.

use super::fault::IcmpError;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Size of the ICMP header: type, code, checksum, identifier and sequence number.
pub(crate) const HEADER_BYTES: usize = 8;
const TOKEN_BYTES: usize = 16;
/// Maximum size of a request, chosen to fit in an Ethernet frame.
pub(crate) const MAX_REQUEST_BYTES: usize = HEADER_BYTES + 1_472;

/// ICMP or ICMPv6.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    V4,
    V6,
}

impl Version {
    /// Returns the ICMP version for the family of `address`.
    pub(super) fn for_address(address: IpAddr) -> Self {
        if address.is_ipv6() { Self::V6 } else { Self::V4 }
    }

    /// Returns the ICMP type numbers for echo request and echo reply.
    pub(crate) fn echo_types(self) -> (u8, u8) {
        match self {
            Self::V4 => (8, 0),
            Self::V6 => (128, 129),
        }
    }
}

/// Identifies an echo request sent by this process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Token {
    pub(super) nonce: u64,
    pub(super) serial: u64,
}

impl Token {
    /// Returns the ICMP sequence number for this token.
    pub(super) fn sequence(self) -> u16 {
        (self.serial & 0xffff) as u16
    }

    fn parse(payload: &[u8]) -> Option<Self> {
        let (nonce, rest) = payload.split_first_chunk()?;
        let (serial, _) = rest.split_first_chunk()?;
        Some(Self { nonce: u64::from_be_bytes(*nonce), serial: u64::from_be_bytes(*serial) })
    }
}

/// A received ICMP message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Message {
    Reply(Token),
    Error(IcmpError, QuotedRequest),
}

/// The part of a request that is quoted in an ICMP error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuotedRequest {
    pub(super) id: u16,
    pub(super) sequence: u16,
    pub(super) token: Option<Token>,
    /// `None` if the destination is reported by the socket rather than included in the message.
    pub(super) destination: Option<IpAddr>,
}

/// Encodes an echo request with `payload_len` bytes of payload into `buffer`, and returns the
/// packet.
pub(super) fn encode_request(
    version: Version,
    id: u16,
    token: Token,
    payload_len: u16,
    buffer: &mut [u8; MAX_REQUEST_BYTES],
) -> &[u8] {
    let payload_len = usize::from(payload_len).clamp(TOKEN_BYTES, MAX_REQUEST_BYTES - HEADER_BYTES);
    let packet = &mut buffer[..HEADER_BYTES + payload_len];
    packet[..4].copy_from_slice(&[version.echo_types().0, 0, 0, 0]);
    packet[4..6].copy_from_slice(&id.to_be_bytes());
    packet[6..8].copy_from_slice(&token.sequence().to_be_bytes());
    packet[8..16].copy_from_slice(&token.nonce.to_be_bytes());
    packet[16..24].copy_from_slice(&token.serial.to_be_bytes());
    for (index, byte) in packet[24..].iter_mut().enumerate() {
        *byte = (index & 0xff) as u8;
    }

    // The kernel computes the checksum for ping sockets and for IPv6, where it also covers the
    // addresses.
    if version == Version::V4 {
        let sum = checksum(packet);
        packet[2..4].copy_from_slice(&sum.to_be_bytes());
    }
    packet
}

/// Computes the Internet checksum (RFC 1071). The checksum field in `bytes` must be zero.
fn checksum(bytes: &[u8]) -> u16 {
    let (pairs, remainder) = bytes.as_chunks::<2>();
    let sum: u32 = pairs.iter().map(|pair| u32::from(u16::from_be_bytes(*pair))).sum();
    let mut sum = sum + remainder.first().map_or(0, |byte| u32::from(*byte) << 8);
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    !(sum as u16)
}

/// Parses an ICMP message that has no IP header. Returns `None` unless it is an echo reply or an
/// error.
pub fn parse(version: Version, message: &[u8]) -> Option<Message> {
    let (header, rest) = message.split_first_chunk::<HEADER_BYTES>()?;
    let kind = header[0];
    let code = header[1];
    if kind == version.echo_types().1 {
        return Token::parse(rest).map(Message::Reply);
    }

    let error = IcmpError::new(version, kind, code)?;
    let (destination, request) = match version {
        Version::V4 => parse_embedded_ipv4(rest)?,
        Version::V6 => parse_embedded_ipv6(rest)?,
    };
    Some(Message::Error(error, parse_quoted_request(version, request, Some(destination))?))
}

/// Removes the IPv4 header, which raw sockets include.
pub fn strip_ipv4_header(packet: &[u8]) -> Option<&[u8]> {
    let length = usize::from(packet.first()? & 0x0f) * 4;
    packet.get(length.max(20)..)
}

/// Parses the start of a request as quoted in an ICMP error.
pub(super) fn parse_quoted_request(
    version: Version,
    request: &[u8],
    destination: Option<IpAddr>,
) -> Option<QuotedRequest> {
    let (header, payload) = request.split_first_chunk::<HEADER_BYTES>()?;
    let [kind, 0, _, _, id_high, id_low, sequence_high, sequence_low] = *header else {
        return None;
    };
    (kind == version.echo_types().0).then(|| QuotedRequest {
        id: u16::from_be_bytes([id_high, id_low]),
        sequence: u16::from_be_bytes([sequence_high, sequence_low]),
        token: Token::parse(payload),
        destination,
    })
}

fn parse_embedded_ipv4(packet: &[u8]) -> Option<(IpAddr, &[u8])> {
    const ICMP: u8 = 1;
    let header = packet.first_chunk::<20>()?;
    let fragment = u16::from_be_bytes([header[6], header[7]]) & 0x1fff;
    if header[0] >> 4 != 4 || header[9] != ICMP || fragment != 0 {
        return None;
    }
    let destination = Ipv4Addr::from([header[16], header[17], header[18], header[19]]);
    Some((destination.into(), strip_ipv4_header(packet)?))
}

fn parse_embedded_ipv6(packet: &[u8]) -> Option<(IpAddr, &[u8])> {
    const ICMPV6: u8 = 58;
    const FRAGMENT: u8 = 44;
    let (header, rest) = packet.split_first_chunk::<40>()?;
    if header[0] >> 4 != 6 {
        return None;
    }
    let destination = Ipv6Addr::from(*header[24..].first_chunk::<16>()?);
    match header[6] {
        ICMPV6 => Some((destination.into(), rest)),
        FRAGMENT => match rest.split_first_chunk::<8>()? {
            ([ICMPV6, _, 0, offset_low, ..], request) if offset_low & 0xf8 == 0 => {
                Some((destination.into(), request))
            }
            _ => None,
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const TOKEN: Token = Token { nonce: 0x0102_0304_0506_0708, serial: 0x2_0009 };

    fn echo_request(version: Version) -> Vec<u8> {
        encode_request(version, 77, TOKEN, 32, &mut [0; MAX_REQUEST_BYTES]).to_vec()
    }

    /// Builds an ICMP error that quotes an IP header and the first `quoted_len` bytes of a request.
    fn error_message(version: Version, kind: u8, code: u8, quoted_len: usize) -> Vec<u8> {
        let mut message = vec![kind, code, 0, 0, 0, 0, 0, 0];
        match version {
            Version::V4 => {
                message.extend([0x45, 0, 0, 60, 0, 0, 0x40, 0, 64, 1, 0, 0, 10, 0, 0, 1]);
                message.extend([192, 0, 2, 9]);
            }
            Version::V6 => {
                message.extend([0x60, 0, 0, 0, 0, 40, 58, 64]);
                message.extend([0; 16]);
                message.extend(Ipv6Addr::LOCALHOST.octets());
            }
        }
        message.extend(&echo_request(version)[..quoted_len]);
        message
    }

    #[test]
    fn request_has_valid_checksum() {
        let packet = echo_request(Version::V4);
        assert_eq!(packet.len(), HEADER_BYTES + 32);
        assert_eq!(checksum(&packet), 0);
        assert_eq!(checksum(&[0x01]), !0x0100);
    }

    #[test]
    fn echo_reply_is_parsed_with_its_request_token() {
        for version in [Version::V4, Version::V6] {
            let mut reply = echo_request(version);
            assert_eq!(parse(version, &reply), None, "a request is no reply");
            reply[0] = version.echo_types().1;
            assert_eq!(parse(version, &reply), Some(Message::Reply(TOKEN)));
            assert_eq!(parse(version, &reply[..HEADER_BYTES + 15]), None, "too short");
        }
    }

    #[test]
    fn icmp_error_is_parsed_with_full_or_truncated_original_packet() {
        for (version, kind, code, destination) in [
            (Version::V4, 3, 1, IpAddr::from([192, 0, 2, 9])),
            (Version::V6, 3, 0, Ipv6Addr::LOCALHOST.into()),
        ] {
            for (quoted_len, token) in [(40, Some(TOKEN)), (24, Some(TOKEN)), (8, None)] {
                let message = error_message(version, kind, code, quoted_len);
                let Some(Message::Error(icmp_error, quoted)) = parse(version, &message) else {
                    panic!("{version:?} {quoted_len}");
                };
                assert_eq!((icmp_error.kind, icmp_error.code), (kind, code));
                let expected =
                    QuotedRequest { id: 77, sequence: 9, token, destination: Some(destination) };
                assert_eq!(quoted, expected);
            }
            assert_eq!(parse(version, &error_message(version, kind, code, 7)), None);
        }
    }

    #[test]
    fn unrelated_icmp_errors_are_ignored() {
        let mut udp = error_message(Version::V4, 3, 3, 40);
        udp[8 + 9] = 17;
        assert_eq!(parse(Version::V4, &udp), None);
        let mut later_fragment = error_message(Version::V4, 3, 1, 40);
        later_fragment[8 + 7] = 1;
        assert_eq!(parse(Version::V4, &later_fragment), None);
        let redirect = error_message(Version::V4, 5, 1, 40);
        assert_eq!(parse(Version::V4, &redirect), None);
    }

    proptest! {
        #[test]
        fn parsing_arbitrary_bytes_does_not_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            for version in [Version::V4, Version::V6] {
                let _read = parse(version, &bytes);
                let _quoted = parse_quoted_request(version, &bytes, None);
            }
            let _rest = strip_ipv4_header(&bytes);
        }
    }
}
