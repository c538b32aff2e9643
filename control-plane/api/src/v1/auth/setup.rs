//! First-time registration on a single-host installation.

use crate::{Api, Problem};
use http::HeaderMap;
use http::header::ORIGIN;
use hyperverge_control_base::one_host::SingleHostSetup;
use hyperverge_control_base::settings::{Settings, parse_origin};
use tracing::warn;

/// Requires the setup code on a single-host installation, which may be publicly reachable before it
/// has an owner.
pub(super) fn require_code(api: &Api, code: Option<&str>) -> Result<(), Problem> {
    match SingleHostSetup::detect(&api.shared.settings()) {
        Some(host) if !code.is_some_and(|code| host.verify_setup_code(code)) => {
            Err(Problem::forbidden(
                "the setup code is missing or incorrect; open the full setup URL \
                 printed at startup, which is also saved in one-host/address in the \
                 data directory",
            ))
        }
        _ => Ok(()),
    }
}

/// Uses the origin of the owner's browser as the default `public_url`. The server cannot determine
/// this URL itself when it is behind NAT or in a container.
pub(super) fn adopt_origin_as_public_url(api: &Api, headers: &HeaderMap) {
    let settings = api.shared.settings();
    let host = SingleHostSetup::detect(&settings).filter(|_| settings.server.is_url_guessed);
    let url = headers.get(ORIGIN).and_then(|value| parse_origin(value.to_str().ok()?).ok());
    let Some((host, url)) = host.zip(url) else { return };

    if let Err(error) = host.save_public_url(&url) {
        warn!(%error, "failed to save the public URL; set server.public_url to keep it after a restart");
    }
    let mut settings = Settings::clone(&settings);
    settings.server.public_url = url;
    api.shared.set_settings(settings);
}
