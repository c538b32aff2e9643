//! Protects the first registration, and learns the public URL from it.

use crate::{Api, Problem};
use http::HeaderMap;
use http::header::ORIGIN;
use hyperverge_control_base::one_host::SingleHostSetup;
use hyperverge_control_base::settings::{Settings, parse_origin};
use hyperverge_control_core::client_address::Arrival;
use hyperverge_platform::os::is_other_users_connection;
use tracing::warn;

/// Returns `true` unless the client is on this host, and could read the code anyway. An all-in-one
/// installation always needs the code, which is part of its setup URL.
pub(super) fn needs_code(settings: &Settings, arrival: &Arrival) -> bool {
    if SingleHostSetup::detect(settings).is_some() || !arrival.is_direct_from_loopback() {
        return true;
    }
    // A proxy that adds no headers looks like a local client, but runs as a user of its own.
    arrival.peer_port.is_some_and(|port| is_other_users_connection(port, arrival.local.port()))
}

pub(super) fn require_code(
    api: &Api,
    arrival: &Arrival,
    code: Option<&str>,
) -> Result<(), Problem> {
    let is_correct = code.is_some_and(|code| api.shared.keys.verify_setup_code(code));
    if is_correct || !needs_code(&api.shared.settings(), arrival) {
        return Ok(());
    }
    Err(Problem::forbidden(
        "the setup code is missing or incorrect; open the full setup URL, or run \
         `hyperverge-control-plane setup-code` on the control plane's host",
    ))
}

/// Uses the origin of the owner's browser as the default `public_url`. The server cannot determine
/// this URL itself when it is behind NAT or in a container.
pub(super) fn adopt_origin_as_public_url(api: &Api, arrival: &Arrival, headers: &HeaderMap) {
    let settings = api.shared.settings();
    let host = SingleHostSetup::detect(&settings).filter(|_| settings.server.is_url_guessed);
    let url = headers.get(ORIGIN).and_then(|value| parse_origin(value.to_str().ok()?).ok());
    let Some((host, url)) = host.zip(url) else { return };

    if let Err(error) = host.save_public_url(&url, arrival.is_tls && !arrival.is_forwarded) {
        warn!(%error, "failed to save the public URL; set server.public_url to keep it after a restart");
    }
    let mut settings = Settings::clone(&settings);
    settings.server.public_url = url;
    settings.adopt_self_signed_url();
    api.shared.set_settings(settings);
}
