//! Tests compatibility with the predecessor system's API calls, ports, environment variables,
//! metrics and PromQL queries, which users' scripts, dashboards and alerts rely on.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::demo::target::Target;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::prometheus::{Prometheus, Sample};
use hyperverge_e2e::services::Services;
use reqwest::{Client, Method};
use serde_json::{Value, json};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(20);

/// Queries that must return a value after two scrapes.
const DASHBOARD_QUERIES: [&str; 6] = [
    "histogram_quantile(0.95, rate(http_request_duration_seconds_bucket[5m]))",
    "rate(http_requests_total{status=~\"5..\"}[5m])",
    "rate(monitor_checks_executed_total[5m])",
    "notifier_notifications_sent_total",
    "scheduler_jobs_scheduled_total",
    "incidents_created_total",
];
const ALERT_QUERY: &str = "rate(http_requests_total{status=~\"5..\"}[5m]) > 0.05";

/// An API client that authenticates with a bearer token.
struct ApiClient {
    http: Client,
    base_url: String,
    token: String,
}

impl ApiClient {
    /// Sends a request, checks that the response has `status`, and returns the response body.
    async fn call(&self, method: Method, path: &str, body: Value, status: u16) -> Result<Value> {
        let request = self.http.request(method, format!("{}{path}", self.base_url));
        let request = request.bearer_auth(&self.token);
        let request = if body.is_null() { request } else { request.json(&body) };
        let response = request.send().await?;
        let actual = response.status().as_u16();
        let text = response.text().await?;
        ensure!(actual == status, "{path} was answered {actual}: {text}");
        Ok(serde_json::from_str(&text).unwrap_or_default())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn legacy_api_calls_and_dashboards_still_work() -> Result<()> {
    let mut services = Services::start().await?;
    let target = Target::start().await?;
    let client = register_and_sign_in(&services).await?;

    let monitor = json!({ "name": "shop", "url": target.url(), "interval": 60 });
    let monitor = client.call(Method::POST, "/monitors", monitor, 201).await?;
    let monitor_path = format!("/monitors/{}", monitor["id"].as_str().context("no id")?);
    let list = client.call(Method::GET, "/monitors", Value::Null, 200).await?;
    ensure!(list.to_string().contains("shop"), "{list}");
    client.call(Method::PATCH, &monitor_path, json!({ "interval": 1 }), 200).await?;
    let fetched_monitor = client.call(Method::GET, &monitor_path, Value::Null, 200).await?;
    ensure!(fetched_monitor["name"] == "shop", "{fetched_monitor}");

    let region = json!({ "region": "default" });
    let token = client.call(Method::POST, "/api/v1/enrollment-tokens", region, 201).await?;
    services.start_agent(token["token"].as_str().context("no token")?).await?;
    for service in 0..4 {
        for path in ["/health", "/live", "/ready", "/metrics"] {
            wait_for_ok(&format!("{}{path}", services.url(service))).await?;
        }
    }

    let targets = services.addresses().join(", ");
    let jobs = format!("- job_name: services\n  static_configs: [{{targets: [{targets}]}}]\n");
    let prometheus = Prometheus::start(&jobs)?;
    prometheus
        .wait_for("sum(up)", |samples| samples.iter().any(|sample| sample.value == 4.0))
        .await?;
    let has_value = |samples: &[Sample]| samples.iter().any(|sample| sample.value.is_finite());
    for expression in DASHBOARD_QUERIES {
        prometheus.wait_for(expression, has_value).await?;
    }
    let checks = "sum(monitor_checks_executed_total{outcome=\"ok\"})";
    prometheus.wait_for(checks, |samples| samples.iter().any(|sample| sample.value > 0.0)).await?;
    client.call(Method::DELETE, &monitor_path, Value::Null, 204).await?;

    // Without its database, the API returns HTTP 503 and the alert fires.
    prometheus.wait_for(ALERT_QUERY, <[Sample]>::is_empty).await?;
    services.drop_database().await?;
    let readiness_url = format!("{}/ready", services.url(0));
    for _ in 0..100 {
        client.http.get(&readiness_url).send().await?;
    }
    prometheus.wait_for(ALERT_QUERY, has_value).await?;
    prometheus.stop().await?;
    services.finish().await
}

/// Registers and signs in through the legacy endpoints, as existing `curl` scripts do.
async fn register_and_sign_in(services: &Services) -> Result<ApiClient> {
    let credentials = json!({ "email": "ann@example.com", "password": "correct horse battery" });
    let mut client = ApiClient {
        http: Client::builder().no_proxy().build()?,
        base_url: services.url(0),
        token: String::new(),
    };
    client.call(Method::POST, "/auth/register", credentials.clone(), 201).await?;
    let response = client.call(Method::POST, "/auth/login", credentials, 200).await?;
    client.token = response["token"].as_str().context("no token")?.to_owned();
    Ok(client)
}

/// Waits until `url` returns HTTP 200. An agent only becomes ready once it has its assignments.
async fn wait_for_ok(url: &str) -> Result<()> {
    poll_until(&format!("{url} answers 200"), TIMEOUT, async || {
        Ok(match reqwest::get(url).await {
            Ok(response) if response.status() == 200 => PollStatus::Ready(()),
            Ok(response) => PollStatus::Pending(response.status().to_string()),
            Err(error) => PollStatus::Pending(error.to_string()),
        })
    })
    .await
}
