//! Tests AWS Signature Version 4 signing against curl's implementation.

use crate::support::serving::{Server, assert_outcome, check, header, ok_response};
use hyperverge_protocol::monitor::AwsSigv4;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::{date, sigv4};
use serde_json::json;
use std::sync::{Arc, Mutex};

#[tokio::test]
async fn sigv4_signature_matches_curl() {
    let requests = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&requests);
    let server = Server::with_handler(move |request| {
        log.lock().unwrap().push(request.to_owned());
        ok_response("")
    })
    .await;

    let keys = json!({ "access_key_id": "AKID", "secret_access_key": "s3/cret", "region": "eu-west-1", "service": "execute-api" });
    let url = server.url("/v1/orders?a=1&b=x%20y");
    let body = "{\"a\": 1}";
    let options = [
        "--silent",
        "--noproxy",
        "*",
        "--aws-sigv4",
        "aws:amz:eu-west-1:execute-api",
        "--user",
        "AKID:s3/cret",
    ];
    let request = ["--header", "Content-Type: application/json", "--data", body, &url];
    assert!(
        tokio::process::Command::new("curl")
            .args(options)
            .args(request)
            .status()
            .await
            .unwrap()
            .success()
    );

    let http = json!({ "method": "POST", "body": body, "headers": { "Content-Type": "application/json" }, "auth": { "aws_sigv4": keys } });
    assert_outcome(&check(&url, json!({ "http": http })).await, Outcome::Ok, None);

    // The two requests may have different timestamps, so recompute the signature for each instead
    // of comparing them directly.
    let keys: AwsSigv4 = serde_json::from_value(keys).unwrap();
    let url: url::Url = url.parse().unwrap();
    let requests = requests.lock().unwrap();
    assert_eq!(requests.len(), 2);
    for request in requests.iter() {
        let amz_date = header(request, "x-amz-date").unwrap();
        let signed_at = date::parse_rfc3339(&format!(
            "{}-{}-{}:{}:{}",
            &amz_date[..4],
            &amz_date[4..6],
            &amz_date[6..11],
            &amz_date[11..13],
            &amz_date[13..]
        ));
        let headers = vec![("content-type", "application/json")];
        let signed_headers = sigv4::sign(
            &keys,
            &sigv4::Request { method: "POST", url: &url, headers, body: body.as_bytes() },
            signed_at.unwrap(),
        );
        assert_eq!(
            header(request, "authorization").as_ref(),
            signed_headers.last().map(|(_, value)| value),
            "{request}"
        );
    }
}
