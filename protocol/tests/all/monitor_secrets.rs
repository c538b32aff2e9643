//! Tests that validation errors never reveal a secret that was entered in the wrong field or form.

use super::monitor::{spec_with, validation_errors};
use serde_json::json;

#[test]
fn errors_never_quote_numeric_secrets() {
    for (pointer, value) in [
        ("login/password", json!(424_242)),
        ("http/auth", json!("424242")),
        ("http/headers/x-pin", json!(424_242)),
        ("http/redirects", json!("4242424242424242")),
    ] {
        let errors = validation_errors(&spec_with(pointer, value));
        assert!(!errors.is_empty() && !errors.concat().contains("4242"), "{pointer}: {errors:?}");
    }
}

#[test]
fn errors_never_quote_invalid_values() {
    for (pointer, value) in [
        ("http/body", json!(["s3cret, expected s3cret"])),
        ("http/auth", json!("s3cret, expected s3cret")),
        ("http/auth", json!({ "s3cret, expected s3cret": 1 })),
        ("http/headers", json!("s3cret")),
        ("http/redirects", json!("s3cret, expected s3cret")),
        ("http/version", json!("s3cret, expected s3cret")),
        ("interval", json!("s3cret")),
        ("network/addresses", json!(["s3cret"])),
        ("expect/status", json!(["s3cret"])),
        ("tcp/steps", json!([{ "s3cret": "s3cret" }])),
        ("tls/min_version", json!("s3cret")),
        ("dns/record", json!("s3cret")),
    ] {
        for problem in validation_errors(&spec_with(pointer, value.clone())) {
            let (_, message) = problem.split_once(' ').expect("a field and its rule");
            let leaks_secret = message.contains("s3cret");
            assert!(
                !leaks_secret && message.starts_with("must "),
                "{pointer} = {value}: {problem:?}"
            );
        }
    }
}
