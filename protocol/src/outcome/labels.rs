//! Short labels for failure reasons, used in notifications and fallback alerts.

use super::Reason;

impl Reason {
    /// Returns a label for the most common reasons that is shorter than their explanation.
    pub fn short_label(self) -> Option<&'static str> {
        Some(match self {
            Self::DnsNxdomain => "host not found",
            Self::DnsNoAddress => "no IP address for host",
            Self::DnsServfail => "DNS server failure",
            Self::DnsTimeout | Self::TimeoutResolve => "DNS timeout",
            Self::ConnectRefused => "connection refused",
            Self::ConnectReset => "connection reset",
            Self::ConnectUnreachable => "host unreachable",
            Self::TimeoutConnect => "connection timeout",
            Self::TimeoutTls => "TLS handshake timeout",
            Self::TimeoutProcessing => "response timeout",
            Self::TimeoutTransfer => "download timeout",
            Self::TlsExpired => "certificate expired",
            Self::TlsNotYetValid => "certificate not valid yet",
            Self::TlsWrongHost => "certificate name mismatch",
            Self::TlsUnknownIssuer => "untrusted certificate",
            Self::TlsSelfSigned => "self-signed certificate",
            Self::TlsHandshake => "TLS handshake failed",
            Self::CertificateDays => "certificate expires soon",
            Self::ResetProcessing => "connection closed without a response",
            Self::ResetTransfer => "incomplete response",
            Self::HttpMalformed => "malformed response",
            Self::Inverted => "unexpectedly reachable",
            Self::TokenServer => "OAuth token request failed",
            Self::HttpChallenge => "firewall challenge",
            Self::Status => "unexpected status",
            Self::Body => "unexpected response body",
            Self::Latency => "slow response",
            Self::SomeAddresses => "some IP addresses failing",
            _ => return None,
        })
    }
}
