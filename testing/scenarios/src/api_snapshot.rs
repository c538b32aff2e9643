//! Records the API's responses to all GET requests, and compares them with another version's
//! responses.

use anyhow::{Context, Result};
use hyperverge_cli::client::Client;
use hyperverge_protocol::version;
use serde_json::{Map, Value, json};

const API_PREFIX: &str = "/api/v1/";
/// The path of the OpenAPI document. It is recorded here, but compared by [`crate::contract`].
pub const OPENAPI_PATH: &str = "openapi.json";

/// Region fields that change even when no agent reports, because earlier results become stale.
const EXPIRING_FIELDS: [&str; 4] = ["message", "reason", "since", "state"];
/// Text fields in responses from the `explain` endpoints. They are generated on request, so their
/// wording may change between versions.
const GENERATED_TEXT_FIELDS: [&str; 6] =
    ["arithmetic", "rebuilt_from", "summary", "unknown", "why", "with"];
/// Other sentences that are generated on request, as `(parent field, field)`. The parent matters
/// because the same names are also used for codes and stored text, which must not change.
const GENERATED_SENTENCES: [(&str, &str); 3] =
    [("group", "told"), ("outages", "cause"), ("paths", "summary")];

/// Endpoints that describe the current moment, and so can't be compared with a recording.
const LIVE_ENDPOINTS: [&str; 9] = [
    "alert-counts",
    "board",
    "board/checks",
    "board/page",
    "capacity",
    "expirations",
    "me/sessions",
    "metrics/probes",
    "region-differences",
];

/// This endpoint connects to the public URL, which in a recorded installation isn't a test's own
/// server. Only [`find_readiness_differences`] requests it.
pub const READINESS_PATH: &str = "readiness";

/// Prefix of the endpoints used for browser redirects during SSO.
const OIDC_PREFIX: &str = "auth/oidc/";

/// The placeholder that the API returns instead of a secret.
const REDACTED_MARKER: &str = "__redacted__";

/// Records the response of every GET endpoint in the OpenAPI document.
///
/// Paths with an `{id}` are requested for each item in the parent collection. Monitor explanations
/// are requested for the time `at`.
pub async fn record(client: &Client, at: &str) -> Result<Map<String, Value>> {
    let document: Value = client.get(OPENAPI_PATH).await?;
    let paths = document["paths"].as_object().context("no paths in the API's document")?;
    let get_endpoints = paths.iter().filter(|(_, item)| item.get("get").is_some());

    let mut responses = Map::new();
    for (path, _) in get_endpoints {
        let Some(path) = path.strip_prefix(API_PREFIX) else { continue };
        if path.starts_with(OIDC_PREFIX) || path == READINESS_PATH {
            continue;
        }
        if matches!(path, "history" | "board/checks") {
            // These endpoints require a list of monitors.
            let monitors = fetch(client, "monitors").await?;
            let ids = monitors["items"].as_array().into_iter().flatten();
            let ids: Vec<&str> = ids.filter_map(|monitor| monitor["id"].as_str()).collect();
            let range = if path == "history" {
                format!("&{}", previous_hour_query(at)?)
            } else {
                String::new()
            };
            let path = format!("{path}?monitor={}{range}", ids.join(","));
            responses.insert(path.clone(), fetch(client, &path).await?);
            continue;
        }

        let Some((collection, suffix)) = path.split_once("{id}") else {
            let query = match path {
                // Limit the time range, because each sign-in adds an audit log entry.
                "audit-log" | "audit-log/export" => format!("?to={at}"),
                "region-comparison" => format!("?{}", previous_hour_query(at)?),
                "reports" => format!("?{}", previous_hour_query(&shortly_before(at)?)?),
                _ => String::new(),
            };
            let path = format!("{path}{query}");
            responses.insert(path.clone(), fetch(client, &path).await?);
            continue;
        };

        let query = match path {
            "monitors/{id}/explain" => format!("?at={at}"),
            "monitors/{id}/measurements" | "monitors/{id}/series" => {
                format!("?{}", previous_hour_query(at)?)
            }
            _ => String::new(),
        };
        let items = fetch(client, collection.trim_end_matches('/')).await?;
        let is_heartbeat = |item: &&Value| item["kind"] == "heartbeat";
        let items = items["items"].as_array().into_iter().flatten();
        for item in items.filter(|item| suffix != "/heartbeat" || is_heartbeat(item)) {
            let id = item["id"].as_str().with_context(|| format!("{collection} lists no ids"))?;
            let path = format!("{collection}{id}{suffix}{query}");
            responses.insert(path.clone(), fetch(client, &path).await?);
        }
    }
    Ok(responses)
}

