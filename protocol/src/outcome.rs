//! Step 4 of ARCHITECTURE.md, the result: what a probe found.
//!
//! A probe returns an [`Observation`] to its runner, which sends it as a `ResultRow` of a batch.
//! `policy` and `unsupported` describe the agent, not the target, so they count as no data.

mod details;
mod headers;
mod measurements;
pub(crate) mod node;
mod steps;

use crate::failure::{FailureMessage, MessageMetadata};
use crate::probes::ReasonInfo;
use serde::{Deserialize, Serialize};
use std::time::Duration;

pub use crate::legacy::node_of;
pub use details::{Details, DnsFacts, FailedAddress, HttpFacts, IcmpFacts, TlsFacts};
pub use headers::AnswerHeader;
pub use measurements::Measurements;
pub use node::with_node;
pub use steps::StepResult;

/// How one check ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum Outcome {
    /// The target met all expectations.
    Ok,
    /// The target met `expect`, but exceeded a limit of `warn`.
    Degraded,
    /// The target did not meet the expectations.
    Fail,
    /// The policy of the agent's host forbids the check. Counts as no data.
    Policy,
    /// This agent cannot make this check. Counts as no data.
    Unsupported,
}

/// Why a check is not `ok`. The list is closed, because reasons are metric labels, a database
/// column and words that people search for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    DnsNxdomain,
    DnsNoAddress,
    DnsServfail,
    DnsRefused,
    DnsTimeout,
    DnsError,
    DnsMalformed,
    DnsRcode,
    DnsAnswer,
    DnsTtl,
    DnsAuthority,
    ConnectRefused,
    ConnectReset,
    ConnectUnreachable,
    ConnectError,
    TimeoutResolve,
    TimeoutConnect,
    TimeoutTls,
    TimeoutProcessing,
    TimeoutTransfer,
    TlsExpired,
    TlsNotYetValid,
    TlsWrongHost,
    TlsUnknownIssuer,
    TlsSelfSigned,
    TlsIncompleteChain,
    TlsRevoked,
    TlsWeak,
    TlsPin,
    TlsClientCertificate,
    Starttls,
    TlsReset,
    TlsHandshake,
    CertificateDays,
    ChainDays,
    ResetProcessing,
    ResetTransfer,
    HttpMalformed,
    HttpHeadersTooLarge,
    HttpVersion,
    HttpEncoding,
    Proxy,
    RedirectLimit,
    RedirectInvalid,
    RedirectDowngrade,
    Status,
    Body,
    BodyTooLarge,
    Header,
    /// The answer was not the expected one, as in a dialogue or a GraphQL query.
    Response,
    IcmpNoReply,
    IcmpUnreachable,
    PacketLoss,
    Jitter,
    Latency,
    Assertion,
    /// The body breaks `expect.schema` or `warn.schema`.
    Schema,
    Inverted,
    /// Some addresses fail and others work (`network.each_address`).
    SomeAddresses,
    PolicyAddress,
    PolicyPort,
    PolicyScheme,
    PolicyMethod,
    PolicyRate,
    UnsupportedKind,
    UnsupportedSpec,
    UnsupportedPermission,
    UnsupportedFamily,
    /// The agent lacks descriptors, ports or memory. It never counts against the target.
    AgentFault,
    /// The token server gives no token, so the target cannot be checked.
    TokenServer,
    /// A reason that only one kind has; see [`crate::probes`].
    #[serde(skip)]
    Of(&'static ReasonInfo),
}

impl Reason {
    /// The word used on the wire, in the database and in metrics.
    pub fn as_str(self) -> String {
        if let Self::Of(reason) = self {
            return reason.word.to_owned();
        }
        match serde_json::to_value(self) {
            Ok(serde_json::Value::String(word)) => word,
            _ => String::new(),
        }
    }

