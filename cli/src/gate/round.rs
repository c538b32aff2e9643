//! Sends one test request and verifies that the streamed response is complete.

use crate::client::{Client, ClientError, Patience};
use crate::session::{not_found, typed};
use anyhow::Result;
use hyperverge_api_types::{NewTest, TestResult, TestedMonitor};
use serde_json::json;

/// Sends `request`, and calls `on_result` for each monitor as its result arrives.
pub(super) async fn send(
    client: &Client,
    request: &NewTest,
    mut each: impl FnMut(TestedMonitor),
) -> Result<()> {
    let (mut received, mut expected, mut unreadable) = (0, None, None);
    let read = |line: &_| match typed(line) {
        Ok(TestResult { total, items }) => {
            received += items.len();
            expected = Some(total);
            items.into_iter().for_each(&mut each);
        }
        Err(error) => unreadable = Some(error),
    };

    match client.post_lines("tests", &json!(request), Patience::GATE, read).await {
        Err(error) if error.is_unknown_path() => {
            Err(not_found("this control plane is too old for `hyperverge test`; upgrade it"))
        }
        answer => answer,
    }?;

    match unreadable {
        Some(error) => Err(error),
        None if received == 0 || Some(received) != expected => Err(ClientError::Incomplete.into()),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::{Router, routing::post};

    /// Returns the number of results received from a mock server that responds with `lines`.
    async fn results(lines: String) -> Result<usize> {
        rustls::crypto::ring::default_provider().install_default().ok();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let client = Client::with_token(&format!("http://{}", listener.local_addr()?), "t".into())?;
        let routes = Router::new().route("/api/v1/tests", post(async move || lines));
        tokio::spawn(axum::serve(listener, routes).into_future());
        let mut count = 0;
        send(&client, &NewTest::default(), |_| count += 1).await?;
        Ok(count)
    }

    #[tokio::test]
    async fn answer_that_ends_early_is_an_error() {
        let item = json!({ "name": "shop", "target": "", "errors": [], "skipped": "paused" });
        let one = json!({ "total": 2, "items": [item] });
        let none = json!({ "total": 2, "items": [] });
        assert_eq!(results(format!("{none}\n{one}\n{one}\n")).await.unwrap(), 2);
        for lines in [
            String::new(),
            format!("{none}\n"),
            format!("{one}\n"),
            format!("{one}\n{{\"total\": 2, \"it"),
            format!("{one}\n{{}}\n{one}\n"),
            json!({ "total": 0, "items": [] }).to_string(),
        ] {
            assert!(results(lines.clone()).await.is_err(), "{lines}");
        }
    }
}
