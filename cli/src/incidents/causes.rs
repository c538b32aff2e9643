//! Lists incidents with one row per cause, so that a dead host isn't listed once per monitor.

use crate::client::{Client, Paginator};
use crate::print;
use crate::session::decode_response;
use anyhow::Result;
use hyperverge_api_types::{Page, Timestamp};
use hyperverge_protocol::outcome::Reason;
use serde::Deserialize;
use serde_json::Value;

/// Fetches up to `limit` incidents at `path`, with one incident per group if `collapse` is set.
pub(crate) async fn fetch(
    client: &Client,
    path: &str,
    limit: usize,
    collapse: bool,
) -> Result<Page<Value>> {
    let separator = if path.contains('?') { '&' } else { '?' };
    let path = if collapse { format!("{path}{separator}collapse=true") } else { path.to_owned() };
    Ok(Paginator::new(client, &path).fetch_up_to(limit).await?)
}

/// The table fields of an incident or, after [`to_rows`] has collapsed it, of its whole group.
#[derive(Deserialize)]
pub(crate) struct CauseRow {
    pub(crate) id: String,
    pub(crate) state: String,
    pub(crate) severity: String,
    pub(crate) started_at: Timestamp,
    pub(crate) summary: String,
    notified: bool,
    #[serde(default)]
    subject: Value,
    cause: Option<String>,
    group: Option<GroupTotals>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct GroupTotals {
    /// The incident whose acknowledgement or silence covers the whole group.
    lead: Option<String>,
    summary: String,
    incident_count: u64,
    unresolved_count: u64,
    acknowledged_count: u64,
    notified: bool,
    started_at: Option<Timestamp>,
}

impl CauseRow {
    pub(crate) fn notified(&self) -> &'static str {
        if self.notified { "yes" } else { "no" }
    }

    /// Returns `true` if this is a monitor's warning, and `rows` has an outage that started during
    /// it. The warning isn't updated until the outage ends, so the two would contradict each other.
    pub(crate) fn is_superseded(&self, rows: &[Self]) -> bool {
        let is_verdict = |row: &Self| row.cause != Some(Reason::CertificateDays.as_str());
        let is_later = |row: &Self| row.subject == self.subject && row.started_at > self.started_at;
        self.group.is_none()
            && is_verdict(self)
            && rows.iter().any(|row| is_later(row) && is_verdict(row))
    }
}

impl GroupTotals {
    fn state(&self) -> &'static str {
        if self.unresolved_count == 0 {
            "resolved"
        } else if self.acknowledged_count >= self.unresolved_count {
            "acknowledged"
        } else {
            "open"
        }
    }
}

/// Converts incidents to rows. If `is_collapsed` is set, a grouped incident stands for its group.
pub(crate) fn to_rows(incidents: &[Value], is_collapsed: bool) -> Result<Vec<CauseRow>> {
    let to_row = |incident| {
        let mut row: CauseRow = decode_response(incident)?;
        row.group = row.group.filter(|group| is_collapsed && group.incident_count > 1);
        if let Some(group) = &row.group {
            row.id = group.lead.clone().unwrap_or(row.id);
            row.state = group.state().to_owned();
            row.summary.clone_from(&group.summary);
            row.notified = group.notified;
            row.started_at = group.started_at.unwrap_or(row.started_at);
        }
        Ok(row)
    };
    incidents.iter().map(to_row).collect()
}

/// Explains how to list a group's members, if any of the rows is a group.
pub(crate) fn print_expand_hint(rows: &[CauseRow]) {
    if rows.iter().any(|row| row.group.is_some()) {
        print::stderr_line(
            "Incidents with the same cause are grouped. Add --expand to list each one.",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn outage_supersedes_only_the_same_monitors_warning() {
        let incident = |monitor: &str, cause: &str, day: u8| {
            json!({
                "id": "1", "state": "open", "severity": "warning", "notified": true, "summary": "",
                "started_at": format!("2027-01-0{day}T00:00:00Z"), "cause": cause,
                "subject": { "kind": "monitor", "id": monitor },
            })
        };
        let incidents = [
            incident("shop", "certificate_days", 1),
            incident("shop", "latency", 2),
            incident("shop", "connect_refused", 3),
            incident("blog", "latency", 2),
            incident("blog", "certificate_days", 3),
        ];
        let rows = to_rows(&incidents, true).unwrap();
        let superseded = Vec::from_iter(rows.iter().map(|row| row.is_superseded(&rows)));
        assert_eq!(superseded, [false, true, false, false, false]);
    }

    #[test]
    fn collapsed_row_describes_the_group_rather_than_one_member() {
        let incidents = [json!({
            "id": "1", "state": "acknowledged", "severity": "critical", "notified": false,
            "started_at": "2027-01-01T00:00:00Z", "summary": "shop is down",
            "group": { "summary": "40 monitors are down", "notified": true, "lead": "2",
                "incident_count": 40, "unresolved_count": 40, "acknowledged_count": 1 },
        })];
        let cells = |is_collapsed| {
            let row = to_rows(&incidents, is_collapsed).unwrap().remove(0);
            print::row![row.id, row.state, row.notified(), row.summary]
        };
        assert_eq!(cells(true), ["2", "open", "yes", "40 monitors are down"]);
        assert_eq!(cells(false), ["1", "acknowledged", "no", "shop is down"]);
    }
}
