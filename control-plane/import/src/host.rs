//! Converts the header `Host`, which a check takes from its target.

use super::draft::Draft;
use hyperverge_protocol::egress::parse_endpoint;
use url::{Host, Url};

const ADVICE: &str =
    "the header `Host`: put its name into `target`, and the address into `network.addresses`";

/// Moves the name into the target, and the target's address into `network.addresses`.
pub(super) fn move_to_target(draft: &mut Draft) {
    let headers = &mut draft.spec.http.headers;
    let header = headers.extract_if(.., |name, _| name.eq_ignore_ascii_case("host")).last();
    if header.is_some_and(|(_, name)| rename(draft, name.trim()).is_none()) {
        draft.pause(ADVICE);
    }
}

/// `None` if the target has another name, whose address is unknown.
fn rename(draft: &mut Draft, header: &str) -> Option<()> {
    let mut url = Url::parse(&draft.spec.target).ok()?;
    let wanted = parse_endpoint(header).ok()?.url;
    let name = wanted.host_str()?;
    let address = match url.host()? {
        _ if url.host_str()?.eq_ignore_ascii_case(name) => return Some(()),
        Host::Domain(_) => return None,
        Host::Ipv4(address) => address.into(),
        Host::Ipv6(address) => address.into(),
    };
    // The URL would escape the braces of a variable.
    if draft.spec.target.contains("${") || draft.spec.http.proxy.is_some() {
        return None;
    }
    url.set_host(Some(name)).ok()?;
    draft.spec.target = url.into();
    draft.spec.network.addresses = vec![address];
    Some(())
}
