//! Tests AWS Signature Version 4 signing against curl's implementation.

use crate::support::serving::{Server, check, ended, header, ok};
use hyperverge_protocol::monitor::AwsSigv4;
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::{date, sigv4};
use serde_json::json;
use std::sync::{Arc, Mutex};

#[tokio::test]
async fn signature_equals_that_of_curl() {
    let heard = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&heard);
    let server = Server::answering(move |request| {
        log.lock().unwrap().push(request.to_owned());
        ok("")
    })
    .await;

    let keys = json!({ "access_key_id": "AKID", "secret_access_key": "s3/cret", "region": "eu-west-1", "service": "execute-api" });
    let (url, body) = (server.url("/v1/orders?a=1&b=x%20y"), "{\"a\": 1}");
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
    ended(&check(&url, json!({ "http": http })).await, Outcome::Ok, None);

    // The two requests may have different timestamps, so recompute the signature for each instead
    // of comparing them directly.
    let (keys, url): (AwsSigv4, url::Url) =
        (serde_json::from_value(keys).unwrap(), url.parse().unwrap());
    let heard = heard.lock().unwrap();
    assert_eq!(heard.len(), 2);
    for request in heard.iter() {
        let t = header(request, "x-amz-date").unwrap();
        let at = date::parse_rfc3339(&format!(
            "{}-{}-{}:{}:{}",
            &t[..4],
            &t[4..6],
            &t[6..11],
            &t[11..13],
            &t[13..]
        ));
        let headers = vec![("content-type", "application/json")];
        let signed = sigv4::sign(
            &keys,
            &sigv4::Request { method: "POST", url: &url, headers, body: body.as_bytes() },
            at.unwrap(),
        );
        assert_eq!(
            header(request, "authorization").as_ref(),
            signed.last().map(|(_, value)| value),
            "{request}"
        );
    }
}
