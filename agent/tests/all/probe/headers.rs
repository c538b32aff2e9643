//! Tests that failed checks record the response headers, with cookies and secrets removed.

use crate::support::serving::{Server, answer, check, header};
use hyperverge_protocol::outcome::{Details, Observation};
use serde_json::json;

/// Returns the recorded headers as the control plane would receive them.
fn kept(seen: &Observation) -> Vec<String> {
    let sent = seen.details.as_ref().map(|details| Details::from_wire(&details.to_wire()));
    let headers = sent.and_then(|details| details.http).unwrap_or_default().headers;
    headers.into_iter().map(|one| format!("{}: {}", one.name, one.value)).collect()
}

#[tokio::test]
async fn only_a_failed_check_keeps_headers() {
    let server = Server::saying(answer("503 Busy", "Retry-After: 120\r\n", "")).await;
    let steps = json!([{ "name": "ask", "path": "/" }]);
    for (monitor, is_kept) in [
        (json!({}), true),
        (json!({ "expect": { "status": [503], "body": "well" } }), true),
        (json!({ "kind": "flow", "flow": { "steps": steps } }), true),
        (json!({ "expect": { "status": [503] } }), false),
        (
            json!({ "expect": { "status": [503] }, "warn": { "schema": { "type": "object" } } }),
            false,
        ),
        (json!({ "invert": true }), false),
    ] {
        let seen = check(&server.url("/"), monitor.clone()).await;
        let expected: &[&str] =
            if is_kept { &["retry-after: 120", "content-length: 0"] } else { &[] };
        assert_eq!(kept(&seen), expected, "{monitor}");
    }
}

#[tokio::test]
async fn redirect_loop_keeps_its_location() {
    let server = Server::saying(answer("302 Found", "Location: /login?next=s3cret\r\n", "")).await;
    let seen = check(&server.url("/"), json!({})).await;
    assert_eq!(kept(&seen)[0], "location: /login\u{2026}");
}

#[tokio::test]
async fn secrets_that_the_server_echoes_are_redacted_also_where_they_are_cut() {
    let server = Server::answering(|request| {
        let sent = |name| header(request, name).unwrap_or_default();
        let (key, padding) = (sent("x-key"), ".".repeat(244));
        let headers = [
            format!("X-Whole: got {}", sent("x-tenant")),
            format!("X-Cut: {padding}{}", sent("x-tenant")),
            format!("X-Marked: {key}"),
            format!("X-Login: {}", sent("authorization")),
            format!("X-Seen: {}", sent("authorization").replace("Bearer ", "")),
            "Set-Cookie: sid=s3cret-of-server; HttpOnly".to_owned(),
            "X-Visitor: s3cret-of-server".to_owned(),
        ];
        answer("500 Oops", &(headers.join("\r\n") + "\r\n"), "")
    })
    .await;

    let headers = json!({ "X-Key": "s3cret?2", "X-Tenant": "s3cret-tenant-1" });
    let http = json!({ "headers": headers, "auth": { "bearer": "s3cret-3" } });
    let kept = kept(&check(&server.url("/"), json!({ "http": http })).await);
    assert_eq!(kept[0], "x-whole: got ***");
    assert_eq!(kept.len(), 7, "{kept:?}");
    assert!(!kept.concat().contains("s3c"), "{kept:?}");
}
