//! End-to-end tests for converting curl commands to monitors.

use super::*;
use proptest::prelude::*;
use serde_json::{Value, json};

/// Converts `command` and checks the result. `fields` maps JSON pointers to expected values, and
/// `warnings` lists the expected prefix of each omission.
#[track_caller]
fn assert_converts(command: &str, fields: Value, warnings: &[&str]) {
    let Conversion { monitor, left_out: omissions } = convert(command).expect(command);
    let monitor = json!(monitor);
    for (pointer, value) in fields.as_object().expect("fields") {
        assert_eq!(monitor.pointer(pointer).unwrap_or(&Value::Null), value, "{pointer}: {command}");
    }
    assert_eq!(omissions.len(), warnings.len(), "{omissions:?}");
    assert!(
        omissions.iter().zip(warnings).all(|(line, prefix)| line.starts_with(prefix)),
        "{omissions:?}"
    );
}

#[test]
fn curl_commands_from_all_browsers_convert_identically() {
    let chrome = r#"curl 'https://shop.example/v1/cart?ids\[\]=1&q=%2F' \
  -H 'Content-Type: application/json' \
  -b 'a=1; b=2' \
  --data-raw $'{"note":"it\'s\\n\u0021"}' \
  --compressed"#;
    let windows = r#"curl ^"https://shop.example/v1/cart?ids^\[^\]=1^&q=^%^2F^" ^
  -H ^"Content-Type: application/json^" ^
  -b ^"a=1; b=2^" ^
  --data-raw ^"^{^\^"note^\^":^\^"it's^\^\n^!^\^"^}^" ^
  --compressed"#;
    let firefox = r#"curl 'https://shop.example/v1/cart?ids[]=1&q=%2F' --globoff -X POST -H 'Accept-Encoding: gzip, deflate, br, zstd' -H 'Content-Type: application/json' -H 'Cookie: a=1; b=2' --data-raw $'{"note":"it\'s\\n\041"}'"#;
    let safari = r#"curl 'https://shop.example/v1/cart?ids\[\]=1&q=%2F' \
-X 'POST' \
-H 'Content-Type: application/json' \
-H 'Accept-Encoding: gzip, deflate, br' \
-H 'Cookie: a=1; b=2' \
--data-binary $'{"note":"it\'s\\n!"}'"#;

    let fields = json!({
        "/name": "shop-example-v1-cart",
        "/target": "https://shop.example/v1/cart?ids[]=1&q=%2F",
        "/http/method": "POST",
        "/http/headers": { "Content-Type": "application/json", "Cookie": "a=1; b=2" },
        "/http/body": r#"{"note":"it's\n!"}"#,
        "/http/compression": true,
    });
    for command in [chrome, windows, firefox, safari] {
        assert_converts(command, fields.clone(), &[]);
        assert_converts(&format!("{}\r\n", command.replace('\n', "\r\n")), fields.clone(), &[]);
    }
}

#[test]
fn powershell_continuations_keep_later_options() {
    let command = "curl.exe \"https://a.example/\" `\r\n  -H \"X-A: 1\" `\r\n  -H “X-B: 2”";
    assert_converts(command, json!({ "/http/headers": { "X-A": "1", "X-B": "2" } }), &[]);
}

#[test]
fn unsupported_headers_are_reported() {
    let command = "curl a.example -H 'If-None-Match: \"x\"' -H 'Host: a.example' -H 'TE: trailers' \
        -H ':path: /' -H 'X-A: 1' -H 'x-a: 2' -H 'X-Empty;' -A mine -e there -H 'Referer:'";
    let headers = json!({ "X-A": "1, 2", "X-Empty": "", "User-Agent": "mine" });
    let warnings = [
        "the `If-None-Match` header",
        "the `Host` header",
        "the `TE` header",
        "the `:path` header",
    ];
    assert_converts(
        command,
        json!({ "/target": "http://a.example/", "/http/headers": headers }),
        &warnings,
    );
}

#[test]
fn data_options_set_method_body_and_content_type() {
    let form = json!({
        "/http/method": "POST", "/http/body": "a=1&b=x%26y&@c",
        "/http/headers": { "Content-Type": "application/x-www-form-urlencoded" },
    });
    assert_converts("curl a.example -d a=1 --data-urlencode 'b=x&y' --data-raw @c", form, &[]);

    let json = json!({
        "/http/method": "PUT", "/http/body": "[1]",
        "/http/headers": { "Accept": "application/json", "Content-Type": "application/json" },
    });
    assert_converts("curl -XPUT --json [1] --url a.example", json, &[]);

    let query = json!({ "/target": "http://a.example/?a=1&b=2", "/http/method": "HEAD" });
    assert_converts("curl -IG -d b=2 'a.example?a=1#top'", query, &[]);
    assert_converts(
        "curl -X GET -d a a.example",
        json!({ "/http/body": null }),
        &["the request body"],
    );
}

