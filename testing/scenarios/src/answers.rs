//! Records the API's responses to all GET requests, and compares them with another version's
//! responses.

use anyhow::{Context, Result};
use hyperverge_cli::client::Client;
use serde_json::{Map, Value, json};

const PREFIX: &str = "/api/v1/";
/// The path of the OpenAPI document. It is recorded here, but compared by [`crate::contract`].
pub const DOCUMENT: &str = "openapi.json";

/// Region fields that change even when no agent reports, because votes expire.
const AGEING: [&str; 4] = ["message", "reason", "since", "state"];
/// Text fields of an explanation. They are generated on request, so their wording may change
/// between versions.
const COMPOSED: [&str; 6] = ["arithmetic", "rebuilt_from", "summary", "unknown", "why", "with"];

/// Endpoints that describe the current moment, and so can't be compared with a recording.
const PRESENT: [&str; 7] = [
    "board",
    "board/checks",
    "board/page",
    "capacity",
    "me/sessions",
    "metrics/probes",
    "region-differences",
];

/// Prefix of the endpoints used for browser redirects during SSO.
const BROWSERS: &str = "auth/oidc/";

/// The placeholder that the API returns instead of a secret.
const SECRET: &str = "__redacted__";

/// Records the response of every GET endpoint in the OpenAPI document.
///
/// Paths with an `{id}` are requested for each item in the parent collection. Monitor explanations
/// are requested for the time `at`.
pub async fn record(client: &Client, at: &str) -> Result<Map<String, Value>> {
    let document: Value = client.get(DOCUMENT).await?;
    let paths = document["paths"].as_object().context("no paths in the API's document")?;
    let readable = paths.iter().filter(|(_, item)| item.get("get").is_some());

    let mut answers = Map::new();
    for (path, _) in readable {
        let Some(path) = path.strip_prefix(PREFIX) else { continue };
        if path.starts_with(BROWSERS) {
            continue;
        }
        if matches!(path, "history" | "board/checks") {
            // These endpoints require a list of monitors.
            let monitors = ask(client, "monitors").await?;
            let ids = monitors["items"].as_array().into_iter().flatten();
            let ids: Vec<&str> = ids.filter_map(|monitor| monitor["id"].as_str()).collect();
            let range =
                if path == "history" { format!("&{}", hour_before(at)?) } else { String::new() };
            let path = format!("{path}?monitor={}{range}", ids.join(","));
            answers.insert(path.clone(), ask(client, &path).await?);
            continue;
        }

        let Some((list, rest)) = path.split_once("{id}") else {
            let query = match path {
                // Limit the time range, because each sign-in adds an audit log entry.
                "audit-log" | "audit-log/export" => format!("?to={at}"),
                "region-comparison" => format!("?{}", hour_before(at)?),
                "reports" => format!("?{}", hour_before(&settled(at)?)?),
                _ => String::new(),
            };
            let path = format!("{path}{query}");
            answers.insert(path.clone(), ask(client, &path).await?);
            continue;
        };

        let query = match path {
            "monitors/{id}/explain" => format!("?at={at}"),
            "monitors/{id}/measurements" | "monitors/{id}/series" => {
                format!("?{}", hour_before(at)?)
            }
            _ => String::new(),
        };
        let items = ask(client, list.trim_end_matches('/')).await?;
        let is_job = |item: &&Value| item["kind"] == "heartbeat";
        let items = items["items"].as_array().into_iter().flatten();
        for item in items.filter(|item| rest != "/heartbeat" || is_job(item)) {
            let id = item["id"].as_str().with_context(|| format!("{list} lists no ids"))?;
            let path = format!("{list}{id}{rest}{query}");
            answers.insert(path.clone(), ask(client, &path).await?);
        }
    }
    Ok(answers)
}

/// Returns the query string for the hour ending at `at`.
fn hour_before(at: &str) -> Result<String> {
    let from = at.parse::<jiff::Timestamp>()? - jiff::SignedDuration::from_hours(1);
    Ok(format!("from={from:.3}&to={at}"))
}

/// Returns a time shortly before `at`. This avoids the period after the last check, which becomes
/// unknown if no further check follows.
fn settled(at: &str) -> Result<String> {
    Ok(format!("{:.3}", at.parse::<jiff::Timestamp>()? - jiff::SignedDuration::from_secs(10)))
}

