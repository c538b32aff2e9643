//! Limits for one check on this host. `hyperverge_protocol::limits` has those that the API shares.

use hyperverge_protocol::limits::TIMEOUT_MAX;
use std::time::Duration;

/// Addresses of one name that a check tries. The egress policy judges all of them.
pub const CONNECT_ADDRESSES: usize = 6;
/// How long one address may take before the next is tried too (RFC 8305, section 5).
pub const HEAD_START: Duration = Duration::from_millis(250);
/// Bytes of an answer's headers. Common servers send less than 16 KiB.
pub const HEAD_BYTES: usize = 64 * 1024;
/// Bytes that are read until the headers of an answer are complete. This is more than
/// [`HEAD_BYTES`], because interim (1xx) answers may come first, and a part of the body may come
/// along: in HTTP/2 up to its first window of 64 KiB.
pub const HEAD_PHASE_BYTES: u64 = 3 * HEAD_BYTES as u64;
/// Headers of an answer in HTTP/2 or 3, uncompressed. Each counts 32 bytes more than its text (RFC
/// 9113, section 6.5.2).
pub const HEADER_LIST_BYTES: u32 = 2 * HEAD_BYTES as u32;
/// Bytes that are read after the headers of an answer, besides what a monitor adds to its
/// `body_limit`. This stops empty frames, padding and compressed data without content.
pub const BODY_PHASE_BYTES: u64 = 8 * 1024 * 1024;
/// Bytes for the bodies of all running checks together: a quarter of the gigabyte that the packaged
/// unit allows (`MemoryMax=`). The rest is for ten thousand monitors, their connections and the
/// spool.
pub const BODIES_BYTES: usize = 256 * 1024 * 1024;
/// What parsed JSON takes of them for each byte of a large body.
pub const PARSED_BYTES: usize = 10;
/// The unit in which they are counted.
pub const BODIES_STEP: usize = 16 * 1024;
/// Members of one gzip body. Each needs a decoder, even without content. Servers send one, and
/// combined files have a few.
pub const GZIP_MEMBERS: usize = 64;
/// Nested codings of one body. A server uses one, and a proxy may add another.
pub const CODINGS: usize = 4;
/// Bytes between two nested codings.
pub const DECODED_BYTES: usize = 16 * 1024 * 1024;
/// Cookies that one check keeps.
pub const COOKIES: usize = 64;
/// Bytes of one cookie with its attributes (RFC 6265, section 6.1).
pub const COOKIE_BYTES: usize = 4_096;
/// Bytes of all cookies in one request.
pub const COOKIE_HEADER_BYTES: usize = 8 * 1024;
/// Bytes of a proxy's answer to CONNECT.
pub const TUNNEL_HEAD_BYTES: usize = 16 * 1024;
/// QUIC: streams that the peer may open. HTTP/3 uses three.
pub const QUIC_PEER_STREAMS: u32 = 8;
/// QUIC: bytes of one stream that the peer may send ahead.
pub const QUIC_STREAM_WINDOW: u32 = 1024 * 1024;
/// QUIC: bytes of one connection that either side may send ahead.
pub const QUIC_WINDOW: u32 = QUIC_STREAM_WINDOW + 256 * 1024;
/// QUIC: the connection ends after this time without data from the peer. This is longer than any
/// check, so that the check's own timeout comes first.
pub const QUIC_IDLE: Duration = TIMEOUT_MAX.saturating_add(Duration::from_secs(10));
/// QUIC: the interval for pings. Peers usually close an idle connection after 30 s, even if they
/// still owe an answer.
pub const QUIC_KEEP_ALIVE: Duration = Duration::from_secs(10);
/// Headers of an answer in HTTP/1.1. [`HEAD_BYTES`] limits their size.
pub const HEADERS: usize = 1_000;
/// How long a failed check waits for the beginning of the answer, as a sample.
pub const SAMPLE_PATIENCE: Duration = Duration::from_millis(500);
/// The time that a flow has for its clean-up, also after its timeout.
pub const CLEANUP: Duration = Duration::from_secs(5);
/// If a check ends later than this after its timeout, this host was stopped or overloaded. Then the
/// failure does not count against the target.
pub const STALL: Duration = Duration::from_secs(1);
/// If the host slept for longer than this during a check, a failure does not count against the
/// target. The time must exceed the delay between reading two clocks.
pub const SLEPT: Duration = Duration::from_secs(1);
/// Certificates of one chain that are examined, to explain a refusal or to find the first that
/// expires.
pub const CHAIN_CERTIFICATES: usize = 16;
/// Host names in the message about a certificate for another host.
pub const NAMES_SHOWN: usize = 3;
/// With this many shared TLS configurations, the agent drops those of removed monitors.
pub const TLS_SWEEP: usize = 64;
/// Certificate chains whose facts are cached, and the size of the largest cached chain.
pub const TLS_CHAINS: usize = 256;
/// See [`TLS_CHAINS`].
pub const TLS_CHAIN_BYTES: usize = 16 * 1024;
/// Independent lookups of one name at the same time. Further ones may share an answer with the
/// last. At most the bits of a `u64`.
pub const LOOKUP_LANES: usize = 64;
/// How often the host's resolver configuration is checked for changes, at most.
pub const RESOLV_CONF_LOOK: Duration = Duration::from_secs(10);
/// How long an answer of the host's name servers proves that they work. If they fail, targets are
/// blamed for up to this time.
pub const OWN_SERVERS_PATIENCE: Duration = Duration::from_secs(2);
/// How long a lookup waits until a test query checks the host's name servers, unless they have
/// answered recently.
pub const OWN_SERVERS_DOUBT: Duration = Duration::from_millis(300);
/// How long such a test query may take after the servers refused a query or failed. They know its
/// answer, or need one query for it.
pub const OWN_SERVERS_WITNESS: Duration = Duration::from_secs(2);
/// If a deadline is noticed later than this, the process was stopped or very busy.
pub const HELD_UP: Duration = Duration::from_millis(5);
/// How often a delayed check asks the runtime for new data before it counts as timed out. The
/// runtime delivers about a thousand events at a time.
pub const LAST_LOOKS: usize = 16;
/// Sockets that pings share, one for each combination of protocol and options. Beyond that, sockets
/// without a running check are closed.
pub const PING_SOCKETS: usize = 64;
/// The receive buffer of such a socket. A reply takes about 800 bytes. Many replies arrive together
/// if this process was paused.
pub const PING_BUFFER_BYTES: usize = 4 * 1024 * 1024;
/// Messages that are read before other tasks may run.
pub const PING_DRAIN: usize = 256;
/// How long a pinged address may take to reply before the next address of the name is pinged.
pub const PING_PATIENCE: Duration = Duration::from_secs(1);
/// How often sending a request is tried, because the kernel may first report errors of other
/// requests.
pub const PING_SEND_ATTEMPTS: u32 = 4;
/// The size of answers over UDP that a name server is asked to respect. Every network transports it
/// unfragmented (recommendation of DNS Flag Day 2020).
pub const DNS_UDP_PAYLOAD: u16 = 1_232;
/// The size of answers over UDP that are accepted.
pub const DNS_UDP_BYTES: usize = 4_096;
/// Datagrams that do not answer the query, until the check gives up.
pub const STRAYS: u32 = 1_000;
/// Bytes that are read from one connection. This is higher than all other limits. It stops data
/// without content, such as empty TLS records.
pub const WIRE_BYTES: u64 = 32 * 1024 * 1024;
/// Bytes that the server may send in one conversation.
pub const CONVERSATION_BYTES: usize = 64 * 1024;
/// The buffer for each read of a conversation.
pub const READ_BYTES: usize = 2 * 1024;
/// Steps of about 30 ns for the searches of one conversation. Beyond that, searches become rare,
/// because an answer may arrive in very many small pieces.
pub const SEARCH_STEPS: usize = 4 * 1024 * 1024;
/// How long a check waits after the handshake for a server that asked for a client certificate, if
/// the server has sent nothing else. Most servers answer the end of the connection within a round
/// trip.
pub const FAREWELL_PATIENCE: Duration = Duration::from_secs(2);
/// A line of a protocol that begins unencrypted (RFC 5321 allows 512 bytes, RFC 9051 8192).
pub const LINE_BYTES: usize = 8 * 1024;
/// Aliases between the requested name and its records.
pub const DNS_ALIASES: usize = 16;
/// An answer to `kind: udp`. Datagrams on the internet are smaller.
pub const UDP_ANSWER_BYTES: usize = 4 * 1024;
/// The longest DNS message.
pub const DNS_MESSAGE_BYTES: usize = 65_535;
/// How long a trace waits for a hop before it also tries the next one.
pub const HOP_SPACING: Duration = Duration::from_millis(30);
