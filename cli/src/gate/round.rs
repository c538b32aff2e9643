//! Sends one test request and verifies that the streamed response is complete.

use crate::client::{Client, ClientError};
use crate::session::decode_response;
use anyhow::Result;
use hyperverge_api_types::{NewTest, TestResult, TestedMonitor};
use serde_json::json;

/// Sends `request`, and calls `on_result` for each monitor as its result arrives.
pub(super) async fn send(
    client: &Client,
    request: &NewTest,
    mut on_result: impl FnMut(TestedMonitor),
) -> Result<()> {
    let mut received_count = 0;
    let mut expected_count = None;
    let mut parse_error = None;
    let on_line = |line: &_| match decode_response(line) {
        Ok(TestResult { total, items }) => {
            received_count += items.len();
            expected_count = Some(total);
            items.into_iter().for_each(&mut on_result);
        }
        Err(error) => parse_error = Some(error),
    };

    client.post_streaming("tests", &json!(request), on_line).await?;

    match parse_error {
        Some(error) => Err(error),
        None if received_count == 0 || Some(received_count) != expected_count => {
            Err(ClientError::IncompleteResponse.into())
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::{Router, routing::post};

    /// Returns the number of results received from a mock server that responds with `lines`.
    async fn count_results(lines: String) -> Result<usize> {
        hyperverge_trust::crypto_provider().install_default().ok();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let client = Client::with_token(&format!("http://{}", listener.local_addr()?), "t".into())?;
        let routes = Router::new().route("/api/v1/tests", post(async move || lines));
        tokio::spawn(axum::serve(listener, routes).into_future());
        let mut count = 0;
        send(&client, &NewTest::default(), |_| count += 1).await?;
        Ok(count)
    }

    #[tokio::test]
    async fn truncated_response_is_error() {
        let item = json!({ "name": "shop", "target": "", "errors": [], "skipped": "paused" });
        let item_line = json!({ "total": 2, "items": [item] });
        let empty_line = json!({ "total": 2, "items": [] });
        assert_eq!(
            count_results(format!("{empty_line}\n{item_line}\n{item_line}\n")).await.unwrap(),
            2
        );
        for lines in [
            String::new(),
            format!("{empty_line}\n"),
            format!("{item_line}\n"),
            format!("{item_line}\n{{\"total\": 2, \"it"),
            format!("{item_line}\n{{}}\n{item_line}\n"),
            json!({ "total": 0, "items": [] }).to_string(),
        ] {
            assert!(count_results(lines.clone()).await.is_err(), "{lines}");
        }
    }
}
