//! Tunnels a WebSocket connection through a monitor's proxy.

use super::proxy::Proxy;
use super::stream::Stream;
use super::target::Target;
use crate::probe::ProbeContext;
use crate::probe::deadline::Deadline;
use crate::probe::dial::handshake_tls;
use crate::probe::failure::Failure;
use crate::probe::route::Route;
use crate::probe::tcp::TlsParams;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Observation;
use hyperverge_protocol::probes::websocket::as_http;

#[derive(Debug)]
pub(in crate::probe) struct Tunnel {
    proxy: Proxy,
    target: Target,
}

impl Tunnel {
    /// Prepares a tunnel, or returns `None` if the monitor has no proxy.
    pub(in crate::probe) fn new(
        context: &ProbeContext,
        spec: &MonitorSpec,
    ) -> Result<Option<Box<Self>>, Failure> {
        let Some(proxy_url) = &spec.http.proxy else { return Ok(None) };
        let proxy = Proxy::new(context, proxy_url, Route::new(&spec.network).for_other_host())?;
        let target = Target::parse(context, &as_http(&spec.target), "target")?;
        Ok(Some(Box::new(Self { proxy: proxy.with_force_tunnel(true), target })))
    }

    /// Opens the tunnel and, if `tls` is set, performs a TLS handshake with the target.
    pub(in crate::probe) async fn open(
        &self,
        context: &ProbeContext,
        tls: Option<&TlsParams>,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Stream, Failure> {
        let transport = self.proxy.dial(context, &self.target, deadline, observation).await?;
        let Some(TlsParams { client, name }) = tls else { return Ok(transport) };
        let handshake = handshake_tls(
            &client.new_handshake(name),
            &self.target.display_name,
            transport,
            deadline,
            observation,
        )
        .await?;
        Ok(Stream::Tunnel(Box::new(handshake.stream)))
    }
}
