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
use crate::probe::dial::{add, dial, secure, since};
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
    speaks: Speaks,
    /// The route to the proxy.
    route: Route,
    /// The proxy's host and port, for use in failure messages.
    shown: String,
    /// Whether the proxy comes from the agent's `[egress]` settings rather than from the monitor.
    is_of_host: bool,
    /// Whether to tunnel plaintext targets too, which is needed for protocols other than HTTP/1.
    always_tunnels: bool,
}

#[derive(Debug)]
enum Speaks {
    Http { secure: Option<(TlsClient, ServerName<'static>)>, authorization: Option<HeaderValue> },
    Socks5 { credentials: Option<Secret> },
}

/// A SOCKS5 username and password.
struct Secret(String, String);

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Secret")
    }
}

impl Proxy {
    /// Creates a proxy from a monitor's `http.proxy` URL. `route` is the route for hosts other than
    /// the target.
    pub(super) fn new(context: &ProbeContext, text: &str, route: Route) -> Result<Self, Failure> {
        Self::of(context, parse_proxy(text).map_err(|rule| refuse(&rule.to_string()))?, route)
    }

    /// Creates a proxy from the agent's `[egress]` settings.
    pub(super) fn of_host(context: &ProbeContext, proxy: &egress::Proxy) -> Result<Self, Failure> {
        Ok(Self { is_of_host: true, ..Self::of(context, proxy.clone(), Route::to_own_proxy())? })
    }

    fn of(context: &ProbeContext, proxy: egress::Proxy, route: Route) -> Result<Self, Failure> {
        let destination = route
            .policy(context)
            .check_url_host(&proxy.url)
            .map_err(|rule| Failure::policy(Reason::PolicyAddress, &rule))?;
        let host = proxy.url.host().ok_or_else(|| refuse("must name a host"))?;
        let shown = format!("{host}:{}", proxy.port);

        let secure = match proxy.scheme {
            ProxyScheme::Https => {
                let client = context.0.tls.client(&TlsOptions::default(), true, alpn::HTTP_1)?;
                let name = server_name(&host);
                Some((client, name.ok_or_else(|| refuse("must name a host TLS can verify"))?))
            }
            ProxyScheme::Http | ProxyScheme::Socks5 => None,
        };
        let speaks = match proxy.scheme {
            ProxyScheme::Socks5 => Speaks::Socks5 {
                credentials: proxy.credentials.map(|(user, password)| Secret(user, password)),
            },
            ProxyScheme::Http | ProxyScheme::Https => {
                Speaks::Http { secure, authorization: proxy_authorization(&proxy) }
            }
        };

        Ok(Self {
            destination,
            port: proxy.port,
            speaks,
            route,
            shown,
            is_of_host: false,
            always_tunnels: false,
        })
    }

    #[must_use]
    pub(super) fn tunnelling(self, always_tunnels: bool) -> Self {
        Self { always_tunnels, ..self }
    }

    /// Returns `true` if requests to `target` are forwarded rather than tunnelled. Forwarded
    /// requests must include the absolute URL and [`Self::authorization`].
    pub(super) fn reads(&self, target: &Target) -> bool {
        matches!(self.speaks, Speaks::Http { .. })
            && target.server_name.is_none()
            && !self.always_tunnels
    }

    /// Returns the value of the `Proxy-Authorization` header.
    pub(super) fn authorization(&self) -> Option<&HeaderValue> {
        match &self.speaks {
            Speaks::Http { authorization, .. } => authorization.as_ref(),
            Speaks::Socks5 { .. } => None,
        }
    }

    /// Returns the failure for a 407 response from the proxy (RFC 9110, section 15.5.8).
    pub(super) fn refusal(&self) -> Failure {
        self.blame_host(self.failure("wants other credentials (407)")).before_target()
    }

