//! Converts a Gatus suite to a `flow` monitor.

use super::assertion;
use super::endpoint::{self, group_label};
use crate::draft::{Draft, Period, each_text};
use crate::imported::title;
use crate::loose;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const CONTEXT: &str = "[CONTEXT].";
/// The default suite interval in Gatus.
const INTERVAL: Span = Span::from_secs(600);

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Suite {
    group: Option<String>,
    enabled: Option<bool>,
    interval: Option<Period>,
    timeout: Option<Period>,
    context: BTreeMap<String, String>,
    endpoints: Vec<Value>,
}

pub(super) fn convert(mut suite: Suite) -> Result<Draft, String> {
    let mut draft = Draft::new(Kind::Flow, "");
    draft.has_variables = true;
    draft.spec.enabled = suite.enabled.unwrap_or(true);
    draft.spec.labels.extend(group_label(suite.group));

    draft.spec.interval = INTERVAL;
    draft.set_periods(suite.interval, suite.timeout);

    for mut entry in suite.endpoints {
        each_text(&mut entry, &mut |text| *text = filled(text, &suite.context));
        let name = title(&entry, "name", "step");
        let stored: BTreeMap<String, String> = loose::plain(&entry["store"]).unwrap_or_default();
        suite.context.extend(stored.keys().map(|key| (key.clone(), format!("{{{{{key}}}}}"))));
        add_step(&name, &entry, &stored, &mut draft)
            .map_err(|why| format!("the whole suite, because of `{name}`: {why}"))?;
    }
    Ok(draft)
}

/// Replaces `[CONTEXT].key` references with values from `context`. Values stored by earlier steps
/// become flow placeholders.
fn filled(text: &str, context: &BTreeMap<String, String>) -> String {
    let mut pieces = text.split(CONTEXT);
    let mut done = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let end = piece.find(|c: char| !c.is_alphanumeric() && !"_-".contains(c));
        let (key, rest) = piece.split_at(end.unwrap_or(piece.len()));
        done += &context.get(key).map_or(format!("{CONTEXT}{piece}"), |it| format!("{it}{rest}"));
    }
    done
}

fn add_step(
    name: &str,
    entry: &Value,
    stored: &BTreeMap<String, String>,
    flow: &mut Draft,
) -> Result<(), String> {
    let is_neutral = |key: &str, value: &Value| {
        ["store", "always-run"].contains(&key) || super::is_neutral(key, value)
    };
    let (read, left_over) = loose::read(entry, is_neutral)?;
    let request = endpoint::convert(read)?;
    let MonitorSpec { kind, target, http, expect, mut assert, enabled, .. } = request.spec;
    if kind != Kind::Http {
        return Err("a flow has only HTTP requests".to_owned());
    }

    flow.spec.enabled &= enabled;
    flow.spec.http.verify &= http.verify;
    let lost = request.left_out.into_iter().chain(left_over);
    flow.left_out.extend(lost.map(|what| format!("`{name}`: {what}")));
    let compares_stored = entry["conditions"].to_string().contains("{{");
    if compares_stored || entry.to_string().contains(CONTEXT) {
        flow.pause(&format!("`{name}`: a use of `[CONTEXT]`. An assertion reads `values.name`"));
    }
    if expect.certificate_days.is_some() || !loose::is_empty(&entry["alerts"]) {
        flow.leave_out(format!("`{name}`: its alerts and limits for the certificate"));
    }

    assert.extend(expect.body.map(|text| format!("response.body.contains({})", json!(text))));
    let without = expect.body_without;
    assert.extend(without.map(|text| format!("!response.body.contains({})", json!(text))));
    assert.extend(expect.latency.map(|most| format!("phases.total < {}", most.as_millis())));
    let mut take = BTreeMap::new();
    for (key, source) in stored {
        take.insert(key, assertion::value(source).ok_or(format!("it stores `{source}`"))?);
    }

    if flow.spec.target.is_empty() {
        flow.spec.target = target.splitn(4, '/').take(3).collect::<Vec<_>>().join("/");
    }
    let path = target.strip_prefix(&flow.spec.target).filter(|path| path.starts_with('/'));
    let step = json!({
        "name": name, (if path.is_some() { "path" } else { "url" }): path.unwrap_or(&target),
        "method": http.method, "headers": http.headers, "body": http.body, "auth": http.auth,
        "status": expect.status, "assert": assert, "take": take,
        "cleanup": loose::plain(&entry["always-run"]) == Some(true),
    });
    flow.spec.flow.steps.push(serde_json::from_value(step).map_err(|_| "it is no valid step")?);
    Ok(())
}