/// Returns the query string for the hour ending at `at`.
fn previous_hour_query(at: &str) -> Result<String> {
    let from = at.parse::<jiff::Timestamp>()? - jiff::SignedDuration::from_hours(1);
    Ok(format!("from={from:.3}&to={at}"))
}

/// Returns a time shortly before `at`. This avoids the period after the last check, which becomes
/// unknown if no further check follows.
fn shortly_before(at: &str) -> Result<String> {
    Ok(format!("{:.3}", at.parse::<jiff::Timestamp>()? - jiff::SignedDuration::from_secs(10)))
}

/// Repeats every request in `recorded` and describes any missing or changed values.
pub async fn find_differences(
    client: &Client,
    recorded: &Map<String, Value>,
) -> Result<Vec<String>> {
    let mut differences = Vec::new();
    let is_comparable = |path: &str| {
        ![OPENAPI_PATH, READINESS_PATH].contains(&path)
            && !LIVE_ENDPOINTS.contains(&path.split_once('?').map_or(path, |(path, _)| path))
    };
    for (path, recorded) in recorded.iter().filter(|(path, _)| is_comparable(path)) {
        match fetch(client, path).await {
            Ok(response) if path.starts_with("audit-log") => {
                let expected = comparable_audit_log(recorded)?;
                compare(path, &[], &expected, &comparable_audit_log(&response)?, &mut differences);
            }
            Ok(response) if path.starts_with("agents") => {
                let expected = with_rejection_reasons(recorded.clone());
                compare(path, volatile_fields(path), &expected, &response, &mut differences);
            }
            Ok(response) => {
                compare(path, volatile_fields(path), recorded, &response, &mut differences)
            }
            Err(error) => differences.push(format!("GET {path}: {error:#}")),
        }
    }
    Ok(differences)
}

/// Adds the reason that each enrolled agent below the minimum version is now rejected with.
fn with_rejection_reasons(mut recorded: Value) -> Value {
    if let Some(agents) = recorded.get_mut("items").and_then(Value::as_array_mut) {
        for agent in agents {
            *agent = with_rejection_reasons(agent.take());
        }
    }
    if let Some(agent_version) = recorded["version"].as_str()
        && recorded["state"] == "enrolled"
        && version::is_unsupported(agent_version)
    {
        recorded["state_reason"] = version::describe_unsupported_agent(agent_version).into();
    }
    recorded
}

/// Converts an audit log page or export (JSON Lines) to a page without install commands.
///
/// Version 0.4.0 logged these commands with their enrolment tokens, so an upgrade scrubs them.
fn comparable_audit_log(response: &Value) -> Result<Value> {
    let mut page = match response {
        Value::String(export) => {
            let entries = export.lines().map(serde_json::from_str::<Value>);
            json!({ "items": entries.collect::<Result<Vec<_>, _>>()? })
        }
        page => page.clone(),
    };
    for entry in page["items"].as_array_mut().into_iter().flatten() {
        if let Some(changes) = entry["changes"].as_object_mut() {
            changes.remove("install_line");
        }
    }
    Ok(page)
}

