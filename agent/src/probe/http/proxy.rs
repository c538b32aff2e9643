//! Connects to a target through a proxy.
//!
//! | Proxy | Target | Method |
//! |---|---|---|
//! | HTTP | `https` | CONNECT tunnel |
//! | HTTP | `http` | absolute URL in the request |
//! | SOCKS5 | any | tunnel |
//!
//! The agent resolves the proxy's address and checks it against the host's egress policy. The proxy
//! resolves the target, so the policy can only check the target's URL (see `Target::new`). A
//! monitor can therefore reach anything that its proxy allows.
//!
//! The `[egress]` proxy belongs to the agent's host, so its errors aren't reported as target
//! failures. For a proxy configured on the monitor, all connection failures except timeouts have
//! the reason `proxy`. Tunnel setup counts towards the `connect` phase, and a TLS handshake with
//! the proxy towards the `tls` phase.

use super::stream::Stream;
use super::target::Target;
use crate::clock;
use crate::probe::ProbeContext;
use crate::probe::deadline::{Deadline, Phase};
use crate::probe::dial::{add_duration, dial, elapsed_since, handshake_tls};
use crate::probe::endpoint::server_name;
use crate::probe::failure::Failure;
use crate::probe::limits;
use crate::probe::route::Route;
use crate::probe::tls::{TlsClient, alpn};
use ::http::HeaderValue;
use hyperverge_protocol::egress::{self, Destination, ProxyScheme, parse_proxy};
use hyperverge_protocol::monitor::TlsOptions;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use rustls_pki_types::ServerName;
use std::io;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use url::Host;

/// A validated proxy configuration, ready to connect.
#[derive(Debug)]
pub(super) struct Proxy {
    destination: Destination,
    port: u16,
    protocol: ProxyProtocol,
    /// The route to the proxy.
    route: Route,
    /// The proxy's host and port, for use in failure messages.
    display_name: String,
    /// Whether the proxy comes from the agent's `[egress]` settings rather than from the monitor.
    is_host_proxy: bool,
    /// Whether to tunnel plaintext targets too, which is needed for protocols other than HTTP/1.
    force_tunnel: bool,
}

#[derive(Debug)]
enum ProxyProtocol {
    Http { tls: Option<(TlsClient, ServerName<'static>)>, authorization: Option<HeaderValue> },
    Socks5 { credentials: Option<SocksCredentials> },
}

/// A SOCKS5 username and password.
struct SocksCredentials(String, String);

impl std::fmt::Debug for SocksCredentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Secret")
    }
}

impl Proxy {
    /// Creates a proxy from a monitor's `http.proxy` URL. `route` is the route for hosts other than
    /// the target.
    pub(super) fn new(context: &ProbeContext, url: &str, route: Route) -> Result<Self, Failure> {
        Self::from_config(
            context,
            parse_proxy(url).map_err(|error| invalid_proxy(&error.to_string()))?,
            route,
        )
    }

    /// Creates a proxy from the agent's `[egress]` settings.
    pub(super) fn from_host_config(
        context: &ProbeContext,
        proxy: &egress::Proxy,
    ) -> Result<Self, Failure> {
        Ok(Self {
            is_host_proxy: true,
            ..Self::from_config(context, proxy.clone(), Route::for_host_proxy())?
        })
    }

    fn from_config(
        context: &ProbeContext,
        proxy: egress::Proxy,
        route: Route,
    ) -> Result<Self, Failure> {
        let destination = route
            .policy(context)
            .check_url_host(&proxy.url)
            .map_err(|violation| Failure::policy(Reason::PolicyAddress, &violation))?;
        let host = proxy.url.host().ok_or_else(|| invalid_proxy("must include a host name"))?;
        let display_name = format!("{host}:{}", proxy.port);

        let tls = match proxy.scheme {
            ProxyScheme::Https => {
                let client = context.0.tls.client(&TlsOptions::default(), true, alpn::HTTP_1)?;
                let name = server_name(&host);
                Some((
                    client,
                    name.ok_or_else(|| invalid_proxy("must have a valid TLS host name"))?,
                ))
            }
            ProxyScheme::Http | ProxyScheme::Socks5 => None,
        };
        let protocol = match proxy.scheme {
            ProxyScheme::Socks5 => ProxyProtocol::Socks5 {
                credentials: proxy
                    .credentials
                    .map(|(user, password)| SocksCredentials(user, password)),
            },
            ProxyScheme::Http | ProxyScheme::Https => {
                ProxyProtocol::Http { tls, authorization: proxy_authorization(&proxy) }
            }
        };

        Ok(Self {
            destination,
            port: proxy.port,
            protocol,
            route,
            display_name,
            is_host_proxy: false,
            force_tunnel: false,
        })
    }

