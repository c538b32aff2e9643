//! Opens the connection for a request, handling DNS resolution, proxies, TLS and HTTP version
//! selection.

use super::exchange::Exchange;
use super::proxy::Proxy;
use super::redirect::Hop;
use super::stream::Stream;
use super::target::Target;
use crate::probe::ProbeContext;
use crate::probe::deadline::Deadline;
use crate::probe::dial::{dial, handshake_tls};
use crate::probe::failure::Failure;
use crate::probe::quic::{self, QuicTarget};
use crate::probe::route::Route;
use crate::probe::tls::{self, TlsClient, alpn};
use hyperverge_protocol::egress::no_proxy;
use hyperverge_protocol::monitor::{HttpVersion, MonitorSpec, TlsOptions};
use hyperverge_protocol::outcome::{Observation, Reason};

/// Opens connections using a monitor's network, proxy and TLS settings.
#[derive(Debug)]
pub(super) struct Connector {
    version: HttpVersion,
    proxy: Option<Box<Proxy>>,
    /// The agent's `[egress]` proxy, used only if the monitor doesn't configure a proxy.
    host_proxy: Option<Box<Proxy>>,
    routes: PerHost<Route>,
    tls_clients: PerHost<TlsClient>,
}

#[derive(Debug)]
struct PerHost<T> {
    monitor_host: T,
    /// The value used for any host other than the monitor's target.
    other_hosts: T,
}

impl<T> PerHost<T> {
    fn get(&self, is_monitor_host: bool) -> &T {
        if is_monitor_host { &self.monitor_host } else { &self.other_hosts }
    }
}

/// The route and the TLS client for one request.
#[derive(Debug)]
struct HopConfig<'a> {
    route: &'a Route,
    tls: &'a TlsClient,
}

impl Connector {
    pub(super) fn new(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let version = spec.http.version;
        let protocols = match version {
            HttpVersion::Auto => alpn::HTTP_2_OR_1,
            HttpVersion::Http11 => alpn::HTTP_1,
            HttpVersion::Http2 => alpn::HTTP_2,
            HttpVersion::Http3 => alpn::HTTP_3,
        };
        let tls_client = |options: &TlsOptions| {
            context.0.tls.client(options, spec.verifies_certificates(), protocols)
        };
        let route = Route::new(&spec.network);
        let cross_origin_tls = tls::cross_origin_options(&spec.tls);

        let proxy = spec
            .http
            .proxy
            .as_deref()
            .map(|url| Proxy::new(context, url, route.for_other_host()))
            .map(|proxy| {
                proxy.map(|proxy| Box::new(proxy.with_force_tunnel(version == HttpVersion::Http2)))
            });
        let host_proxy = context.0.rules.proxy.as_ref().filter(|_| proxy.is_none());

        Ok(Self {
            version,
            host_proxy: host_proxy
                .map(|config| Proxy::from_host_config(context, config).map(Box::new))
                .transpose()?,
            proxy: proxy.transpose()?,
            routes: PerHost { other_hosts: route.for_other_host(), monitor_host: route },
            tls_clients: PerHost {
                monitor_host: tls_client(&spec.tls)?,
                other_hosts: tls_client(&cross_origin_tls)?,
            },
        })
    }

    /// Returns the proxy to use for `target`, if any. See [`Self::connect`] for `is_monitor_host`.
    pub(super) fn proxy_for(
        &self,
        context: &ProbeContext,
        target: &Target,
        is_monitor_host: bool,
    ) -> Result<Option<&Proxy>, Failure> {
        let Some(proxy) = &self.host_proxy else { return Ok(self.proxy.as_deref()) };
        let fixed_addresses = self.routes.get(is_monitor_host).fixed_addresses();
        let host = target.url.host_str().unwrap_or_default();
        if no_proxy::matches_host(&context.0.rules.no_proxy, host, fixed_addresses) {
            return Ok(None);
        }

        let unsupported_feature = match self.version {
            HttpVersion::Http3 => "HTTP/3",
            HttpVersion::Http2 if target.server_name.is_none() => "HTTP/2 without TLS",
            _ if !fixed_addresses.is_empty() => "a check with fixed IP addresses",
            _ => return Ok(Some(proxy)),
        };
        let message = format!(
            "{unsupported_feature} cannot use the agent's proxy; add {host} to [egress] no_proxy"
        );
        Err(Failure::unsupported(Reason::UnsupportedSpec, message))
    }