/// Returns `true` if the recording has the channel `retired`, which a monitor notifies although its
/// receiver is gone.
fn has_dead_channel(recorded: &Map<String, Value>) -> bool {
    let channels = recorded.get("channels").and_then(|page| page["items"].as_array());
    let is_dead = |channel: &Value| channel["name"] == "retired" && channel["enabled"] == false;
    channels.is_some_and(|channels| channels.iter().any(is_dead))
}

/// Compares the readiness list, except for HTTPS. The control plane's public URL must be its own
/// loopback address.
pub async fn find_readiness_differences(
    client: &Client,
    recorded: &Map<String, Value>,
) -> Result<Vec<String>> {
    let mut expected = key_items_by_id(&recorded[READINESS_PATH])?;
    // The recorded agents are older than the upgraded control plane.
    if let Some(item) = expected["items"].get_mut("agent_versions") {
        *item = json!({ "id": item["id"], "ready": false });
    }
    expected["items"]["https"] = json!({ "id": "https" });
    // Backups are now on by default, and the first one may finish at any moment.
    expected["items"]["backup"] = json!({ "id": "backup" });
    if has_dead_channel(recorded) {
        expect_unready_channel_item(&mut expected);
    }

    let actual = key_items_by_id(&fetch(client, READINESS_PATH).await?)?;
    let mut differences = Vec::new();
    compare(READINESS_PATH, &[], &expected, &actual, &mut differences);
    Ok(differences)
}

/// Corrects a readiness list from version 0.5.0, which only required one tested default channel.
fn expect_unready_channel_item(readiness: &mut Value) {
    let item = &readiness["items"]["channel"];
    if item["ready"] == true {
        let corrected = json!({ "id": item["id"], "title": item["title"], "link": item["link"], "ready": false });
        readiness["items"]["channel"] = corrected;
        readiness["ready"] = false.into();
    }
}

/// Converts the readiness list's `items` to an object, so that a new item counts as a new field.
fn key_items_by_id(response: &Value) -> Result<Value> {
    let mut items = Map::new();
    for item in response["items"].as_array().context("the readiness list has no items")? {
        let id = item["id"].as_str().context("a readiness item has no ID")?;
        items.insert(id.to_owned(), item.clone());
    }
    let mut response = response.clone();
    response["items"] = items.into();
    Ok(response)
}

/// Fetches `path` as JSON. Any other response is returned as a JSON string.
async fn fetch(client: &Client, path: &str) -> Result<Value> {
    let text = client.get_text(path).await?;
    Ok(serde_json::from_str(&text).unwrap_or(Value::String(text)))
}

/// Returns the fields of `path` whose values can change even if the stored data doesn't.
fn volatile_fields(path: &str) -> &'static [&'static str] {
    let path = path.split('?').next().unwrap_or_default();
    match path.rsplit('/').next() {
        Some("overview" | "region-comparison" | "regions") => &EXPIRING_FIELDS,
        Some("explain") => &GENERATED_TEXT_FIELDS,
        // Versions up to 0.6.0 move the deadline if a ping may have been missed during downtime.
        Some("heartbeat") => &["due_at"],
        // Expired sessions and tokens are omitted.
        Some("access") => &["enrollment_tokens", "sessions"],
        // These fields depend on the version of the running control plane.
        Some("versions") => &["control_plane", "lacks"],
        // These fields cover a period that ends at the current time.
        Some("history") => &["days", "uptime"],
        Some("lanes") => &["spans", "to"],
        // An overdue escalation step is reported as due now.
        Some("follow-ups") => &["at"],
        // Agents become outdated when the control plane is upgraded.
        _ if path.starts_with("agents") => &["outdated"],
        // A repeating window starts and ends as time passes.
        _ if path.starts_with("maintenance-windows") => {
            &["next_starts_at", "next_ends_at", "state"]
        }
        _ if path.starts_with("objectives") => &["state"],
        _ if path.starts_with("people") => &["seen_at"],
        _ if path.starts_with("report-schedules") => &["next_at"],
        _ => &[],
    }
}

