//! Opens the connection for a request, handling DNS resolution, proxies, TLS and HTTP version
//! selection.

use super::exchange::Exchange;
use super::proxy::Proxy;
use super::redirect::Hop;
use super::stream::Stream;
use super::target::Target;
use crate::probe::ProbeContext;
use crate::probe::deadline::Deadline;
use crate::probe::dial::{dial, secure};
use crate::probe::failure::Failure;
use crate::probe::quic::{self, QuicTarget};
use crate::probe::route::Route;
use crate::probe::tls::{self, TlsClient, alpn};
use hyperverge_protocol::egress::no_proxy;
use hyperverge_protocol::monitor::{HttpVersion, MonitorSpec, TlsOptions};
use hyperverge_protocol::outcome::{Observation, Reason};

/// Opens connections using a monitor's network, proxy and TLS settings.
#[derive(Debug)]
pub(super) struct Way {
    version: HttpVersion,
    proxy: Option<Box<Proxy>>,
    /// The agent's `[egress]` proxy, used only if the monitor doesn't configure a proxy.
    host_proxy: Option<Box<Proxy>>,
    routes: Ways<Route>,
    clients: Ways<TlsClient>,
}

#[derive(Debug)]
struct Ways<T> {
    own: T,
    /// The value used for any host other than the monitor's target.
    elsewhere: T,
}

impl<T> Ways<T> {
    fn choose(&self, own: bool) -> &T {
        if own { &self.own } else { &self.elsewhere }
    }
}

/// The route and the TLS client for one request.
#[derive(Debug)]
struct Leg<'a> {
    route: &'a Route,
    tls: &'a TlsClient,
}

impl Way {
    pub(super) fn new(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let version = spec.http.version;
        let protocols = match version {
            HttpVersion::Auto => alpn::HTTP_2_OR_1,
            HttpVersion::Http11 => alpn::HTTP_1,
            HttpVersion::Http2 => alpn::HTTP_2,
            HttpVersion::Http3 => alpn::HTTP_3,
        };
        let tls = |options: &TlsOptions| context.0.tls.client(options, spec.verifies_certificates(), protocols);
        let route = Route::new(&spec.network);
        let foreign = tls::elsewhere(&spec.tls);

        let proxy = spec
            .http
            .proxy
            .as_deref()
            .map(|text| Proxy::new(context, text, route.elsewhere()))
            .map(|proxy| proxy.map(|it| Box::new(it.tunnelling(version == HttpVersion::Http2))));
        let of_host = context.0.rules.proxy.as_ref().filter(|_| proxy.is_none());

        Ok(Self {
            version,
            host_proxy: of_host.map(|it| Proxy::of_host(context, it).map(Box::new)).transpose()?,
            proxy: proxy.transpose()?,
            routes: Ways { elsewhere: route.elsewhere(), own: route },
            clients: Ways { own: tls(&spec.tls)?, elsewhere: tls(&foreign)? },
        })
    }

    /// Returns the proxy to use for `target`, if any. See [`Self::connect`] for `is_monitor_host`.
    pub(super) fn proxy(
        &self,
        context: &ProbeContext,
        target: &Target,
        own_host: bool,
    ) -> Result<Option<&Proxy>, Failure> {
        let Some(proxy) = &self.host_proxy else { return Ok(self.proxy.as_deref()) };
        let fixed = self.routes.choose(own_host).fixed_addresses();
        let host = target.url.host_str().unwrap_or_default();
        if no_proxy::matches_host(&context.0.rules.no_proxy, host, fixed) {
            return Ok(None);
        }

        let what = match self.version {
            HttpVersion::Http3 => "HTTP/3",
            HttpVersion::Http2 if target.server_name.is_none() => "HTTP/2 without TLS",
            _ if !fixed.is_empty() => "a check of given addresses",
            _ => return Ok(Some(proxy)),
        };
        let message = format!(
            "{what} cannot pass the proxy of this agent's host; add {host} to [egress] no_proxy"
        );
        Err(Failure::unsupported(Reason::UnsupportedSpec, message))
    }

    /// Connects to the target of `hop`.
    ///
    /// If `is_monitor_host` is set, the monitor's fixed addresses are used, regardless of the port.
    /// The client certificate, pins and server name from the `tls` section apply only to the
    /// monitor's origin.
    pub(super) async fn open<'t>(
        &self,
        context: &ProbeContext,
        hop: &'t Hop,
        own_host: bool,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Exchange<'t>, Failure> {
        let target: &Target = &hop.target;
        let (route, tls) = (self.routes.choose(own_host), self.clients.choose(!hop.foreign));
        let leg = Leg { route, tls };
        let name = target.server_name.as_ref();
        let proxy = self.proxy(context, target, own_host)?;

        if self.version == HttpVersion::Http3 {
            let Some(name) = name else { return Err(plain(target)) };
            let (destination, port) = (&target.destination, target.port);
            let whom = QuicTarget { destination, port, name, shown: &target.shown };
            // Box the future, because it is large and few checks use HTTP/3.
            let connecting =
                Box::pin(quic::connect(context, leg.route, whom, leg.tls, deadline, seen));
            return Ok(Exchange::http3(connecting.await?, target));
        }

        let stream = match (proxy, name) {
            (None, None) => Stream::Plain(leg.dial(context, target, deadline, seen).await?),
            (None, Some(name)) => {
                let wire = leg.dial(context, target, deadline, seen).await?;
                let secured =
                    secure(&leg.tls.begin(name), &target.shown, wire, deadline, seen).await?;
                Stream::Tls(Box::new(secured.stream))
            }
            (Some(proxy), None) => Box::pin(proxy.dial(context, target, deadline, seen)).await?,
            (Some(proxy), Some(name)) => {
                let below = Box::pin(proxy.dial(context, target, deadline, seen)).await?;
                let secured =
                    secure(&leg.tls.begin(name), &target.shown, below, deadline, seen).await?;
                Stream::Tunnel(Box::new(secured.stream))
            }
        };
        self.speak(stream, target)
    }

    /// Creates an exchange using the configured HTTP version, or the negotiated version for `auto`.
    fn speak<'t>(&self, stream: Stream, target: &'t Target) -> Result<Exchange<'t>, Failure> {
        let secure = target.server_name.is_some();
        let agreed = stream.protocol() == Some(b"h2");
        match self.version {
            HttpVersion::Http2 if secure && !agreed => {
                let message = format!("{} does not agree on HTTP/2", target.shown);
                Err(Failure::target(Reason::HttpVersion, message))
            }
            HttpVersion::Http2 => Ok(Exchange::http2(stream, target)),
            HttpVersion::Auto if agreed => Ok(Exchange::http2(stream, target)),
            _ => Ok(Exchange::http1(stream, target)),
        }
    }
}

impl Leg<'_> {
    async fn dial(
        &self,
        context: &ProbeContext,
        target: &Target,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<crate::probe::wire::Wire, Failure> {
        dial(context, self.route, &target.destination, target.port, deadline, seen).await
    }
}

/// Returns the failure for an HTTP/3 monitor that is redirected to an `http` URL.
/// `MonitorSpec::check` ensures that the initial target uses `https`.
fn plain(target: &Target) -> Failure {
    let message = format!("{} would have to be asked in HTTP/3 without TLS", target.shown);
    Failure::target(Reason::HttpVersion, message)
}
