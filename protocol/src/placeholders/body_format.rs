//! Escapes placeholder values for use in a request body.

use super::split_template;
use crate::monitor::HttpOptions;
use url::form_urlencoded::byte_serialize;

/// The format of a request body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BodyFormat {
    Json,
    UrlEncoded,
    Xml,
    Text,
}

impl BodyFormat {
    /// Detects the format from the request's `Content-Type`, falling back to the first character of
    /// the body.
    pub fn detect(request: &HttpOptions) -> Self {
        let header =
            request.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("content-type"));
        let content_type = header.map(|(_, value)| value.to_ascii_lowercase()).unwrap_or_default();
        let media_type = content_type.split(';').next().unwrap_or_default().trim();
        let body = request.body.as_deref().unwrap_or_default().trim();

        // A body that is only a placeholder forwards a complete document, so it must not be form-
        // or XML-escaped.
        let has_literal_text = split_template(body).any(|(text, _)| !text.is_empty());
        match media_type {
            "application/x-www-form-urlencoded" if has_literal_text => Self::UrlEncoded,
            _ if has_literal_text && media_type.ends_with("xml") => Self::Xml,
            _ if body.starts_with(['{', '[']) => Self::Json,
            _ => Self::Text,
        }
    }

    /// Escapes `value` for inclusion in a body of this format.
    pub fn escape(self, value: &str) -> String {
        match self {
            Self::Json => {
                let json_string = serde_json::Value::from(value).to_string();
                json_string[1..json_string.len() - 1].to_owned()
            }
            Self::UrlEncoded => byte_serialize(value.as_bytes()).collect(),
            Self::Xml => {
                let entities = [
                    ('&', "&amp;"),
                    ('<', "&lt;"),
                    ('>', "&gt;"),
                    ('"', "&quot;"),
                    ('\'', "&apos;"),
                ];
                entities.iter().fold(value.to_owned(), |text, (c, entity)| text.replace(*c, entity))
            }
            Self::Text => value.to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholder_values_are_escaped_according_to_content_type() {
        let escape_for = |content_type: &str, body: &str| {
            let request = serde_json::json!({ "body": body,
                "headers": { "Content-Type": content_type } });
            BodyFormat::detect(&serde_json::from_value(request).expect("options")).escape("a+b&<c")
        };
        let form = "application/x-www-form-urlencoded; charset=UTF-8";
        assert_eq!(escape_for(form, "{{v}}=1"), "a%2Bb%26%3Cc");
        assert_eq!(escape_for(form, "{{v}}"), "a+b&<c");
        assert_eq!(escape_for("application/soap+xml", "<v>{{v}}</v>"), "a+b&amp;&lt;c");
        assert_eq!(escape_for("text/plain", "v={{v}}"), "a+b&<c");
    }
}
