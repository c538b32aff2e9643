//! Substitutes the placeholders in a request, escaping each value for the context it appears in.

use hyperverge_protocol::monitor::{Auth, HttpOptions};
use hyperverge_protocol::placeholders::{BodyFormat, expand_template, url_encode, names};

/// Maximum total size of the values substituted into one request. This is enough to include a full
/// response body several times.
pub(super) const FILLED_BYTES: usize = 4 * 1024 * 1024;

/// A request whose placeholders have not been substituted yet.
#[derive(Debug, Clone)]
pub(in crate::probe) struct RequestText {
    pub(in crate::probe) url: String,
    pub(in crate::probe) options: HttpOptions,
}

impl RequestText {
    /// Returns `true` if the substituted values total at most [`MAX_SUBSTITUTED_BYTES`]. Stops as
    /// soon as the limit is exceeded.
    pub(in crate::probe) fn fits(&self, value: impl Fn(&str) -> String) -> bool {
        let own = &self.options;
        let texts = own.headers.values().chain(&own.body).chain([&self.url]).map(String::as_str);
        let texts = texts.chain(own.auth.iter().flat_map(Auth::templates));
        let take = |room: usize, name| room.checked_sub(value(name).len());
        texts.flat_map(names).try_fold(FILLED_BYTES, take).is_some()
    }

    #[must_use]
    pub(in crate::probe) fn filled(&self, value: impl Fn(&str) -> String) -> Self {
        // Strip control characters, because a newline in a value would inject another header.
        let line = |name: &str| value(name).chars().filter(|c| !c.is_control()).collect::<String>();
        let (own, form) = (&self.options, BodyFormat::detect(&self.options));
        let headers = own.headers.iter().map(|(name, text)| (name.clone(), expand_template(text, line)));
        let options = HttpOptions {
            headers: headers.collect(),
            body: own.body.as_ref().map(|body| expand_template(body, |name| form.escape(&value(name)))),
            auth: own.auth.as_ref().map(|auth| auth.expand_placeholders(line)),
            ..own.clone()
        };
        Self { url: expand_template(&self.url, |name| url_encode(&value(name))), options }
    }

    /// Sets `Content-Type: application/json` if the body looks like JSON and no content type is
    /// set.
    pub(in crate::probe) fn declare_json(&mut self) {
        let is_declared =
            self.options.headers.keys().any(|it| it.eq_ignore_ascii_case("content-type"));
        if !is_declared && BodyFormat::detect(&self.options) == BodyFormat::Json {
            self.options.headers.insert("content-type".to_owned(), "application/json".to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_value_fits_only_a_few_times() {
        let fits = |times| {
            let options = HttpOptions { body: Some("{{v}}".repeat(times)), ..Default::default() };
            RequestText { url: String::new(), options }.fits(|_| "v".repeat(FILLED_BYTES / 4))
        };
        assert_eq!([4, 5, 10_000].map(fits), [true, false, false]);
    }

    #[test]
    fn value_stays_what_it_is_wherever_it_goes() {
        let options =
            serde_json::json!({ "headers": { "a": "b {{v}}" }, "body": "{\"v\": \"{{v}}\"}" });
        let options = serde_json::from_value(options).expect("options");
        let request = RequestText { url: "https://a.example/x/{{v}}?q={{v}}".to_owned(), options };
        let RequestText { url, options } = request.filled(|_| "a/b \"c\"\r\n&d".to_owned());
        let encoded = "a%2Fb%20%22c%22%0D%0A%26d";
        assert_eq!(url, format!("https://a.example/x/{encoded}?q={encoded}"));
        assert_eq!(options.headers["a"], "b a/b \"c\"&d");
        assert_eq!(options.body.as_deref(), Some(r#"{"v": "a/b \"c\"\r\n&d"}"#));
    }
}