/// Repeats every request in `recorded` and describes any missing or changed values.
pub async fn differences(client: &Client, recorded: &Map<String, Value>) -> Result<Vec<String>> {
    let mut found = Vec::new();
    let is_stored = |path: &str| {
        path != DOCUMENT && !PRESENT.contains(&path.split_once('?').map_or(path, |(path, _)| path))
    };
    for (path, recorded) in recorded.iter().filter(|(path, _)| is_stored(path)) {
        match ask(client, path).await {
            Ok(answer) if path.starts_with("audit-log") => {
                let expected = comparable_audit_log(recorded)?;
                compare(path, &[], &expected, &comparable_audit_log(&answer)?, &mut found);
            }
            Ok(answer) => compare(path, varying(path), recorded, &answer, &mut found),
            Err(error) => found.push(format!("GET {path}: {error:#}")),
        }
    }
    Ok(found)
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

/// Fetches `path` as JSON. Any other response is returned as a JSON string.
async fn ask(client: &Client, path: &str) -> Result<Value> {
    let text = client.get_text(path).await?;
    Ok(serde_json::from_str(&text).unwrap_or(Value::String(text)))
}

/// Returns the fields of `path` whose values can change even if the stored data doesn't.
fn varying(path: &str) -> &'static [&'static str] {
    let path = path.split('?').next().unwrap_or_default();
    match path.rsplit('/').next() {
        Some("overview" | "region-comparison" | "regions") => &AGEING,
        Some("explain") => &COMPOSED,
        // A ping may have been missed while the control plane was down, so the deadline moves to
        // the next ping.
        Some("heartbeat") => &["due_at"],
        Some("people") => &["seen_at"],
        // Expired sessions and tokens are omitted.
        Some("access") => &["enrollment_tokens", "sessions"],
        // These fields depend on the version of the running control plane.
        Some("versions") => &["control_plane", "lacks"],
        // These fields cover a period that ends at the current time.
        Some("history") => &["days", "uptime"],
        Some("lanes") => &["spans", "to"],
        // An overdue escalation step is reported as due now.
        Some("follow-ups") => &["at"],
        // A repeating window starts and ends as time passes.
        _ if path.starts_with("maintenance-windows") => &["next_starts_at", "state"],
        _ if path.starts_with("objectives") => &["state"],
        _ if path.starts_with("report-schedules") => &["next_at"],
        _ => &[],
    }
}

/// Adds each part of `recorded` that is missing or different in `actual` to `differences`. New
/// fields are allowed.
fn compare(
    place: &str,
    varying: &[&str],
    recorded: &Value,
    answer: &Value,
    found: &mut Vec<String>,
) {
    match (recorded, answer) {
        (Value::Object(recorded), Value::Object(answer)) => {
            for (name, recorded) in recorded {
                let place = format!("{place} {name}");
                match answer.get(name) {
                    None => found.push(format!("{place}: the field is gone")),
                    Some(_) if varying.contains(&name.as_str()) => {}
                    Some(answer) => compare(&place, varying, recorded, answer, found),
                }
            }
        }
        (Value::Array(recorded), Value::Array(answer)) if recorded.len() == answer.len() => {
            for (at, (recorded, answer)) in recorded.iter().zip(answer).enumerate() {
                compare(&format!("{place}[{at}]"), varying, recorded, answer, found);
            }
        }
        // The recorded version returned secrets that are now redacted.
        (Value::String(_), Value::String(answer)) if answer.contains(SECRET) => {}
        // Post-mortems always differ, because they include their generation time.
        (Value::String(_), Value::String(_)) if place.ends_with("/post-mortem") => {}
        _ if recorded == answer => {}
        _ => found.push(format!("{place}: was {recorded}, is {answer}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(recorded: Value, answer: Value) -> Vec<String> {
        let mut found = Vec::new();
        compare("monitors", &["age"], &recorded, &answer, &mut found);
        found
    }

    #[test]
    fn a_new_field_is_no_difference() {
        let answer = json!({ "items": [{ "name": "shop", "colour": "red" }], "total": 1 });
        assert!(found(json!({ "items": [{ "name": "shop" }] }), answer).is_empty());
    }

    #[test]
    fn a_varying_field_must_be_there_and_may_differ() {
        assert!(found(json!({ "age": 1 }), json!({ "age": 2 })).is_empty());
        assert_eq!(found(json!({ "age": 1 }), json!({})), ["monitors age: the field is gone"]);
    }

    #[test]
    fn a_secret_is_not_shown_again() {
        let recorded = json!({ "bearer": "a-token" });
        assert!(found(recorded.clone(), json!({ "bearer": "__redacted__" })).is_empty());
        assert_eq!(found(recorded, json!({ "bearer": "another" })).len(), 1);
    }

    #[test]
    fn a_missing_field_and_another_value_are_named() {
        let recorded = json!({ "items": [{ "name": "shop", "kind": "http" }] });
        let answer = json!({ "items": [{ "name": "store" }] });
        assert_eq!(
            found(recorded, answer),
            [
                "monitors items[0] kind: the field is gone",
                r#"monitors items[0] name: was "shop", is "store""#
            ]
        );
        assert_eq!(found(json!([1, 2]), json!([1])), ["monitors: was [1,2], is [1]"]);
    }
}
