//! Converts conditions such as `[DOMAIN_EXPIRATION] > 720h` to a separate `domain` monitor.

use super::condition::{days, parts};
use crate::draft::Draft;
use crate::imported::title;
use crate::loose;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::Kind;
use serde_json::Value;

/// The minimum interval allowed for domain checks.
const INTERVAL: Span = Span::from_secs(3600);

/// Removes any domain expiry conditions from `endpoint`, and returns a monitor that checks them.
pub(super) fn take(endpoint: &mut Value) -> Option<Draft> {
    let url = title(endpoint, "url", "");
    let authority = url.split_once("://")?.1.split(['/', '?']).next()?;
    let host = authority.rsplit('@').next()?.split(':').next()?;

    let mut most = None;
    endpoint.get_mut("conditions")?.as_array_mut()?.retain(|condition| {
        let wanted = condition.as_str().and_then(days_left);
        most = most.max(wanted);
        wanted.is_none()
    });

    let mut draft = Draft::new(Kind::Domain, host);
    draft.has_variables = true;
    draft.spec.interval = INTERVAL;
    draft.spec.enabled = loose::plain(&endpoint["enabled"]).unwrap_or(true);
    (draft.spec.domain.expect_days, draft.spec.domain.warn_days) = (most?, most?);
    Some(draft)
}

fn days_left(condition: &str) -> Option<u32> {
    let (left, sign, right) = parts(condition)?;
    if left == "[DOMAIN_EXPIRATION]" && sign.starts_with('>') { days(right) } else { None }
}
