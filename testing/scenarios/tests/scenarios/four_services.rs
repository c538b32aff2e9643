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

const WITHIN: Duration = Duration::from_secs(20);

/// Queries that must return a value after two scrapes.
const EXPRESSIONS: [&str; 6] = [
    "histogram_quantile(0.95, rate(http_request_duration_seconds_bucket[5m]))",
    "rate(http_requests_total{status=~\"5..\"}[5m])",
    "rate(monitor_checks_executed_total[5m])",
    "notifier_notifications_sent_total",
    "scheduler_jobs_scheduled_total",
    "incidents_created_total",
];
const ALERT: &str = "rate(http_requests_total{status=~\"5..\"}[5m]) > 0.05";

/// An API client that authenticates with a bearer token.
struct User {
    http: Client,
    api: String,
    token: String,
}

impl User {
    /// Sends a request, checks that the response has `status`, and returns the response body.
    async fn call(&self, method: Method, path: &str, body: Value, status: u16) -> Result<Value> {
        let request = self.http.request(method, format!("{}{path}", self.api));
        let request = request.bearer_auth(&self.token);
        let request = if body.is_null() { request } else { request.json(&body) };
        let answer = request.send().await?;
        let (got, text) = (answer.status().as_u16(), answer.text().await?);
        ensure!(got == status, "{path} was answered {got}: {text}");
        Ok(serde_json::from_str(&text).unwrap_or_default())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_calls_and_dashboards_of_the_four_services_still_work() -> Result<()> {
    let mut services = Services::start().await?;
    let target = Target::start().await?;
    let user = signed_in(&services).await?;

    let monitor = json!({ "name": "shop", "url": target.url(), "interval": 60 });
    let monitor = user.call(Method::POST, "/monitors", monitor, 201).await?;
    let monitor = format!("/monitors/{}", monitor["id"].as_str().context("no id")?);
    let list = user.call(Method::GET, "/monitors", Value::Null, 200).await?;
    ensure!(list.to_string().contains("shop"), "{list}");
    user.call(Method::PATCH, &monitor, json!({ "interval": 1 }), 200).await?;
    let shown = user.call(Method::GET, &monitor, Value::Null, 200).await?;
    ensure!(shown["name"] == "shop", "{shown}");

    let region = json!({ "region": "default" });
    let token = user.call(Method::POST, "/api/v1/enrollment-tokens", region, 201).await?;
    services.start_agent(token["token"].as_str().context("no token")?).await?;
    for service in 0..4 {
        for path in ["/health", "/live", "/ready", "/metrics"] {
            answers(&format!("{}{path}", services.url(service))).await?;
        }
    }

    let targets = services.addresses().join(", ");
    let jobs = format!("- job_name: services\n  static_configs: [{{targets: [{targets}]}}]\n");
    let prometheus = Prometheus::start(&jobs)?;
    prometheus.until("sum(up)", |found| found.iter().any(|one| one.value == 4.0)).await?;
    let a_value = |found: &[Sample]| found.iter().any(|one| one.value.is_finite());
    for expression in EXPRESSIONS {
        prometheus.until(expression, a_value).await?;
    }
    let checks = "sum(monitor_checks_executed_total{outcome=\"ok\"})";
    prometheus.until(checks, |found| found.iter().any(|one| one.value > 0.0)).await?;
    user.call(Method::DELETE, &monitor, Value::Null, 204).await?;

    // Without its database, the API returns HTTP 503 and the alert fires.
    prometheus.until(ALERT, <[Sample]>::is_empty).await?;
    services.drop_database().await?;
    let ready = format!("{}/ready", services.url(0));
    for _ in 0..100 {
        user.http.get(&ready).send().await?;
    }
    prometheus.until(ALERT, a_value).await?;
    prometheus.stop().await?;
    services.finish().await
}

/// Registers and signs in through the legacy endpoints, as existing `curl` scripts do.
async fn signed_in(services: &Services) -> Result<User> {
    let credentials = json!({ "email": "ann@example.com", "password": "correct horse battery" });
    let mut user = User {
        http: Client::builder().no_proxy().build()?,
        api: services.url(0),
        token: String::new(),
    };
    user.call(Method::POST, "/auth/register", credentials.clone(), 201).await?;
    let answer = user.call(Method::POST, "/auth/login", credentials, 200).await?;
    user.token = answer["token"].as_str().context("no token")?.to_owned();
    Ok(user)
}

/// Waits until `url` returns HTTP 200. An agent only becomes ready once it has its assignments.
async fn answers(url: &str) -> Result<()> {
    poll_until(&format!("{url} answers 200"), WITHIN, async || {
        Ok(match reqwest::get(url).await {
            Ok(answer) if answer.status() == 200 => PollStatus::Ready(()),
            Ok(answer) => PollStatus::Pending(answer.status().to_string()),
            Err(error) => PollStatus::Pending(error.to_string()),
        })
    })
    .await
}
