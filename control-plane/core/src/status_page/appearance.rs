//! Status page presentation: branding, the sites allowed to embed the page and the outage delay.

use super::{Colour, logo, validate_line};
use crate::notification::is_email_address;
use crate::time::TimeDelta;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use url::Url;

/// Maximum number of links in the page header.
const MAX_LINKS: usize = 10;
/// Maximum number of origins that may embed a page.
const MAX_EMBED_ORIGINS: usize = 20;
/// Maximum length of a link's URL.
const MAX_URL_BYTES: usize = 2_000;
/// Maximum length of an origin that may embed the status page. The limit keeps the full list of
/// origins within a proxy's header size limit.
const MAX_ORIGIN_BYTES: usize = 120;
const DEFAULT_OUTAGE_DELAY: Span = Span::from_secs(120);
const MAX_OUTAGE_DELAY: Span = Span::from_secs(3_600);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Appearance {
    pub logo: Option<String>,
    pub colour: Option<String>,
    pub links: Vec<PageLink>,
    pub embed_in: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage_delay: Option<Span>,
}

/// A link at the top of a status page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = StatusPageLink))]
#[serde(deny_unknown_fields)]
pub struct PageLink {
    #[cfg_attr(feature = "openapi", schema(example = "Support", min_length = 1, max_length = 100))]
    pub title: String,
    /// An `https`, `http`, `mailto` or `tel` URL. The scheme is added automatically to a bare host
    /// name or email address.
    #[cfg_attr(feature = "openapi", schema(example = "https://example.com/support"))]
    pub url: String,
}

impl Appearance {
    /// Converts each value to its canonical form. Blank values are removed, and invalid values are
    /// kept for `validate` to report.
    pub fn normalised(self) -> Self {
        let non_blank = |text: Option<String>| text.filter(|text| !text.trim().is_empty());
        let normalise_link =
            |PageLink { title, url }| PageLink { title, url: safe_link_url(&url).unwrap_or(url) };
        Self {
            outage_delay: self.outage_delay,
            logo: non_blank(self.logo).map(|text| logo::from_base64(&text).unwrap_or(text)),
            colour: non_blank(self.colour)
                .map(|text| Colour::parse(&text).map_or(text, |colour| colour.to_string())),
            links: self.links.into_iter().map(normalise_link).collect(),
            embed_in: self
                .embed_in
                .into_iter()
                .map(|text| parse_embed_origin(&text).unwrap_or(text))
                .collect(),
        }
    }

    /// Returns how long an outage must last before its component is shown as disrupted.
    pub(super) fn outage_delay(&self) -> TimeDelta {
        TimeDelta::from_std(self.outage_delay.unwrap_or(DEFAULT_OUTAGE_DELAY).0)
    }

    pub fn colour(&self) -> Option<Colour> {
        self.colour.as_deref().and_then(Colour::parse)
    }

    pub(super) fn validate(&self) -> Vec<FieldProblem> {
        let logo_error = self.logo.as_deref().and_then(|text| logo::from_base64(text).err());
        let mut problems =
            Vec::from_iter(logo_error.map(|error| FieldProblem::new("logo", error.to_string())));
        if self.colour.is_some() && self.colour().is_none() {
            problems.push(FieldProblem::new("colour", "must be a hex colour, such as #0a7c5a"));
        }
        if let Some(delay) = self.outage_delay {
            let range = Span::from_secs(0)..=MAX_OUTAGE_DELAY;
            problems.extend(FieldProblem::out_of_range("outage_delay", delay, range));
        }

        for (field, count, max) in [
            ("links", self.links.len(), MAX_LINKS),
            ("embed_in", self.embed_in.len(), MAX_EMBED_ORIGINS),
        ] {
            if count > max {
                problems.push(FieldProblem::new(field, format!("must have at most {max} entries")));
            }
        }

        for (index, link) in self.links.iter().enumerate().take(MAX_LINKS) {
            validate_line(&format!("links[{index}].title"), &link.title, &mut problems);
            if safe_link_url(&link.url).is_none() {
                let message = format!(
                    "must be an https, http, mailto or tel URL of at most {MAX_URL_BYTES} bytes"
                );
                problems.push(FieldProblem::new(format!("links[{index}].url"), message));
            }
        }

        for (index, text) in self.embed_in.iter().enumerate().take(MAX_EMBED_ORIGINS) {
            if parse_embed_origin(text).is_none() {
                let message =
                    "must be an origin, such as https://example.com or https://*.example.com";
                problems.push(FieldProblem::new(format!("embed_in[{index}]"), message));
            }
        }
        problems
    }
}

/// Normalises a link's URL, or returns `None` if it is invalid. Only schemes that can't run scripts
/// are allowed.
pub(super) fn safe_link_url(text: &str) -> Option<String> {
    let text = text.trim();
    let first_segment = text.split([':', '/']).next().unwrap_or_default();
    let scheme = match first_segment {
        _ if first_segment == text && is_email_address(text) => "mailto:",
        _ if first_segment.trim_matches('.').contains('.') => "https://",
        _ => "",
    };

    let url = Url::parse(&format!("{scheme}{text}")).ok()?;
    let is_safe = matches!(url.scheme(), "https" | "http" | "mailto" | "tel");
    (is_safe && url.as_str().len() <= MAX_URL_BYTES).then(|| url.into())
}

/// Parses `text` into an origin suitable for the `frame-ancestors` directive.
fn parse_embed_origin(text: &str) -> Option<String> {
    let (scheme, rest) = text.trim().split_once("://").unwrap_or(("https", text.trim()));
    let (wildcard, rest) = rest.strip_prefix("*.").map_or(("", rest), |rest| ("*.", rest));
    let url = Url::parse(&format!("{scheme}://{rest}")).ok()?;
    let scheme = url.scheme();
    let host = url.host_str()?;
    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
    let origin = format!("{scheme}://{wildcard}{host}{port}");

    let is_valid_host = host.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'.');
    let is_single_origin = !rest.contains(char::is_whitespace) && origin.len() <= MAX_ORIGIN_BYTES;
    (matches!(scheme, "https" | "http") && is_valid_host && is_single_origin).then_some(origin)
}
