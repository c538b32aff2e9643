//! A GraphQL monitor and a stream monitor, which also use the other new HTTP options.

use crate::installation::api::{TIMEOUT, wait_for_outcome};
use crate::installation::{RECORDED_TARGET_IP, REGIONS, UPGRADED_TARGET_IP};
use crate::{Testbed, clock, targets};
use anyhow::Result;
use serde_json::{Value, json};
use std::net::IpAddr;

pub(super) const GRAPHQL_MONITOR: &str = "catalogue";
pub(super) const STREAM_MONITOR: &str = "prices";
const QUERY: &str = "query ($id: ID!) { product(id: $id) { name } }";
const PRODUCT_ID: &str = "product-7";

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    let url = start_target(RECORDED_TARGET_IP)?;
    let graphql = json!({
        "target": format!("{url}/{GRAPHQL_MONITOR}"),
        "regions": REGIONS,
        "http": {
            "graphql": { "query": QUERY, "variables": { "id": PRODUCT_ID } },
            "body_limit": 4 * 1024 * 1024,
        },
        "expect": { "schema": { "x-check-formats": true, "type": "object", "required": ["data"] } },
        "warn": { "headers": { "content-type": "application/json" } },
    });
    let stream = json!({
        "target": format!("{url}/{STREAM_MONITOR}"),
        "regions": REGIONS,
        "http": { "stream": true },
        "expect": { "body": "event: price", "first_byte": "950ms" },
        "warn": { "first_byte": "900ms" },
    });

    for (name, spec) in [(GRAPHQL_MONITOR, graphql), (STREAM_MONITOR, stream)] {
        let monitor_id = testbed.create_monitor(name, "2s", spec).await?;
        testbed.wait_until_up(&monitor_id, REGIONS.len(), TIMEOUT).await?;
    }
    Ok(())
}

/// Points both monitors at a new target, and waits for a successful check from every region.
pub(super) async fn check(testbed: &Testbed) -> Result<()> {
    let url = start_target(UPGRADED_TARGET_IP)?;
    tokio::try_join!(
        check_with_target(testbed, GRAPHQL_MONITOR, &url),
        check_with_target(testbed, STREAM_MONITOR, &url),
    )?;
    Ok(())
}

async fn check_with_target(testbed: &Testbed, name: &str, url: &str) -> Result<()> {
    let monitor_id = testbed.find_id("monitors", name).await?;
    let since = clock::timestamp();
    let change = json!({ "target": format!("{url}/{name}") });
    testbed.client.patch::<Value>(&format!("monitors/{monitor_id}"), &change).await?;

    for region in REGIONS {
        wait_for_outcome(testbed, &monitor_id, region, &since, "ok").await?;
    }
    Ok(())
}

/// Starts a target for both monitors, and returns its URL.
fn start_target(ip: IpAddr) -> Result<String> {
    Ok(format!("http://{}", targets::start_tcp_server(ip, respond)?))
}

/// Each check succeeds only if the agent applies the monitor's stored options.
fn respond(request: &str) -> String {
    if request.starts_with(&format!("GET /{STREAM_MONITOR} ")) {
        // The final chunk is missing, so a check that reads the whole body fails.
        let head = "Content-Type: text/event-stream\r\nTransfer-Encoding: chunked";
        let event = "event: price\ndata: 42\n\n";
        format!("HTTP/1.1 200 OK\r\n{head}\r\n\r\n{:x}\r\n{event}\r\n", event.len())
    } else if request.contains(QUERY) && request.contains(PRODUCT_ID) {
        json_response("200 OK", &json!({ "data": { "product": { "name": "Teapot" } } }))
    } else {
        json_response("400 Bad Request", &json!({ "errors": [{ "message": "unknown query" }] }))
    }
}

/// Formats an HTTP response with a JSON body.
pub(super) fn json_response(status: &str, body: &Value) -> String {
    let head = "Connection: close\r\nContent-Type: application/json";
    let body = body.to_string();
    format!("HTTP/1.1 {status}\r\n{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}
