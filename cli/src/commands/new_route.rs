//! The options of `hyperverge routes create`. The control plane checks their values.

use super::required_labels;
use crate::fields;
use anyhow::Result;
use serde_json::{Value, json};

/// A new route.
#[derive(Debug, clap::Args)]
pub struct NewRouteOptions {
    name: String,
    /// Channel to notify at once. Repeat it for more.
    #[arg(long, value_name = "NAME", value_delimiter = ',', required = true)]
    channel: Vec<String>,
    /// Only monitors with this label, such as team=payments. If it repeats, all must match.
    #[arg(long, value_name = "NAME=VALUE", value_delimiter = ',')]
    label: Vec<String>,
    /// Only these severities: critical, warning or info.
    #[arg(long, value_delimiter = ',')]
    severity: Vec<String>,
    /// Only these scopes: local, regional or global. The default is regional,global.
    #[arg(long, value_delimiter = ',')]
    scope: Vec<String>,
    /// What the incidents are about, such as agent,region. The default is monitor.
    #[arg(long, value_delimiter = ',')]
    subject: Vec<String>,
    /// Channels to notify if nobody has acknowledged by then, such as 10m=sms,call. Repeat it for more steps.
    #[arg(long, value_name = "AFTER=CHANNELS", value_parser = step)]
    escalate: Vec<Value>,
    /// Any other field, such as 'hours=[{on: [saturday, sunday], time_zone: Europe/Berlin}]'.
    #[arg(long, value_name = "FIELD=VALUE")]
    set: Vec<String>,
}

impl NewRouteOptions {
    /// The body of `POST /routes`.
    pub(super) fn body(self) -> Result<Value> {
        let Self { name, channel, label, severity, scope, subject, escalate, set } = self;
        let labels = required_labels(&label)?;
        let body = json!({
            "name": name,
            "match": { "labels": labels, "severity": severity, "scope": scope, "subject": subject },
            "channels": channel,
            "escalate": escalate,
        });
        fields::set(body, &set)
    }
}

/// Reads a step of an escalation, such as `10m=sms,call`.
fn step(text: &str) -> Result<Value, &'static str> {
    let (after, channels) =
        text.split_once('=').ok_or("write a time and channels: 10m=sms,call")?;
    let channels: Vec<_> = channels.split(',').map(str::trim).collect();
    Ok(json!({ "after": after.trim(), "channels": channels }))
}