    /// Reads a word. Returns `None` if this version does not know it.
    pub fn parse(word: &str) -> Option<Self> {
        let shared = serde_json::from_value(serde_json::Value::String(word.to_owned())).ok();
        shared.or_else(|| ReasonInfo::find(word).map(Self::Of))
    }
}

/// How long each phase took, under blackbox_exporter's names. A phase that did not happen is
/// `None`. With redirects, each phase is a sum.
///
/// A phase is the time of the network and the target. It ends when the kernel receives the data
/// (see `probe::arrival` of the agent), not when the agent reads it. Without time stamps of the
/// kernel it ends when the agent reads the data. A phase in which the check fails lasts until the
/// agent notices.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Phases {
    /// From the name to its addresses.
    pub resolve: Option<Duration>,
    /// From SYN to SYN-ACK, as TCP measures it. If the SYN was sent again, the phase lasts until
    /// the agent notices the connection. It includes addresses that failed before, and the tunnel
    /// through a proxy. QUIC has no such phase, because it connects during the handshake.
    pub connect: Option<Duration>,
    /// From the ClientHello to the peer's last handshake message, without the agent's own computing
    /// time. With QUIC, from the first packet to the established connection, which compares with
    /// `connect` and `tls` together.
    pub tls: Option<Duration>,
    /// From the written request to the first byte of the answer.
    pub processing: Option<Duration>,
    /// From the first byte to the last one, or to the end of the connection if that ends the
    /// answer.
    pub transfer: Option<Duration>,
}

/// What a probe found, before it has a date and a number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Observation {
    pub outcome: Outcome,
    /// `None` exactly when the outcome is `Ok`.
    pub reason: Option<Reason>,
    /// One sentence for people, at most [`crate::limits::MESSAGE_BYTES`], no secrets.
    pub message: String,
    /// The failure details behind `message`. Use [`Self::set_message`] to update both fields.
    pub metadata: Option<Box<MessageMetadata>>,
    pub phases: Phases,
    /// The address that the check reached, or tried last.
    pub address: Option<std::net::SocketAddr>,
    /// Protocol status, e.g. HTTP 200.
    pub status: Option<u16>,
    /// When the leaf certificate expires, Unix seconds.
    pub certificate_expires_s: Option<i64>,
    /// On failure, the beginning of the answer.
    pub sample: Vec<u8>,
    pub redirects: u8,
    pub body_bytes: u64,
    /// Other facts of its kind.
    pub details: Option<Box<Details>>,
    /// The answers, for a trial that asks for them. No row has them.
    pub preview: Option<Box<crate::wire::Preview>>,
}

// prost does not derive it for a message with a list of messages.
impl Eq for crate::wire::Preview {}

impl Phases {
    /// The sum of all phases: the time of network and target, without the agent's own time.
    pub fn total(&self) -> Duration {
        [self.resolve, self.connect, self.tls, self.processing, self.transfer]
            .into_iter()
            .flatten()
            .sum()
    }
}

impl Observation {
    /// The facts of its kind, for the probe to fill in.
    pub fn details_mut(&mut self) -> &mut Details {
        self.details.get_or_insert_default()
    }

    /// Removes and returns the message with its metadata.
    pub fn take_message(&mut self) -> FailureMessage {
        FailureMessage {
            text: std::mem::take(&mut self.message),
            metadata: self.metadata.take().unwrap_or_default(),
        }
    }

    /// Replaces the message and its metadata.
    pub fn set_message(&mut self, message: FailureMessage) {
        self.message = message.text;
        self.metadata = Some(message.metadata);
    }

    /// An observation with nothing but outcome, reason and message.
    pub fn bare(outcome: Outcome, reason: Option<Reason>, message: impl Into<String>) -> Self {
        Self {
            outcome,
            reason,
            message: message.into(),
            metadata: None,
            phases: Phases::default(),
            address: None,
            status: None,
            certificate_expires_s: None,
            sample: Vec::new(),
            redirects: 0,
            body_bytes: 0,
            details: None,
            preview: None,
        }
    }
}
