//! Builds a request body by joining curl's data options.

use url::form_urlencoded::byte_serialize;

#[derive(Debug, Default)]
pub(super) struct Body {
    pub(super) text: Option<String>,
    pub(super) is_json: bool,
    /// Whether part of the body was omitted because it comes from a file or a multipart form.
    pub(super) is_incomplete: bool,
    /// Whether the body is an uploaded file, which curl sends with PUT.
    pub(super) is_upload: bool,
}

impl Body {
    pub(super) fn add_field(&mut self, field: &str) {
        let text = self.text.get_or_insert_default();
        if !text.is_empty() {
            text.push('&');
        }
        text.push_str(field);
    }

    pub(super) fn add_json(&mut self, json: &str) {
        self.is_json = true;
        self.text.get_or_insert_default().push_str(json);
    }
}

/// URL-encodes a field given as `content`, `=content` or `name=content`. The name is assumed to be
/// encoded already.
pub(super) fn url_encode_field(field: &str) -> String {
    let (name, content) = field.split_once('=').unwrap_or(("", field));
    let content: String = byte_serialize(content.as_bytes()).collect();
    if name.is_empty() { content } else { format!("{name}={content}") }
}