    /// Connects to the target of `hop`.
    ///
    /// If `is_monitor_host` is set, the monitor's fixed addresses are used, regardless of the port.
    /// The client certificate, pins and server name from the `tls` section apply only to the
    /// monitor's origin.
    pub(super) async fn connect<'t>(
        &self,
        context: &ProbeContext,
        hop: &'t Hop,
        is_monitor_host: bool,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Exchange<'t>, Failure> {
        let target: &Target = &hop.target;
        let route = self.routes.get(is_monitor_host);
        let tls = self.tls_clients.get(!hop.is_cross_origin);
        let config = HopConfig { route, tls };
        let name = target.server_name.as_ref();
        let proxy = self.proxy_for(context, target, is_monitor_host)?;

        if self.version == HttpVersion::Http3 {
            let Some(name) = name else { return Err(plaintext_http3_failure(target)) };
            let destination = &target.destination;
            let port = target.port;
            let quic_target =
                QuicTarget { destination, port, name, display_name: &target.display_name };
            // Box the future, because it is large and few checks use HTTP/3.
            let connecting = Box::pin(quic::connect(
                context,
                config.route,
                quic_target,
                config.tls,
                deadline,
                observation,
            ));
            return Ok(Exchange::http3(connecting.await?, target));
        }

        let stream = match (proxy, name) {
            (None, None) => {
                Stream::Plain(config.dial(context, target, deadline, observation).await?)
            }
            (None, Some(name)) => {
                let socket = config.dial(context, target, deadline, observation).await?;
                let (handshake, host) = (config.tls.new_handshake(name), &target.display_name);
                match handshake_tls(&handshake, host, socket, deadline, observation).await {
                    Ok(verified) => Stream::Tls(Box::new(verified.stream)),
                    Err(failure) => {
                        return Err(handshake
                            .assign_blame(failure, host, deadline, observation)
                            .await);
                    }
                }
            }
            (Some(proxy), None) => {
                Box::pin(proxy.dial(context, target, deadline, observation)).await?
            }
            (Some(proxy), Some(name)) => {
                let transport =
                    Box::pin(proxy.dial(context, target, deadline, observation)).await?;
                let handshake = handshake_tls(
                    &config.tls.new_handshake(name),
                    &target.display_name,
                    transport,
                    deadline,
                    observation,
                )
                .await?;
                Stream::Tunnel(Box::new(handshake.stream))
            }
        };
        self.start_exchange(stream, target)
    }

    /// Creates an exchange using the configured HTTP version, or the negotiated version for `auto`.
    fn start_exchange<'t>(
        &self,
        stream: Stream,
        target: &'t Target,
    ) -> Result<Exchange<'t>, Failure> {
        let uses_tls = target.server_name.is_some();
        let negotiated_h2 = stream.alpn_protocol() == Some(b"h2");
        match self.version {
            HttpVersion::Http2 if uses_tls && !negotiated_h2 => {
                let message = format!("{} does not support HTTP/2", target.display_name);
                Err(Failure::target(Reason::HttpVersion, message))
            }
            HttpVersion::Http2 => Ok(Exchange::http2(stream, target)),
            HttpVersion::Auto if negotiated_h2 => Ok(Exchange::http2(stream, target)),
            _ => Ok(Exchange::http1(stream, target)),
        }
    }
}

impl HopConfig<'_> {
    async fn dial(
        &self,
        context: &ProbeContext,
        target: &Target,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<crate::probe::wire::TimedTcpStream, Failure> {
        dial(context, self.route, &target.destination, target.port, deadline, observation).await
    }
}

/// Returns the failure for an HTTP/3 monitor that is redirected to an `http` URL.
/// `MonitorSpec::check` ensures that the initial target uses `https`.
fn plaintext_http3_failure(target: &Target) -> Failure {
    let message = format!("{} does not use TLS, which HTTP/3 requires", target.display_name);
    Failure::target(Reason::HttpVersion, message)
}
