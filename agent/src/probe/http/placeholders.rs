//! Substitutes the placeholders in a request, escaping each value for the context it appears in.

use hyperverge_protocol::monitor::{Auth, HttpOptions};
use hyperverge_protocol::placeholders::{BodyFormat, expand_template, names, url_encode};

/// Maximum total size of the values substituted into one request. This is enough to include a full
/// response body several times.
pub(super) const MAX_SUBSTITUTED_BYTES: usize = 4 * 1024 * 1024;

/// A request whose placeholders have not been substituted yet.
#[derive(Debug, Clone)]
pub(in crate::probe) struct RawRequest {
    pub(in crate::probe) url: String,
    pub(in crate::probe) options: HttpOptions,
}

impl RawRequest {
    /// Returns `true` if the substituted values total at most [`MAX_SUBSTITUTED_BYTES`]. Stops as
    /// soon as the limit is exceeded.
    pub(in crate::probe) fn is_within_size_limit(&self, lookup: impl Fn(&str) -> String) -> bool {
        let options = &self.options;
        let templates =
            options.headers.values().chain(&options.body).chain([&self.url]).map(String::as_str);
        let templates = templates.chain(options.auth.iter().flat_map(Auth::templates));
        let consume = |remaining: usize, name| remaining.checked_sub(lookup(name).len());
        templates.flat_map(names).try_fold(MAX_SUBSTITUTED_BYTES, consume).is_some()
    }

    #[must_use]
    pub(in crate::probe) fn fill_placeholders(&self, lookup: impl Fn(&str) -> String) -> Self {
        // Strip control characters, because a newline in a value would inject another header.
        let header_value =
            |name: &str| lookup(name).chars().filter(|c| !c.is_control()).collect::<String>();
        let original = &self.options;
        let body_format = BodyFormat::detect(&self.options);
        let headers = original
            .headers
            .iter()
            .map(|(name, text)| (name.clone(), expand_template(text, header_value)));
        let options = HttpOptions {
            headers: headers.collect(),
            body: original
                .body
                .as_ref()
                .map(|body| expand_template(body, |name| body_format.escape(&lookup(name)))),
            auth: original.auth.as_ref().map(|auth| auth.expand_placeholders(header_value)),
            ..original.clone()
        };
        Self { url: expand_template(&self.url, |name| url_encode(&lookup(name))), options }
    }

    /// Sets `Content-Type: application/json` if the body looks like JSON and no content type is
    /// set.
    pub(in crate::probe) fn infer_json_content_type(&mut self) {
        let has_content_type =
            self.options.headers.keys().any(|name| name.eq_ignore_ascii_case("content-type"));
        if !has_content_type && BodyFormat::detect(&self.options) == BodyFormat::Json {
            self.options.headers.insert("content-type".to_owned(), "application/json".to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_placeholder_counts_towards_size_limit_each_time() {
        let fits = |repeats| {
            let options = HttpOptions { body: Some("{{v}}".repeat(repeats)), ..Default::default() };
            RawRequest { url: String::new(), options }
                .is_within_size_limit(|_| "v".repeat(MAX_SUBSTITUTED_BYTES / 4))
        };
        assert_eq!([4, 5, 10_000].map(fits), [true, false, false]);
    }

    #[test]
    fn placeholder_values_are_escaped_in_url_header_and_body() {
        let options =
            serde_json::json!({ "headers": { "a": "b {{v}}" }, "body": "{\"v\": \"{{v}}\"}" });
        let options = serde_json::from_value(options).expect("options");
        let request = RawRequest { url: "https://a.example/x/{{v}}?q={{v}}".to_owned(), options };
        let RawRequest { url, options } =
            request.fill_placeholders(|_| "a/b \"c\"\r\n&d".to_owned());
        let encoded = "a%2Fb%20%22c%22%0D%0A%26d";
        assert_eq!(url, format!("https://a.example/x/{encoded}?q={encoded}"));
        assert_eq!(options.headers["a"], "b a/b \"c\"&d");
        assert_eq!(options.body.as_deref(), Some(r#"{"v": "a/b \"c\"\r\n&d"}"#));
    }
}
