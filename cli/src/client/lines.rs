//! Streams newline-delimited JSON responses.

use super::{Client, ClientError, Patience, problem, read, retry};
use reqwest::header::ACCEPT;
use reqwest::{Method, Response, StatusCode};
use serde_json::Value;
use std::time::Duration;

/// Timeout for a streaming request. This is long because a single check can take over a minute.
const LINES_TIMEOUT: Duration = Duration::from_secs(15 * 60);

impl Client {
    /// Sends a POST request to `path`, relative to `/api/v1`. Calls `on_line` for each line of the
    /// response as it arrives, and returns the last line. Older servers send only one line.
    pub(crate) async fn post_lines(
        &self,
        path: &str,
        body: &Value,
        patience: Patience,
        mut each: impl FnMut(&Value),
    ) -> Result<Value, ClientError> {
        let path = format!("/api/v1/{path}");
        let token = self.token(None).await?;
        let mut response = self.begin(&path, body, &token, patience).await?;
        if response.status() == StatusCode::UNAUTHORIZED {
            let token = self.token(Some(&token)).await?;
            response = self.begin(&path, body, &token, patience).await?;
        }

        let status = response.status();
        let (mut rest, mut last) = (Vec::new(), Value::Null);
        while let Some(chunk) = response.chunk().await.map_err(|source| self.unreachable(source))? {
            rest.extend_from_slice(&chunk);
            while status.is_success()
                && let Some(end) = rest.iter().position(|byte| *byte == b'\n')
            {
                let line: Vec<u8> = rest.drain(..=end).collect();
                last = read(Method::POST, &path, &line)?;
                each(&last);
            }
        }

        if !status.is_success() {
            return Err(problem(Method::POST, &path, status, &rest));
        }
        if !rest.is_empty() {
            last = read(Method::POST, &path, &rest)?;
            each(&last);
        }
        Ok(last)
    }

    async fn begin(
        &self,
        path: &str,
        body: &Value,
        token: &str,
        patience: Patience,
    ) -> Result<Response, ClientError> {
        let request = self.http.post(format!("{}{path}", self.base)).json(body).bearer_auth(token);
        let request = request.header(ACCEPT, "application/x-ndjson").timeout(LINES_TIMEOUT);
        retry::send(request, patience).await.map_err(|source| self.unreachable(source))
    }
}
