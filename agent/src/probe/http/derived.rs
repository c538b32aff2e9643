//! Builds a monitor's secondary requests, such as flow steps and token requests.

use crate::probe::tls;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::monitor::{HttpOptions, Kind, MonitorSpec};
use hyperverge_protocol::probes::websocket::as_http;

/// Returns a plain HTTP monitor for `url` that inherits the connection settings of `spec`.
///
/// Credentials, the client certificate and pins are inherited only if the origin matches. Fixed
/// addresses are inherited only if the host matches.
pub(in crate::probe) fn request_to(spec: &MonitorSpec, url: &str) -> MonitorSpec {
    let mut call = MonitorSpec::http("request", url);
    call.http = spec.http.shared();
    call.tls = spec.tls.clone();
    call.network = spec.network.clone();

    let own = match spec.kind {
        Kind::Websocket => as_http(&spec.target),
        _ => spec.target.clone(),
    };
    let urls = parse_url(&own).ok().zip(parse_url(url).ok());
    if urls.as_ref().is_none_or(|(own, url)| own.origin() != url.origin()) {
        call.http.auth = None;
        call.tls = tls::elsewhere(&spec.tls);
    }
    if urls.is_none_or(|(own, url)| own.host() != url.host()) {
        call.network.addresses.clear();
    }

    call.network.each_address = false;
    call
}
