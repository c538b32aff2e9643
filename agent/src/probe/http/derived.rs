//! Builds a monitor's secondary requests, such as flow steps and token requests.

use crate::probe::tls;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::probes::websocket::as_http;

/// Returns a plain HTTP monitor for `url` that inherits the connection settings of `spec`.
///
/// Credentials, the client certificate and pins are inherited only if the origin matches. Fixed
/// addresses are inherited only if the host matches.
pub(in crate::probe) fn derive_request_spec(spec: &MonitorSpec, url: &str) -> MonitorSpec {
    let mut request_spec = MonitorSpec::http("request", url);
    request_spec.http = spec.http.shared();
    request_spec.tls = spec.tls.clone();
    request_spec.network = spec.network.clone();

    let monitor_url = match spec.kind {
        Kind::Websocket => as_http(&spec.target),
        _ => spec.target.clone(),
    };
    let urls = parse_url(&monitor_url).ok().zip(parse_url(url).ok());
    if urls.as_ref().is_none_or(|(monitor_url, url)| monitor_url.origin() != url.origin()) {
        request_spec.http.auth = None;
        request_spec.tls = tls::cross_origin_options(&spec.tls);
    }
    if urls.is_none_or(|(monitor_url, url)| monitor_url.host() != url.host()) {
        request_spec.network.addresses.clear();
    }

    request_spec.network.each_address = false;
    request_spec
}
