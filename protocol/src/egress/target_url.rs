//! Strict parsing of target URLs.
//!
//! The WHATWG parser repairs malformed URLs: it drops tabs and newlines, treats `\` as `/`, and
//! adds missing slashes. Other parsers do not, and attackers have exploited such differences to
//! evade checks. [`parse_url`] therefore rejects input that would be repaired, and callers use its
//! result rather than parsing the string again.

use url::{Host, Url};

/// An error parsing a target URL. The error message is meant to be appended to the name of the
/// invalid field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    #[error("must be an absolute http or https URL, such as https://example.com/health")]
    NotUrl,
    #[error("must start with http:// or https://")]
    Scheme,
    #[error("must not contain a username or password")]
    UserInfo,
    #[error("must include a host name after ://")]
    Host,
    #[error(
        "must have a valid host name (1 to 63 bytes per label, and at most 253 bytes in total)"
    )]
    HostName,
    #[error("must not contain an IPv6 zone ID")]
    ZoneId,
    #[error("must have a port between 1 and 65535")]
    Port,
    #[error("must not contain control characters, whitespace or %00")]
    ControlCharacter,
    #[error("must not contain a backslash in the host or path")]
    Backslash,
    #[error(
        "must have only one unencoded @: percent-encode the others as %40, and any /, ? or # in \
         the password as %2F, %3F or %23"
    )]
    AmbiguousHost,
}

/// Parses a target URL using the WHATWG rules, but rejects malformed input instead of repairing it.
///
/// Hosts written with numbers in any base, full-width digits or international characters are
/// canonicalised. A fragment is kept in the URL, but is never sent.
pub fn parse_url(text: &str) -> Result<Url, UrlError> {
    if text.chars().any(|c| c.is_control() || c.is_whitespace()) || text.contains("%00") {
        return Err(UrlError::ControlCharacter);
    }
    let authority = extract_authority(text)?;
    if authority.contains('@') && text.matches('@').count() > authority.matches('@').count() {
        return Err(UrlError::AmbiguousHost);
    }
    validate_authority(authority)?;

    let url = Url::parse(text).map_err(|error| map_parse_error(error, text))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(UrlError::Scheme);
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err(UrlError::UserInfo);
    }
    if url.port() == Some(0) {
        return Err(UrlError::Port);
    }

    match url.host() {
        None => Err(UrlError::Host),
        Some(Host::Domain(name)) if !is_host_name(name) => Err(UrlError::HostName),
        Some(_) => Ok(url),
    }
}

/// Returns the part of the URL between `scheme://` and the path.
fn extract_authority(text: &str) -> Result<&str, UrlError> {
    let (scheme, rest) = text.split_once(':').ok_or(UrlError::NotUrl)?;
    let has_scheme = |name: &str| scheme.eq_ignore_ascii_case(name);
    if !has_scheme("http") && !has_scheme("https") {
        let looks_like_scheme = scheme.starts_with(|c: char| c.is_ascii_alphabetic())
            && scheme.bytes().all(|b| b.is_ascii_alphanumeric() || b"+-.".contains(&b));
        return Err(if looks_like_scheme { UrlError::Scheme } else { UrlError::NotUrl });
    }

    let before_query = rest.split(['?', '#']).next().unwrap_or(rest);
    if before_query.contains('\\') {
        return Err(UrlError::Backslash);
    }
    let rest = rest.strip_prefix("//").ok_or(UrlError::NotUrl)?;
    Ok(rest.split(['/', '?', '#']).next().unwrap_or(rest))
}

fn validate_authority(authority: &str) -> Result<(), UrlError> {
    if authority.contains('@') {
        return Err(UrlError::UserInfo);
    }
    if authority.is_empty() || authority.starts_with(':') {
        return Err(UrlError::Host);
    }
    if authority.starts_with('[') && authority.contains('%') {
        return Err(UrlError::ZoneId);
    }
    Ok(())
}

fn map_parse_error(error: url::ParseError, text: &str) -> UrlError {
    match error {
        url::ParseError::EmptyHost => UrlError::Host,
        url::ParseError::InvalidPort => UrlError::Port,
        url::ParseError::IdnaError | url::ParseError::InvalidDomainCharacter => UrlError::HostName,
        _ if text.contains("[") && text.contains("%25") => UrlError::ZoneId,
        _ => UrlError::NotUrl,
    }
}

/// Returns `true` if `name` is within the DNS length limits (RFC 1035). A trailing dot is allowed.
fn is_host_name(name: &str) -> bool {
    let name = name.strip_suffix('.').unwrap_or(name);
    name.len() <= 253 && name.split('.').all(|label| (1..=63).contains(&label.len()))
}