#[test]
fn curl_body_read_from_file_yields_paused_monitor() {
    let paused_fields = json!({ "/enabled": false, "/http/method": "POST", "/http/body": null });
    assert_converts(
        "curl a.example -d @a.json",
        paused_fields.clone(),
        &["the file passed to `--data`", "required request data"],
    );
    assert_converts(
        "curl a.example -F a=@b.png",
        paused_fields,
        &["the `--form` option", "required request data"],
    );
    let warnings = [
        "the file passed to `--cookie`",
        "the file passed to `--header`",
        "the file passed to `--config`",
    ];
    let fields = json!({ "/enabled": true, "/http/headers": {} });
    assert_converts("curl a.example -b jar -H @list -K settings", fields, &warnings);
}

#[test]
fn credentials_convert_to_auth_settings() {
    let login = json!({ "username": "ann", "password": "p:@" });
    let aws = json!({
        "access_key_id": "AKID", "secret_access_key": "secret", "session_token": "session",
        "region": "eu-west-1", "service": "sqs",
    });
    let sigv4_args = "-u AKID:secret -H 'x-amz-security-token: session' --aws-sigv4";
    for (command, auth) in [
        ("-u ann:p:@ a.example".to_owned(), json!({ "basic": login })),
        ("https://ann:p%3A%40@a.example".to_owned(), json!({ "basic": login })),
        ("--digest -u ann:p:@ a.example".to_owned(), json!({ "digest": login })),
        ("--oauth2-bearer t.1 a.example".to_owned(), json!({ "bearer": "t.1" })),
        ("-H 'authorization: Bearer t.1' a.example".to_owned(), json!({ "bearer": "t.1" })),
        (
            format!("{sigv4_args} aws:amz:eu-west-1:sqs https://a.example"),
            json!({ "aws_sigv4": aws }),
        ),
        (
            format!("{sigv4_args} aws:amz https://sqs.eu-west-1.example"),
            json!({ "aws_sigv4": aws }),
        ),
    ] {
        let fields = json!({ "/http/auth": auth, "/http/headers": {} });
        assert_converts(&format!("curl {command}"), fields, &[]);
    }

    let header = json!({ "/http/auth": null, "/http/headers": { "Authorization": "Token a" } });
    assert_converts(
        "curl a.example -u a:b -H 'Authorization: Token a'",
        header,
        &["credentials that conflict"],
    );
}

#[test]
fn curl_connection_options_are_converted_within_monitor_limits() {
    let fields = json!({
        "/http/verify": false, "/http/redirects": 3, "/timeout": "2500ms",
        "/http/proxy": "http://ann:p%40@proxy.example:1080",
    });
    assert_converts(
        "curl -skLm2.5 --max-redirs 3 -x proxy.example -U ann:p@ a.example",
        fields,
        &[],
    );
    assert_converts("curl a.example", json!({ "/http/redirects": 0 }), &[]);

    let clamped_fields = json!({ "/http/redirects": 10, "/timeout": "1m" });
    let warnings = ["the `--retry` option", "the `--max-redirs` value", "the `--max-time` value"];
    assert_converts(
        "curl -L --max-redirs -1 -m 600 --retry 3 a.example",
        clamped_fields,
        &warnings,
    );
}

#[test]
fn monitor_name_omits_secret_like_path_segments() {
    let command = "curl https://hooks.example/services/T04AB/x9Yz2kQ";
    assert_converts(command, json!({ "/name": "hooks-example-services" }), &[]);
}

#[test]
fn invalid_commands_return_specific_errors() {
    for (command, expected) in [
        (String::new(), CurlError::NotCurl),
        ("Invoke-WebRequest -Uri a.example".to_owned(), CurlError::NotCurl),
        ("curl -k".to_owned(), CurlError::Url),
        ("curl file:///a.txt".to_owned(), CurlError::Url),
        ("curl a.example -H".to_owned(), CurlError::NoValue("--header".to_owned())),
        ("curl a.example -m soon".to_owned(), CurlError::NoNumber("--max-time".to_owned())),
        ("curl a.example -X PURGE".to_owned(), CurlError::Method),
        (format!("curl a.example -{}", "k".repeat(MAX_ARGUMENTS)), CurlError::Arguments),
        (format!("curl {}", "a".repeat(COMMAND_BYTES)), CurlError::Length),
    ] {
        assert_eq!(convert(&command), Err(expected));
    }

    let message = convert("curl a.example -x socks4://b.example").expect_err("refused").to_string();
    assert!(message.contains("`http.proxy` must be"), "{message}");
}

proptest! {
    #[test]
    fn successful_conversion_always_yields_valid_monitor(
        rest in r#"( -[HdXubxmGé]| |\$'|\\[xu0]?|['"^\n:;=@a1é])*"#,
    ) {
        if let Ok(conversion) = convert(&format!("curl https://a.example {rest}")) {
            prop_assert_eq!(conversion.monitor.check(), []);
        }
    }
}
