//! Requests that a monitor makes besides its own: the steps of a flow, and those for tokens.

use crate::probe::tls;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::monitor::{HttpOptions, Kind, MonitorSpec};
use hyperverge_protocol::probes::websocket::as_http;

/// A plain `http` monitor of `url`, which takes the way of `spec`. Credentials, client certificate
/// and pins are only for the origin of `spec`, and fixed addresses only for its host.
pub(in crate::probe) fn request_to(spec: &MonitorSpec, url: &str) -> MonitorSpec {
    let mut call = MonitorSpec::http("request", url);
    (call.http, call.tls, call.network) =
        (spec.http.shared(), spec.tls.clone(), spec.network.clone());
    let own = match spec.kind {
        Kind::Websocket => as_http(&spec.target),
        _ => spec.target.clone(),
    };
    let urls = parse_url(&own).ok().zip(parse_url(url).ok());
    if urls.as_ref().is_none_or(|(own, url)| own.origin() != url.origin()) {
        (call.http, call.tls) =
            (HttpOptions { auth: None, ..call.http }, tls::elsewhere(&spec.tls));
    }
    if urls.is_none_or(|(own, url)| own.host() != url.host()) {
        call.network.addresses.clear();
    }
    call.network.each_address = false;
    call
}