    #[must_use]
    pub(super) fn with_force_tunnel(self, force_tunnel: bool) -> Self {
        Self { force_tunnel, ..self }
    }

    /// Returns `true` if requests to `target` are forwarded rather than tunnelled. Forwarded
    /// requests must include the absolute URL and [`Self::authorization`].
    pub(super) fn forwards_requests(&self, target: &Target) -> bool {
        matches!(self.protocol, ProxyProtocol::Http { .. })
            && target.server_name.is_none()
            && !self.force_tunnel
    }

    /// Returns the value of the `Proxy-Authorization` header.
    pub(super) fn authorization(&self) -> Option<&HeaderValue> {
        match &self.protocol {
            ProxyProtocol::Http { authorization, .. } => authorization.as_ref(),
            ProxyProtocol::Socks5 { .. } => None,
        }
    }

    /// Returns the failure for a proxy that rejected the credentials with `status`. The standard
    /// status is 407 (RFC 9110, section 15.5.8), but tinyproxy returns 401 for a wrong password.
    pub(super) fn auth_failure(&self, status: u16) -> Failure {
        self.attribute_to_agent(
            self.failure(&format!("requires valid credentials (HTTP {status})")),
        )
        .before_target()
    }

    /// Connects to the proxy and, unless it forwards requests, opens a tunnel to `target`.
    ///
    /// All failures are marked as having occurred before the target was reached.
    pub(super) async fn dial(
        &self,
        context: &ProbeContext,
        target: &Target,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Stream, Failure> {
        let result = self.open_stream(context, target, deadline, observation).await;
        result.map_err(Failure::before_target)
    }

    async fn open_stream(
        &self,
        context: &ProbeContext,
        target: &Target,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Stream, Failure> {
        context.check_port_allowed(target.port)?;
        let result = self.connect_to_proxy(context, deadline, observation).await;
        let mut stream =
            result.map_err(|failure| self.attribute_to_agent(self.attribute_to_proxy(failure)))?;
        if self.forwards_requests(target) {
            return Ok(stream);
        }

        let start = clock::monotonic();
        let tunnel = async {
            match &self.protocol {
                ProxyProtocol::Http { authorization, .. } => {
                    self.open_http_tunnel(context, &mut stream, target, authorization.as_ref())
                        .await
                }
                ProxyProtocol::Socks5 { credentials } => {
                    self.open_socks5_tunnel(&mut stream, target, credentials.as_ref()).await
                }
            }
        };
        let result = deadline.run_phase(Phase::Connect, tunnel).await;
        add_duration(&mut observation.phases.connect, elapsed_since(start));
        result??;
        Ok(stream)
    }

    async fn connect_to_proxy(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Stream, Failure> {
        let socket =
            dial(context, &self.route, &self.destination, self.port, deadline, observation).await?;
        let ProxyProtocol::Http { tls: Some((client, name)), .. } = &self.protocol else {
            return Ok(Stream::Plain(socket));
        };
        // Use a separate observation, so that the proxy's certificate isn't reported as the
        // target's.
        let mut proxy_observation = Observation::new(Outcome::Ok, None, "");
        let handshake = handshake_tls(
            &client.new_handshake(name),
            &self.display_name,
            socket,
            deadline,
            &mut proxy_observation,
        )
        .await;
        add_duration(&mut observation.phases.tls, proxy_observation.phases.tls);
        Ok(Stream::Tls(Box::new(handshake?.stream)))
    }

    /// Opens a tunnel with a CONNECT request (RFC 9110, section 9.3.6).
    async fn open_http_tunnel(
        &self,
        context: &ProbeContext,
        stream: &mut Stream,
        target: &Target,
        authorization: Option<&HeaderValue>,
    ) -> Result<(), Failure> {
        let authority = target.authority();
        let user_agent = context.0.user_agent.to_str().unwrap_or_default();
        let mut request = format!(
            "CONNECT {authority} HTTP/1.1\r\nHost: {authority}\r\nUser-Agent: {user_agent}\r\n"
        )
        .into_bytes();
        if let Some(value) = authorization {
            request.extend_from_slice(b"Proxy-Authorization: ");
            request.extend_from_slice(value.as_bytes());
            request.extend_from_slice(b"\r\n");
        }
        request.extend_from_slice(b"\r\n");

        stream.write_all(&request).await.map_err(|error| self.io_failure(&error))?;
        stream.flush().await.map_err(|error| self.io_failure(&error))?;

        let head = self.read_head(stream).await?;
        match parse_status(&head) {
            Some(200..=299) => Ok(()),
            Some(status @ (401 | 407)) => Err(self.auth_failure(status)),
            Some(403) if self.is_host_proxy => {
                let failure =
                    self.failure("configured for this agent blocked the target (HTTP 403)");
                Err(Failure::policy(Reason::PolicyAddress, failure.message))
            }
            Some(status) => {
                Err(self.failure(&format!("returned HTTP {status} for the CONNECT request")))
            }
            None => Err(self.protocol_failure()),
        }
    }

    /// Reads the proxy's response up to the blank line that ends the headers.
    ///
    /// Only an error response may be followed by more data, because the client sends first in a
    /// tunnel.
    async fn read_head(&self, stream: &mut Stream) -> Result<Vec<u8>, Failure> {
        let mut head = Vec::new();
        loop {
            let mut chunk = [0; 1_024];
            let len = stream.read(&mut chunk).await.map_err(|error| self.io_failure(&error))?;
            head.extend_from_slice(&chunk[..len]);
            if let Some(end) = head.windows(4).position(|window| window == b"\r\n\r\n") {
                let success = matches!(parse_status(&head), Some(200..=299));
                return if success && end + 4 < head.len() {
                    Err(self.protocol_failure())
                } else {
                    Ok(head)
                };
            }
            if len == 0 {
                return Err(self.failure("closed the connection"));
            }
            if head.len() > limits::MAX_CONNECT_RESPONSE_BYTES {
                return Err(self.protocol_failure());
            }
        }
    }

    /// Opens a SOCKS5 tunnel (RFC 1928), authenticating if the proxy requires it (RFC 1929).
    async fn open_socks5_tunnel(
        &self,
        stream: &mut Stream,
        target: &Target,
        credentials: Option<&SocksCredentials>,
    ) -> Result<(), Failure> {
        let greeting: &[u8] = if credentials.is_some() { &[5, 2, 0, 2] } else { &[5, 1, 0] };
        match (self.send_and_read(stream, greeting).await?, credentials) {
            ([5, 0], _) => {}
            ([5, 2], Some(SocksCredentials(user, password))) => {
                let user = user.as_bytes();
                let password = password.as_bytes();
                let lengths = u8::try_from(user.len()).ok().zip(u8::try_from(password.len()).ok());
                let Some((user_len, password_len)) = lengths else {
                    return Err(self.protocol_failure());
                };
                let message = [&[1, user_len], user, &[password_len], password].concat();
                if self.send_and_read(stream, &message).await? != [1, 0] {
                    return Err(self.failure("rejected the username or password"));
                }
            }
            ([5, 0xff] | [5, 2], _) => return Err(self.failure("requires valid credentials")),
            _ => return Err(self.protocol_failure()),
        }

        let mut request = vec![5, 1, 0];
        request.extend(socks_address(target).ok_or_else(|| self.protocol_failure())?);
        request.extend(target.port.to_be_bytes());
        let [version, reply, _, address_type]: [u8; 4] =
            self.send_and_read(stream, &request).await?;
        if version != 5 {
            return Err(self.protocol_failure());
        }
        if reply != 0 {
            return Err(self.failure(&format!(
                "could not connect to the target: {}",
                describe_socks_reply(reply)
            )));
        }

        let address_len = match address_type {
            1 => 4,
            4 => 16,
            3 => usize::from(self.send_and_read::<1>(stream, &[]).await?[0]),
            _ => return Err(self.protocol_failure()),
        };
        let mut bound_address = vec![0; address_len + 2];
        stream.read_exact(&mut bound_address).await.map_err(|error| self.io_failure(&error))?;
        Ok(())
    }

    /// Sends `message` and reads the next `N` bytes.
    async fn send_and_read<const N: usize>(
        &self,
        stream: &mut Stream,
        message: &[u8],
    ) -> Result<[u8; N], Failure> {
        stream.write_all(message).await.map_err(|error| self.io_failure(&error))?;
        stream.flush().await.map_err(|error| self.io_failure(&error))?;
        let mut response = [0; N];
        stream.read_exact(&mut response).await.map_err(|error| self.io_failure(&error))?;
        Ok(response)
    }

    fn failure(&self, description: &str) -> Failure {
        Failure::target(Reason::Proxy, format!("the proxy {} {description}", self.display_name))
    }

    fn protocol_failure(&self) -> Failure {
        self.failure("sent an invalid response")
    }

    fn io_failure(&self, error: &io::Error) -> Failure {
        Failure::from_local_error(error).unwrap_or_else(|| self.failure("closed the connection"))
    }

    fn attribute_to_agent(&self, failure: Failure) -> Failure {
        if !self.is_host_proxy {
            return failure;
        }
        let message = format!("{} (the agent's [egress] proxy)", failure.message);
        Failure::unsupported(Reason::AgentFault, message)
    }

    /// Attributes a connection failure to the proxy rather than the target.
    fn attribute_to_proxy(&self, failure: Failure) -> Failure {
        let timed_out = matches!(
            failure.reason,
            Reason::TimeoutResolve | Reason::TimeoutConnect | Reason::TimeoutTls
        );
        if failure.outcome != Outcome::Fail || timed_out {
            return failure;
        }
        Failure::target(Reason::Proxy, format!("cannot reach the proxy: {}", failure.message))
    }
}

fn invalid_proxy(message: &str) -> Failure {
    Failure::unsupported(Reason::UnsupportedSpec, format!("http.proxy {message}"))
}

fn proxy_authorization(proxy: &egress::Proxy) -> Option<HeaderValue> {
    let mut value = HeaderValue::try_from(hyperverge_tunnel::proxy::authorization(proxy)?).ok()?;
    value.set_sensitive(true);
    Some(value)
}

fn parse_status(head: &[u8]) -> Option<u16> {
    let line = head.split(|byte| *byte == b'\r').next()?;
    let rest = line.strip_prefix(b"HTTP/1.")?;
    let digits = rest.get(2..5).filter(|_| rest[0].is_ascii_digit() && rest[1] == b' ')?;
    std::str::from_utf8(digits).ok()?.parse().ok()
}

fn socks_address(target: &Target) -> Option<Vec<u8>> {
    Some(match target.url.host()? {
        Host::Ipv4(address) => [&[1][..], &address.octets()].concat(),
        Host::Ipv6(address) => [&[4][..], &address.octets()].concat(),
        Host::Domain(name) => {
            let length = u8::try_from(name.len()).ok()?;
            [&[3, length], name.as_bytes()].concat()
        }
    })
}

/// Describes a SOCKS5 reply code (RFC 1928, section 6).
fn describe_socks_reply(reply: u8) -> &'static str {
    match reply {
        2 => "blocked by the proxy's rules",
        3 => "the network is unreachable",
        4 => "the host is unreachable",
        5 => "the connection was refused",
        6 => "TTL expired",
        7 => "the CONNECT command is not supported",
        8 => "the address type is not supported",
        _ => "general SOCKS server failure",
    }
}
