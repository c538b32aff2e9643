//! Tunnels a WebSocket connection through a monitor's proxy.

use super::proxy::Proxy;
use super::stream::Stream;
use super::target::Target;
use crate::probe::ProbeContext;
use crate::probe::deadline::Deadline;
use crate::probe::dial::secure;
use crate::probe::failure::Failure;
use crate::probe::route::Route;
use crate::probe::tcp::Secure;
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
        let Some(text) = &spec.http.proxy else { return Ok(None) };
        let proxy = Proxy::new(context, text, Route::new(&spec.network).elsewhere())?;
        let target = Target::parse(context, &as_http(&spec.target), "target")?;
        Ok(Some(Box::new(Self { proxy: proxy.tunnelling(true), target })))
    }

    /// Opens the tunnel and, if `tls` is set, performs a TLS handshake with the target.
    pub(in crate::probe) async fn open(
        &self,
        context: &ProbeContext,
        tls: Option<&Secure>,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Stream, Failure> {
        let below = self.proxy.dial(context, &self.target, deadline, seen).await?;
        let Some(Secure { client, name }) = tls else { return Ok(below) };
        let secured =
            secure(&client.begin(name), &self.target.shown, below, deadline, seen).await?;
        Ok(Stream::Tunnel(Box::new(secured.stream)))
    }
}