    /// Connects to the proxy and, unless it forwards requests, opens a tunnel to `target`.
    ///
    /// All failures are marked as having occurred before the target was reached.
    pub(super) async fn dial(
        &self,
        context: &ProbeContext,
        target: &Target,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Stream, Failure> {
        let dialled = self.tunnel(context, target, deadline, seen).await;
        dialled.map_err(Failure::before_target)
    }

    async fn tunnel(
        &self,
        context: &ProbeContext,
        target: &Target,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Stream, Failure> {
        context.judge_port(target.port)?;
        let reached = self.reach(context, deadline, seen).await;
        let mut stream = reached.map_err(|failure| self.blame_host(self.blamed(failure)))?;
        if self.reads(target) {
            return Ok(stream);
        }

        let began = clock::monotonic();
        let tunnel = async {
            match &self.speaks {
                Speaks::Http { authorization, .. } => {
                    self.connect(&mut stream, target, authorization.as_ref()).await
                }
                Speaks::Socks5 { credentials } => {
                    self.socks5(&mut stream, target, credentials.as_ref()).await
                }
            }
        };
        let made = deadline.within(Phase::Connect, tunnel).await;
        add(&mut seen.phases.connect, since(began));
        made??;
        Ok(stream)
    }

    async fn reach(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Stream, Failure> {
        let wire = dial(context, &self.route, &self.destination, self.port, deadline, seen).await?;
        let Speaks::Http { secure: Some((client, name)), .. } = &self.speaks else {
            return Ok(Stream::Plain(wire));
        };
        // Use a separate observation, so that the proxy's certificate isn't reported as the
        // target's.
        let mut aside = Observation::new(Outcome::Ok, None, "");
        let secured = secure(&client.begin(name), &self.shown, wire, deadline, &mut aside).await;
        add(&mut seen.phases.tls, aside.phases.tls);
        Ok(Stream::Tls(Box::new(secured?.stream)))
    }

    /// Opens a tunnel with a CONNECT request (RFC 9110, section 9.3.6).
    async fn connect(
        &self,
        stream: &mut Stream,
        target: &Target,
        authorization: Option<&HeaderValue>,
    ) -> Result<(), Failure> {
        let authority = target.authority();
        let mut request =
            format!("CONNECT {authority} HTTP/1.1\r\nHost: {authority}\r\n").into_bytes();
        if let Some(value) = authorization {
            request.extend_from_slice(b"Proxy-Authorization: ");
            request.extend_from_slice(value.as_bytes());
            request.extend_from_slice(b"\r\n");
        }
        request.extend_from_slice(b"\r\n");

        stream.write_all(&request).await.map_err(|error| self.gone(&error))?;
        stream.flush().await.map_err(|error| self.gone(&error))?;

        let head = self.read_head(stream).await?;
        match status(&head) {
            Some(200..=299) => Ok(()),
            Some(407) => Err(self.refusal()),
            Some(403) if self.is_of_host => {
                let refused = self.failure("of this agent's host does not allow the target (403)");
                Err(Failure::policy(Reason::PolicyAddress, refused.message))
            }
            Some(status) => Err(self.failure(&format!("answered {status} when asked to connect"))),
            None => Err(self.malformed()),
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
            let read = stream.read(&mut chunk).await.map_err(|error| self.gone(&error))?;
            head.extend_from_slice(&chunk[..read]);
            if let Some(end) = head.windows(4).position(|four| four == b"\r\n\r\n") {
                let success = matches!(status(&head), Some(200..=299));
                return if success && end + 4 < head.len() {
                    Err(self.malformed())
                } else {
                    Ok(head)
                };
            }
            if read == 0 {
                return Err(self.failure("closed the connection"));
            }
            if head.len() > limits::TUNNEL_HEAD_BYTES {
                return Err(self.malformed());
            }
        }
    }

    /// Opens a SOCKS5 tunnel (RFC 1928), authenticating if the proxy requires it (RFC 1929).
    async fn socks5(
        &self,
        stream: &mut Stream,
        target: &Target,
        credentials: Option<&Secret>,
    ) -> Result<(), Failure> {
        let greeting: &[u8] = if credentials.is_some() { &[5, 2, 0, 2] } else { &[5, 1, 0] };
        match (self.ask(stream, greeting).await?, credentials) {
            ([5, 0], _) => {}
            ([5, 2], Some(Secret(user, password))) => {
                let (user, password) = (user.as_bytes(), password.as_bytes());
                let lengths = u8::try_from(user.len()).ok().zip(u8::try_from(password.len()).ok());
                let Some((users, passwords)) = lengths else { return Err(self.malformed()) };
                let message = [&[1, users], user, &[passwords], password].concat();
                if self.ask(stream, &message).await? != [1, 0] {
                    return Err(self.failure("refused user and password"));
                }
            }
            ([5, 0xff] | [5, 2], _) => return Err(self.failure("wants other credentials")),
            _ => return Err(self.malformed()),
        }

        let mut request = vec![5, 1, 0];
        request.extend(socks_address(target).ok_or_else(|| self.malformed())?);
        request.extend(target.port.to_be_bytes());
        let [version, reply, _, kind]: [u8; 4] = self.ask(stream, &request).await?;
        if version != 5 {
            return Err(self.malformed());
        }
        if reply != 0 {
            return Err(self.failure(&format!("did not connect: {}", socks_reply(reply))));
        }

        let bound = match kind {
            1 => 4,
            4 => 16,
            3 => usize::from(self.ask::<1>(stream, &[]).await?[0]),
            _ => return Err(self.malformed()),
        };
        let mut rest = vec![0; bound + 2];
        stream.read_exact(&mut rest).await.map_err(|error| self.gone(&error))?;
        Ok(())
    }

    /// Sends `message` and reads the next `N` bytes.
    async fn ask<const N: usize>(
        &self,
        stream: &mut Stream,
        message: &[u8],
    ) -> Result<[u8; N], Failure> {
        stream.write_all(message).await.map_err(|error| self.gone(&error))?;
        stream.flush().await.map_err(|error| self.gone(&error))?;
        let mut answer = [0; N];
        stream.read_exact(&mut answer).await.map_err(|error| self.gone(&error))?;
        Ok(answer)
    }

    fn failure(&self, what: &str) -> Failure {
        Failure::target(Reason::Proxy, format!("the proxy {} {what}", self.shown))
    }

    fn malformed(&self) -> Failure {
        self.failure("does not speak its protocol")
    }

    fn gone(&self, error: &io::Error) -> Failure {
        Failure::of_this_host(error).unwrap_or_else(|| self.failure("closed the connection"))
    }

    fn blame_host(&self, failure: Failure) -> Failure {
        if !self.is_of_host {
            return failure;
        }
        let message = format!("{} ([egress] proxy of this agent's host)", failure.message);
        Failure::unsupported(Reason::AgentFault, message)
    }

    /// Attributes a connection failure to the proxy rather than the target.
    fn blamed(&self, failure: Failure) -> Failure {
        let timed_out = matches!(
            failure.reason,
            Reason::TimeoutResolve | Reason::TimeoutConnect | Reason::TimeoutTls
        );
        if failure.outcome != Outcome::Fail || timed_out {
            return failure;
        }
        Failure::target(Reason::Proxy, format!("the proxy was not reached: {}", failure.message))
    }
}

fn refuse(rule: &str) -> Failure {
    Failure::unsupported(Reason::UnsupportedSpec, format!("http.proxy {rule}"))
}

fn proxy_authorization(proxy: &egress::Proxy) -> Option<HeaderValue> {
    let mut value = HeaderValue::try_from(hyperverge_tunnel::proxy::authorization(proxy)?).ok()?;
    value.set_sensitive(true);
    Some(value)
}

fn status(head: &[u8]) -> Option<u16> {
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
fn socks_reply(reply: u8) -> &'static str {
    match reply {
        2 => "its rules forbid it",
        3 => "the network is unreachable",
        4 => "the host is unreachable",
        5 => "the connection was refused",
        6 => "the time to live expired",
        7 => "it does not connect at all",
        8 => "it does not take this kind of address",
        _ => "a general failure",
    }
}