/// Adds each part of `recorded` that is missing or different in `actual` to `differences`. New
/// fields are allowed.
fn compare(
    location: &str,
    volatile: &[&str],
    recorded: &Value,
    actual: &Value,
    differences: &mut Vec<String>,
) {
    match (recorded, actual) {
        (Value::Object(recorded), Value::Object(actual)) => {
            for (name, recorded) in recorded {
                let location = format!("{location} {name}");
                match actual.get(name) {
                    None => differences.push(format!("{location}: the field is gone")),
                    Some(_) if volatile.contains(&name.as_str()) => {}
                    Some(actual) => compare(&location, volatile, recorded, actual, differences),
                }
            }
        }
        (Value::Array(recorded), Value::Array(actual)) if recorded.len() == actual.len() => {
            for (index, (recorded, actual)) in recorded.iter().zip(actual).enumerate() {
                compare(&format!("{location}[{index}]"), volatile, recorded, actual, differences);
            }
        }
        // The recorded version returned secrets that are now redacted.
        (Value::String(_), Value::String(actual)) if actual.contains(REDACTED_MARKER) => {}
        // Post-mortems always differ, because they include their generation time.
        (Value::String(_), Value::String(_)) if location.ends_with("/post-mortem") => {}
        (Value::String(_), Value::String(_)) if is_generated_sentence(location) => {}
        _ if recorded == actual => {}
        _ => differences.push(format!("{location}: was {recorded}, is {actual}")),
    }
}

/// Returns `true` if a location such as `reports outages[0] cause` is in [`GENERATED_SENTENCES`].
fn is_generated_sentence(location: &str) -> bool {
    let mut names = location.rsplit(' ').filter_map(|segment| segment.split('[').next());
    let field = names.next();
    let parent = names.next();
    parent.zip(field).is_some_and(|pair| GENERATED_SENTENCES.contains(&pair))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn diff(recorded: Value, response: Value) -> Vec<String> {
        let mut differences = Vec::new();
        compare("monitors", &["age"], &recorded, &response, &mut differences);
        differences
    }

    #[test]
    fn snapshot_diff_ignores_newly_added_fields() {
        let response = json!({ "items": [{ "name": "shop", "colour": "red" }], "total": 1 });
        assert!(diff(json!({ "items": [{ "name": "shop" }] }), response).is_empty());
    }

    #[test]
    fn snapshot_diff_ignores_volatile_values_but_requires_field() {
        assert!(diff(json!({ "age": 1 }), json!({ "age": 2 })).is_empty());
        assert_eq!(diff(json!({ "age": 1 }), json!({})), ["monitors age: the field is gone"]);
    }

    #[test]
    fn snapshot_diff_accepts_rewording_only_in_generated_sentences() {
        let response = |parent: &str, cause: Option<&str>| json!({ parent: [{ "cause": cause }] });
        let diff_cause =
            |parent, cause| diff(response(parent, Some("old")), response(parent, cause));
        assert!(diff_cause("outages", Some("new")).is_empty());
        assert_eq!(diff_cause("outages", None).len(), 1);
        assert_eq!(diff_cause("items", Some("new")).len(), 1);
    }

    #[test]
    fn snapshot_diff_accepts_redacted_secret() {
        let recorded = json!({ "bearer": "a-token" });
        assert!(diff(recorded.clone(), json!({ "bearer": "__redacted__" })).is_empty());
        assert_eq!(diff(recorded, json!({ "bearer": "another" })).len(), 1);
    }

    #[test]
    fn reports_missing_fields_and_changed_values() {
        let recorded = json!({ "items": [{ "name": "shop", "kind": "http" }] });
        let response = json!({ "items": [{ "name": "store" }] });
        assert_eq!(
            diff(recorded, response),
            [
                "monitors items[0] kind: the field is gone",
                r#"monitors items[0] name: was "shop", is "store""#
            ]
        );
        assert_eq!(diff(json!([1, 2]), json!([1])), ["monitors: was [1,2], is [1]"]);
    }
}
