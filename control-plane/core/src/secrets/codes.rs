//! Distinguishes a voucher or product code in a monitor's `code` parameter from a key.
//!
//! Responses mask nearly every `code`, because it may be a short OAuth authorisation code. A monitor
//! repeats its request, so it can only contain a lasting key, such as one for Azure Functions.

use super::span::Span;
use super::{FieldFormat, names};
use hyperverge_protocol::redaction::fields::keys::{MAX_CODE_BYTES, is_code_key};

const PARAMETER: &str = "code";
/// A name of the same length that is never sensitive.
const ORDINARY_PARAMETER: &str = "item";
/// The text that can precede a parameter, including in a URL inside another URL or inside JSON.
const SEPARATORS: [&str; 7] = ["?", "&", ";", "#", "%3f", "%26", "\\u0026"];

/// Returns the spans of the secrets in a monitor's field, which exclude ordinary codes.
pub(super) fn request_secret_spans(format: FieldFormat, text: &str) -> Vec<Span> {
    let lowercase = text.to_ascii_lowercase();
    let mut renamed = text.to_owned();
    for (start, _) in lowercase.match_indices(PARAMETER) {
        let end = start + PARAMETER.len();
        let is_parameter = start == 0
            || SEPARATORS.iter().any(|separator| lowercase[..start].ends_with(separator));
        if is_parameter && assigned_value(&text[end..]).is_some_and(|value| !is_code_key(&value)) {
            renamed.replace_range(start..end, ORDINARY_PARAMETER);
        }
    }
    format.secret_spans(&renamed)
}

/// Decodes the value after `=` or `%3D`, reading only enough to tell whether it's too long.
fn assigned_value(text: &str) -> Option<String> {
    let is_value_char = |c: &char| !c.is_whitespace() && !"&#;\"'<>".contains(*c);
    let max_chars = "%00".len() * 2 * MAX_CODE_BYTES;
    let encoded: String = text.chars().take_while(is_value_char).take(max_chars).collect();
    let separator = if text.starts_with('%') { "%26" } else { "\\u0026" };
    names::percent_decoded(encoded.split(separator).next()?).strip_prefix('=').map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_secret_count(value: &str, expected: usize) {
        for (format, template) in [
            (FieldFormat::Url, "https://a.test/?a=1&Code=@&b=2"),
            (FieldFormat::Url, "https://a.test/?next=%2Fcart%3Fcode%3D@%26b%3D2"),
            (FieldFormat::Text, "code=@&b=2"),
            (FieldFormat::Text, r#"{"link": "https://a.test/?code=@"}"#),
        ] {
            let text = template.replace('@', value);
            assert_eq!(request_secret_spans(format, &text).len(), expected, "{text}");
        }
    }

    #[test]
    fn vouchers_and_product_codes_are_visible() {
        for code in [
            "SUMMER2027",
            "save10",
            "blackfriday2027sale",
            "iPhone15ProMax",
            "USD,EUR,GBP,JPY,CHF,CAD,AUD,NZD,SEK",
            "BlackFridaySale2027",
            "black-friday-2027-extra",
            "4006381333931",
            "978-3-16-148410-0",
            "1Z999AA10123456784",
        ] {
            assert_secret_count(code, 0);
        }
    }

    #[test]
    fn keys_are_hidden() {
        for key in [
            "k4Jq81LmZx7P",
            "lhqsekcxw17wydnvlafyiqs8",
            "47iyfktncwha0gzu",
            "SplxlOBeZQQYbYS6WxSbIA",
            "0123456789abcdefabcd",
            "K4JQ81LMZX7PW2RT9VY5",
            "my-function-key-1",
            "eu,0123456789abcdefabcd",
            "123e4567-e89b-12d3-a456-426614174000",
        ] {
            assert_secret_count(key, 1);
        }
        assert_eq!(request_secret_spans(FieldFormat::Url, "/?passcode=SUMMER2027").len(), 1);
    }
}
