//! Encodings in which a server might echo a secret.

use crate::placeholders::RFC_3986_RESERVED;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use std::fmt::Write;

/// Returns `secret` verbatim and in every supported encoding, without duplicates.
pub(super) fn all_encodings(secret: &[u8]) -> Vec<Vec<u8>> {
    let percent_upper = percent_encode(secret);
    let percent_lower = lowercase_escapes(&percent_upper);
    let mut encodings = vec![
        secret.to_vec(),
        STANDARD_NO_PAD.encode(secret).into_bytes(),
        URL_SAFE_NO_PAD.encode(secret).into_bytes(),
        // HTML forms encode a space as `+` (WHATWG URL, section 5.2).
        percent_upper.replace("%20", "+").into_bytes(),
        percent_upper.into_bytes(),
        percent_lower.into_bytes(),
    ];

    if let Ok(text) = std::str::from_utf8(secret) {
        encodings.extend(json_encodings(text).into_iter().map(String::into_bytes));
        encodings.extend(
            HTML_ESCAPE_STYLES.iter().map(|escapes| escape_html(text, escapes).into_bytes()),
        );
        // The agent's own messages replace control characters with spaces.
        encodings.push(text.replace(char::is_control, " ").into_bytes());
    }

    encodings.sort_unstable();
    encodings.dedup();
    encodings
}

/// Percent-encodes all bytes except the unreserved characters of RFC 3986.
fn percent_encode(secret: &[u8]) -> String {
    percent_encoding::percent_encode(secret, RFC_3986_RESERVED).to_string()
}

/// Converts percent escapes to lower case, for example `%2F` to `%2f`.
fn lowercase_escapes(encoded: &str) -> String {
    let mut digits_left = 0;
    let lowercase_hex_digit = |c: char| {
        digits_left = if c == '%' { 2 } else { i32::max(digits_left - 1, -1) };
        if digits_left >= 0 { c.to_ascii_lowercase() } else { c }
    };
    encoded.chars().map(lowercase_hex_digit).collect()
}

/// Returns `text` with the minimal JSON escaping required by RFC 8259, plus the variants that
/// common encoders produce.
fn json_encodings(text: &str) -> Vec<String> {
    let json_string = serde_json::Value::from(text).to_string();
    let minimal_encoding = &json_string[1..json_string.len() - 1];
    let mut encodings = vec![minimal_encoding.to_owned()];
    // PHP escapes slashes.
    encodings.push(minimal_encoding.replace('/', "\\/"));
    // Go escapes HTML metacharacters and Unicode line separators.
    encodings.push(escape_unicode(minimal_encoding, |c| "<>&\u{2028}\u{2029}".contains(c), false));
    // Python, PHP and .NET (in that order below) escape non-ASCII characters. .NET also uses
    // Unicode escapes for quotes.
    encodings.push(escape_unicode(minimal_encoding, |c| !c.is_ascii(), false));
    encodings.push(escape_unicode(&minimal_encoding.replace('/', "\\/"), |c| !c.is_ascii(), false));
    let escaped_quotes = minimal_encoding.replace("\\\"", "\\u0022");
    encodings.push(escape_unicode(
        &escaped_quotes,
        |c| !c.is_ascii() || "<>&'+`".contains(c),
        true,
    ));
    encodings
}

/// Replaces each character that satisfies `should_escape` with a `\uXXXX` escape.
fn escape_unicode(text: &str, should_escape: impl Fn(char) -> bool, uppercase: bool) -> String {
    text.chars().fold(String::with_capacity(text.len()), |mut out, c| {
        if !should_escape(c) {
            out.push(c);
            return out;
        }
        for unit in c.encode_utf16(&mut [0; 2]) {
            let write_result =
                if uppercase { write!(out, "\\u{unit:04X}") } else { write!(out, "\\u{unit:04x}") };
            write_result.unwrap_or_default();
        }
        out
    })
}

