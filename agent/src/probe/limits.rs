//! Agent-side limits for checks. Limits shared with the API are in `hyperverge_protocol::limits`.

use hyperverge_protocol::limits::TIMEOUT_MAX;
use std::time::Duration;

/// Maximum number of a name's addresses that a check tries. The egress policy still checks every
/// address.
pub const MAX_CONNECT_ADDRESSES: usize = 6;
/// Delay before trying the next address in parallel (RFC 8305, section 5).
pub const CONNECTION_ATTEMPT_DELAY: Duration = Duration::from_millis(250);
/// Time after which an address is abandoned for the next, if there is no socket to try both.
pub const SEQUENTIAL_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum size of the response headers. Typical servers send less than 16 KiB.
pub const MAX_HEADER_BYTES: usize = 64 * 1024;
/// Maximum number of bytes read before the response headers are complete.
///
/// This exceeds [`MAX_HEADER_BYTES`] to allow for interim (1xx) responses and for body data that
/// arrives with the headers, which in HTTP/2 can fill the initial 64 KiB window.
pub const MAX_HEADER_PHASE_BYTES: u64 = 3 * MAX_HEADER_BYTES as u64;
/// Maximum uncompressed size of HTTP/2 and HTTP/3 response headers, including 32 bytes of overhead
/// per header (RFC 9113, section 6.5.2).
pub const MAX_HEADER_LIST_BYTES: u32 = 2 * MAX_HEADER_BYTES as u32;
/// Maximum number of bytes read after the response headers, plus any amount by which a monitor
/// raises its `body_limit`. This bounds empty frames, padding and compressed data that decodes to
/// nothing.
pub const MAX_BODY_PHASE_BYTES: u64 = 8 * 1024 * 1024;
/// Total memory available for the response bodies of all running checks.
///
/// This is a quarter of the packaged systemd unit's 1 GiB `MemoryMax=`. The rest is left for 10,000
/// monitors, their connections and the spool.
pub const BODY_BUDGET_BYTES: usize = 256 * 1024 * 1024;
/// Memory reserved for parsing a large JSON body, as a multiple of the body's size.
pub const JSON_MEMORY_FACTOR: usize = 10;
/// Memory for response bodies is reserved in multiples of this many bytes.
pub const BODY_BUDGET_GRANULARITY: usize = 16 * 1024;
/// Maximum number of members in a gzip body. Even an empty member needs its own decoder. Servers
/// normally send one member, and concatenated files have a few.
pub const MAX_GZIP_MEMBERS: usize = 64;
/// Maximum number of nested content codings. A server normally applies one, and a proxy may add
/// another.
pub const MAX_CONTENT_CODINGS: usize = 4;
/// Maximum size of the intermediate data between two nested content codings.
pub const MAX_INTERMEDIATE_BYTES: usize = 16 * 1024 * 1024;
/// Maximum number of cookies stored per check.
pub const MAX_COOKIES: usize = 64;
/// Maximum size of a cookie, including its attributes (RFC 6265, section 6.1).
pub const MAX_COOKIE_BYTES: usize = 4_096;
/// Maximum combined size of the cookies sent in one request.
pub const MAX_COOKIE_HEADER_BYTES: usize = 8 * 1024;
/// Maximum size of a proxy's response to CONNECT.
pub const MAX_CONNECT_RESPONSE_BYTES: usize = 16 * 1024;
/// Maximum number of streams that a QUIC peer may open. HTTP/3 uses three.
pub const MAX_QUIC_PEER_STREAMS: u32 = 8;
/// QUIC receive window per stream, in bytes.
pub const QUIC_STREAM_WINDOW: u32 = 1024 * 1024;
/// QUIC send and receive window per connection, in bytes.
pub const QUIC_CONNECTION_WINDOW: u32 = QUIC_STREAM_WINDOW + 256 * 1024;
/// QUIC idle timeout. It exceeds the maximum check timeout, so that the check always times out
/// first.
pub const QUIC_IDLE_TIMEOUT: Duration = TIMEOUT_MAX.saturating_add(Duration::from_secs(10));
/// Interval between QUIC keep-alive pings. Peers typically close an idle connection after 30
/// seconds, even if a response is pending.
pub const QUIC_KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum number of HTTP/1.1 response headers. Their total size is limited by
/// [`MAX_HEADER_BYTES`].
pub const MAX_HEADERS: usize = 1_000;
/// Maximum time that a failed check waits for a sample of the response body.
pub const SAMPLE_READ_TIMEOUT: Duration = Duration::from_millis(500);
/// Time allowed for a flow's clean-up steps, even after the check has timed out.
pub const CLEANUP_TIMEOUT: Duration = Duration::from_secs(5);
/// If a check overruns its timeout by more than this, the agent's host was paused or overloaded, so
/// the failure isn't attributed to the target.
pub const STALL_THRESHOLD: Duration = Duration::from_secs(1);
/// If the host was suspended for longer than this during a check, a failure isn't attributed to the
/// target. Must exceed the delay between two consecutive clock reads.
pub const SUSPEND_THRESHOLD: Duration = Duration::from_secs(1);
/// Maximum number of certificates in a chain that are inspected to explain a rejection or find the
/// earliest expiry.
pub const MAX_CHAIN_CERTIFICATES: usize = 16;
/// Maximum number of certificate names listed in a hostname mismatch message.
pub const MAX_DISPLAYED_NAMES: usize = 3;
/// Number of cached TLS configurations at which entries for removed monitors are evicted.
pub const TLS_CACHE_SWEEP_THRESHOLD: usize = 64;
/// Maximum number of parsed certificate chains to cache, at about 250 bytes each.
pub const MAX_CACHED_CHAINS: usize = 12_288;
/// Maximum number of valid certificate signatures to remember, at about 50 bytes each.
pub const MAX_CACHED_SIGNATURES: usize = 2 * MAX_CACHED_CHAINS;
/// Maximum number of independent concurrent lookups of one name. Further lookups share the last
/// resolver and may be deduplicated. Must not exceed the number of bits in a `u64`.
pub const MAX_RESOLVER_POOL_SIZE: usize = 64;
/// Maximum number of the host's name servers that are used, as in the C library.
pub const MAX_NAME_SERVERS: usize = 3;
/// How long a name server may be silent before the next is asked. The C library waits five seconds,
/// which would use up half of a check's default timeout.
pub const NAME_SERVER_PATIENCE: Duration = Duration::from_secs(1);
/// How long a lookup that has IPv4 addresses waits for the IPv6 ones. Some firewalls drop those
/// queries, and other clients then carry on with IPv4.
pub const IPV6_LOOKUP_PATIENCE: Duration = Duration::from_secs(2);
/// How long a silent name server is awaited if a later one says that the name doesn't exist.
pub const NAME_SERVER_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum size of a certificate revocation list. The largest public ones have over 20 MB.
pub const MAX_CRL_BYTES: usize = 31 * 1024 * 1024;
/// Size above which only one download at a time may proceed.
pub const LARGE_DOWNLOAD_BYTES: usize = 512 * 1024;
/// Maximum number of revocation lists that are downloaded at once.
pub const MAX_CRL_DOWNLOADS: usize = 8;
pub const CRL_DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(120);
/// Minimum time between downloads of a revocation list, whether or not they succeed.
pub const CRL_REFRESH_INTERVAL: Duration = Duration::from_hours(1);
/// How long a revocation list is kept after a check last needed it.
pub const CRL_IDLE_TIMEOUT: Duration = Duration::from_hours(50);
/// Maximum number of revocation lists. Let's Encrypt alone has over 1,000.
pub const MAX_CRLS: usize = 12_288;
/// Maximum number of revoked certificates in all lists, at six bytes each.
pub const MAX_REVOKED_SERIALS: usize = 8_000_000;
/// Maximum number of revoked certificates that are remembered without their lists.
pub const MAX_KNOWN_REVOCATIONS: usize = 16_384;
/// How long a server has to show that it only supports algorithms that the agent lacks.
pub const LEGACY_TLS_TIMEOUT: Duration = Duration::from_secs(3);
/// Minimum interval between checks for changes to the host's resolver configuration.
pub const RESOLV_CONF_POLL_INTERVAL: Duration = Duration::from_secs(10);
/// How long the host's name servers are considered healthy after a response. If they go down,
/// lookup failures are attributed to targets for up to this long.
pub const NAME_SERVER_HEALTH_TTL: Duration = Duration::from_secs(2);
/// How long a lookup waits before sending a test query to the host's name servers, if they haven't
/// responded recently.
pub const DNS_TEST_QUERY_DELAY: Duration = Duration::from_millis(300);
/// Timeout for the test query sent after the host's name servers refuse or fail a lookup. The
/// servers either have the answer cached or need only one upstream query.
pub const DNS_TEST_QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// If a deadline fires later than this, the process is assumed to have been paused or overloaded.
pub const TIMER_LAG_THRESHOLD: Duration = Duration::from_millis(5);
/// Maximum number of times that a delayed check polls for pending I/O before timing out. The
/// runtime delivers about 1,000 events per poll.
pub const MAX_FINAL_POLLS: usize = 16;
/// Number of shared ping sockets at which idle sockets are closed. Each combination of protocol and
/// options needs its own socket.
pub const MAX_PING_SOCKETS: usize = 64;
/// Receive buffer size for a ping socket. Each reply uses about 800 bytes, and many can queue up
/// while the process is paused.
pub const PING_BUFFER_BYTES: usize = 4 * 1024 * 1024;
/// Maximum number of messages read from a ping socket before yielding to other tasks.
pub const PING_READ_BATCH_SIZE: usize = 256;
/// Time to wait for an echo reply before trying the target's next address.
pub const PING_FALLBACK_DELAY: Duration = Duration::from_secs(1);
/// Maximum number of attempts to send an echo request. Retries are needed because a send can fail
/// with a pending error from another request.
pub const MAX_PING_SEND_ATTEMPTS: u32 = 4;
/// UDP payload size advertised to name servers, as recommended by DNS Flag Day 2020 to avoid
/// fragmentation.
pub const DNS_UDP_PAYLOAD: u16 = 1_232;
/// Maximum accepted size of a DNS response over UDP.
pub const MAX_DNS_UDP_BYTES: usize = 4_096;
/// Maximum size of an error response that is searched for GraphQL errors.
pub const MAX_ERROR_BODY_BYTES: usize = 64 * 1024;
/// Maximum number of times that a check sends a query over UDP to one server.
pub const MAX_TRANSMISSIONS: u32 = 5;
/// Minimum time between the transmissions of a query, however short the timeout is.
pub const MIN_RETRANSMIT_INTERVAL: Duration = Duration::from_millis(250);
/// Maximum time between the transmissions of a query. NTP servers may rate limit faster clients.
pub const MAX_RETRANSMIT_INTERVAL: Duration = Duration::from_secs(2);
/// Maximum number of unrelated datagrams that a check ignores while waiting for a response.
pub const MAX_STRAY_DATAGRAMS: u32 = 1_000;
/// Maximum number of bytes read from one connection. This exceeds all other read limits, and guards
/// against floods that carry no content, such as empty TLS records.
pub const MAX_CONNECTION_BYTES: u64 = 32 * 1024 * 1024;
/// Maximum number of bytes that a server may send during a TCP conversation.
pub const MAX_CONVERSATION_BYTES: usize = 64 * 1024;
/// Size of the read buffer for a TCP conversation.
pub const READ_BUFFER_BYTES: usize = 2 * 1024;
/// CPU budget for pattern matching on a TCP check's responses, in steps of about 30 ns. Searches
/// are throttled once it is spent, because a response may arrive in many small chunks.
pub const SEARCH_STEP_BUDGET: usize = 4 * 1024 * 1024;
/// Maximum time to wait for a silent server after a TLS handshake in which it requested a client
/// certificate. Most servers respond within one round trip when the connection is closed.
pub const GRACEFUL_CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum line length during STARTTLS negotiation. RFC 5321 allows 512 bytes, and RFC 9051 allows
/// 8,192.
pub const MAX_LINE_BYTES: usize = 8 * 1024;
/// Maximum number of aliases followed from the queried name to its records.
pub const MAX_DNS_ALIASES: usize = 16;
/// Maximum size of a response to a UDP check. Datagrams on the internet are smaller than this.
pub const MAX_UDP_RESPONSE_BYTES: usize = 4 * 1024;
/// Maximum size of a DNS message.
pub const MAX_DNS_MESSAGE_BYTES: usize = 65_535;
/// Time that a traceroute waits for a hop before also probing the next hop.
pub const HOP_PROBE_INTERVAL: Duration = Duration::from_millis(30);
