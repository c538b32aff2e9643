//! RDAP domain responses (RFC 9083).

use hyperverge_protocol::date::parse_rfc3339;
use serde::Deserialize;

/// Statuses in which a domain does not resolve (RFC 8056), normalised to have no spaces.
const SUSPENDED_STATUSES: [&str; 5] =
    ["clienthold", "serverhold", "redemptionperiod", "pendingrestore", "pendingdelete"];

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Registration {
    /// Set in error responses, which some servers send with HTTP 200.
    pub(super) error_code: Option<u16>,
    ldh_name: Option<String>,
    status: Option<Vec<String>>,
    events: Option<Vec<Event>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Event {
    event_action: String,
    event_date: Option<String>,
}

impl Registration {
    /// Returns `true` if the response describes a domain, rather than being an error or unrelated
    /// JSON.
    pub(super) fn is_domain_object(&self) -> bool {
        self.error_code.is_none()
            && (self.ldh_name.is_some() || self.status.is_some() || self.events.is_some())
    }

    /// Returns the status that removes the domain from the DNS, if any.
    pub(super) fn suspended_status(&self) -> Option<&str> {
        let is_suspended = |status: &&String| {
            SUSPENDED_STATUSES
                .contains(&status.replace([' ', '_', '-'], "").to_ascii_lowercase().as_str())
        };
        self.status.iter().flatten().find(is_suspended).map(String::as_str)
    }

    /// Returns the expiry date, both as the original string and in milliseconds since the Unix
    /// epoch.
    pub(super) fn expiry(&self) -> Option<(&str, i64)> {
        let mut events = self.events.iter().flatten();
        let expiration =
            events.find(|event| event.event_action.eq_ignore_ascii_case("expiration"))?;
        let text = expiration.event_date.as_deref()?;
        Some((text, parse_rfc3339(text)?))
    }
}

/// Returns the registrable domain of `host`, such as `example.co.uk` for `www.example.co.uk`.
pub(super) fn registrable_domain(host: &str) -> &str {
    let mut name = host;
    // Skip private suffixes such as `github.io`, which are registered domains themselves.
    while let Some(suffix) =
        psl::suffix(name.as_bytes()).filter(|suffix| suffix.typ() == Some(psl::Type::Private))
    {
        let private_suffix = &name[name.len() - suffix.as_bytes().len()..];
        name = private_suffix.split_once('.').map_or("", |(_, parent)| parent);
    }
    let labels = psl::suffix_str(name).unwrap_or(name).split('.').count();
    host.rmatch_indices('.').nth(labels).map_or(host, |(dot, _)| &host[dot + 1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn registrable_domain_is_one_label_below_public_suffix() {
        for (host, name) in [
            ("example.com", "example.com"),
            ("www.shop.example.com", "example.com"),
            ("www.example.co.uk", "example.co.uk"),
            ("pages.github.io", "github.io"),
            ("github.io", "github.io"),
            ("www.example.internal", "example.internal"),
        ] {
            assert_eq!(registrable_domain(host), name);
        }
    }
}