/// An HTML encoder's replacements for a double quote, single quote, slash, plus sign, backtick and
/// equals sign, in that order. All encoders treat `&`, `<` and `>` identically.
type HtmlEscapes = [&'static str; 6];

const HTML_ESCAPE_STYLES: [HtmlEscapes; 9] = [
    // Minimal escaping, as used for text content.
    ["\"", "'", "/", "+", "`", "="],
    ["&quot;", "&#39;", "/", "+", "`", "="],
    // The escapes used by PHP.
    ["&quot;", "&#039;", "/", "+", "`", "="],
    // The escapes used in XML.
    ["&quot;", "&apos;", "/", "+", "`", "="],
    // The escapes used by Python and React.
    ["&quot;", "&#x27;", "/", "+", "`", "="],
    // The escapes used by Go, in text and in attributes respectively.
    ["&#34;", "&#39;", "/", "+", "`", "="],
    ["&#34;", "&#39;", "/", "&#43;", "&#96;", "="],
    // The escapes recommended by OWASP.
    ["&quot;", "&#x27;", "&#x2F;", "+", "`", "="],
    // The escapes used by Mustache.
    ["&quot;", "&#39;", "&#x2F;", "+", "&#x60;", "&#x3D;"],
];

fn escape_html(text: &str, escapes: &HtmlEscapes) -> String {
    text.chars().fold(String::with_capacity(text.len()), |mut out, c| {
        match (c, "\"'/+`=".find(c)) {
            ('&', _) => out.push_str("&amp;"),
            ('<', _) => out.push_str("&lt;"),
            ('>', _) => out.push_str("&gt;"),
            (_, Some(index)) => out.push_str(escapes[index]),
            (c, None) => out.push(c),
        }
        out
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_variants_include_common_json_and_html_escapes() {
        let secret = "a/b+c&<\"'\u{e9}\u{1f600}";
        let encodings: Vec<_> = all_encodings(secret.as_bytes())
            .into_iter()
            .map(|bytes| String::from_utf8(bytes).expect("text"))
            .collect();
        for expected in [
            // JSON as encoded by PHP, Python, Go and .NET.
            "a\\/b+c&<\\\"'\\u00e9\\ud83d\\ude00",
            "a\\/b+c&<\\\"'\u{e9}\u{1f600}",
            "a/b+c&<\\\"'\\u00e9\\ud83d\\ude00",
            "a/b+c\\u0026\\u003c\\\"'\u{e9}\u{1f600}",
            "a/b\\u002Bc\\u0026\\u003C\\u0022\\u0027\\u00E9\\uD83D\\uDE00",
            // HTML escaping variants.
            "a/b+c&amp;&lt;&#34;&#39;\u{e9}\u{1f600}",
            "a/b&#43;c&amp;&lt;&#34;&#39;\u{e9}\u{1f600}",
            "a/b+c&amp;&lt;&quot;&#x27;\u{e9}\u{1f600}",
            "a&#x2F;b+c&amp;&lt;&quot;&#x27;\u{e9}\u{1f600}",
        ] {
            assert!(
                encodings.iter().any(|encoding| encoding == expected),
                "{expected} in {encodings:#?}"
            );
        }
    }

    #[test]
    fn percent_json_and_html_encoders_escape_special_characters() {
        assert_eq!(percent_encode(b"a b/\xff~"), "a%20b%2F%FF~");
        assert_eq!(lowercase_escapes("A%2FB%20C%C3%A4Z"), "A%2fB%20C%c3%a4Z");
        assert_eq!(json_encodings("a\"b\\\n")[0], "a\\\"b\\\\\\n");
        assert_eq!(
            escape_html("<a & \"b\">", &HTML_ESCAPE_STYLES[1]),
            "&lt;a &amp; &quot;b&quot;&gt;"
        );
        assert_eq!(all_encodings(b"plain").len(), 2);
    }
}
