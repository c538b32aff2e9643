//! Web origins, as browsers send them.

use url::Url;

/// The origin in `text`, as a browser writes it: lower case, without a default port.
///
/// # Errors
/// Returns the rule that `text` breaks.
pub fn origin(text: &str) -> Result<String, &'static str> {
    let url = Url::parse(text.trim())
        .map_err(|_| "must be an origin such as https://app.example.com, or *")?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err("must begin with https:// or http://");
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err("must not have a user or a password");
    }
    if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
        return Err("must end after the host and port, without a path");
    }
    if url.host_str().is_some_and(|host| host.contains('*')) {
        return Err("must name one host: only * alone stands for any origin");
    }
    Ok(url.origin().ascii_serialization())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_origin_are_the_same() {
        for text in ["https://app.example.com", "HTTPS://App.Example.COM:443/"] {
            assert_eq!(origin(text).as_deref(), Ok("https://app.example.com"), "{text}");
        }
        assert_eq!(origin("http://localhost:5173/").as_deref(), Ok("http://localhost:5173"));
        for text in [
            "app.example.com",
            "localhost:5173",
            "null",
            "https://a.example/app",
            "https://a.example/?x",
            "https://*.example.com",
            "https://user@a.example",
            "ftp://a.example",
            "",
        ] {
            assert!(origin(text).is_err(), "{text}");
        }
    }
}
