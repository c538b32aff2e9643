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
    links: Option<Vec<Link>>,
    /// The registrar's own response, which is only fetched after an automatic renewal.
    #[serde(skip)]
    pub(super) registrar: Option<Box<Self>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Link {
    rel: Option<String>,
    href: Option<String>,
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
        self.find_status(&SUSPENDED_STATUSES)
    }

    /// Returns `true` if the registry has added a year on its own, whether or not anybody has paid.
    pub(super) fn is_auto_renewed(&self) -> bool {
        self.find_status(&["autorenewperiod"]).is_some()
    }

    fn find_status(&self, wanted: &[&str]) -> Option<&str> {
        let is_wanted = |status: &&String| {
            wanted.contains(&status.replace([' ', '_', '-'], "").to_ascii_lowercase().as_str())
        };
        self.status.iter().flatten().find(is_wanted).map(String::as_str)
    }

    /// Returns the URL of the registrar's response for the same domain.
    pub(super) fn registrar_url(&self) -> Option<&str> {
        let link = self.links.iter().flatten().find(|link| link.rel.as_deref() == Some("related"));
        link?.href.as_deref()
    }

    /// Returns the expiry date, both as the original string and in milliseconds since the Unix
    /// epoch. The registrar's date takes precedence.
    pub(super) fn expiry(&self) -> Option<(&str, i64)> {
        self.registrar_expiry().or_else(|| self.event_date("expiration"))
    }

    pub(super) fn registrar_expiry(&self) -> Option<(&str, i64)> {
        let Some(registrar) = &self.registrar else {
            return self.event_date("registrar expiration");
        };
        registrar.event_date("registrar expiration").or_else(|| registrar.event_date("expiration"))
    }

    fn event_date(&self, action: &str) -> Option<(&str, i64)> {
        let mut events = self.events.iter().flatten();
        let event = events.find(|event| event.event_action.eq_ignore_ascii_case(action))?;
        let text = event.event_date.as_deref()?;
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
