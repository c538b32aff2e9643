//! Arguments for `hyperverge routes create`. The values are validated by the control plane.

use super::parse_label_selector;
use crate::fields;
use anyhow::Result;
use serde_json::{Value, json};

/// Settings for a new route.
#[derive(Debug, clap::Args)]
pub struct NewRouteOptions {
    name: String,
    /// Channel to notify immediately. Can be repeated.
    #[arg(long, value_name = "NAME", value_delimiter = ',', required = true)]
    channel: Vec<String>,
    /// Only match monitors with this label, such as team=payments. If repeated, all labels must
    /// match.
    #[arg(long, value_name = "NAME=VALUE", value_delimiter = ',')]
    label: Vec<String>,
    /// Only match these severities: critical, warning or info.
    #[arg(long, value_delimiter = ',')]
    severity: Vec<String>,
    /// Only match these scopes: local, regional or global. Defaults to regional,global.
    #[arg(long, value_delimiter = ',')]
    scope: Vec<String>,
    /// Incident subjects to match, such as agent,region. Defaults to monitor.
    #[arg(long, value_delimiter = ',')]
    subject: Vec<String>,
    /// Channels to notify if the incident is still unacknowledged after a delay, such as
    /// 10m=sms,call. Repeat to add more steps.
    #[arg(long, value_name = "AFTER=CHANNELS", value_parser = parse_escalation_step)]
    escalate: Vec<Value>,
    /// Set any other field, such as 'hours=[{on: [saturday, sunday], time_zone: Europe/Berlin}]'.
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<String>,
}

impl NewRouteOptions {
    /// Builds the request body for `POST /routes`.
    pub(super) fn into_body(self) -> Result<Value> {
        let Self { name, channel, label, severity, scope, subject, escalate, set } = self;
        let labels = parse_label_selector(&label)?;
        let body = json!({
            "name": name,
            "match": { "labels": labels, "severity": severity, "scope": scope, "subject": subject },
            "channels": channel,
            "escalate": escalate,
        });
        fields::apply_assignments(body, &set)
    }
}

/// Parses an escalation step, such as `10m=sms,call`.
fn parse_escalation_step(text: &str) -> Result<Value, &'static str> {
    let (delay, channels) =
        text.split_once('=').ok_or("write a time and channels: 10m=sms,call")?;
    let channels: Vec<_> = channels.split(',').map(str::trim).collect();
    Ok(json!({ "after": delay.trim(), "channels": channels }))
}
