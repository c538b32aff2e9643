//! Monitors, and their states.

use crate::{Embedded, Phases, Timestamp, Word};
use hyperverge_control_core::correlation::{RegionState as RegionHealth, Scope, Verdict};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::outcome::Details;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A monitor. `__redacted__` stands for a secret. Send it back to keep the secret.
// Clients read it with a `MonitorOutline`, because `MonitorSpec` refuses unknown fields.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(bound = ""))]
pub struct Monitor<S = MonitorSpec> {
    pub id: Uuid,
    #[serde(flatten)]
    #[cfg_attr(feature = "openapi", schema(value_type = MonitorSpec))]
    pub spec: S,
    /// Increases with each change.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    pub state: MonitorState,
    /// Regions in which no agent can run the monitor, with the reason. Only answers to changes have
    /// it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub warnings: Vec<String>,
    /// The source whose files describe it. Absent if it was made by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// The fields of a [`MonitorSpec`] that clients read.
#[derive(Debug, Clone, Deserialize)]
pub struct MonitorOutline {
    pub name: String,
    pub title: Option<String>,
    pub kind: Word<Kind>,
    pub target: String,
    #[serde(default = "yes")]
    pub enabled: bool,
}

fn yes() -> bool {
    true
}

/// What names a monitor.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorReferences {
    pub items: Vec<MonitorReference>,
    /// True if more than 100 monitors depend on it. The others are left out.
    pub truncated: bool,
}

/// A resource that names a monitor.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorReference {
    /// `status-page`, `maintenance-window`, `silence`, `objective`, `report-schedule`,
    /// or `monitor` for one that depends on it.
    pub kind: String,
    pub id: Uuid,
    /// Its name, or the comment of a silence.
    pub name: String,
}

impl MonitorReference {
    /// What to tell people who delete the monitor.
    pub fn warning(&self) -> String {
        format!("the {} \"{}\" still names this monitor", self.kind.replace('-', " "), self.name)
    }
}

/// The state of a monitor.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorState {
    /// `up`, `degraded`, `down`, or `unknown` without enough data.
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    /// `local`, `regional` or `global`. Null if no region fails.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Scope>))]
    pub scope: Option<Word<Scope>>,
}

/// The verdict of a monitor, and its state in each region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorRegions {
    /// `up`, `degraded`, `down`, or `unknown` without enough data.
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    /// `local`, `regional` or `global`. Null if no region fails.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Scope>))]
    pub scope: Option<Word<Scope>>,
    /// When the monitor got this verdict.
    pub since: Timestamp,
    /// All regions of the monitor, including those without data.
    pub items: Vec<RegionState>,
}

/// The state of a monitor in one region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RegionState {
    pub region: String,
    /// `up`, `degraded`, `down`, or `unknown` without data about the target.
    #[cfg_attr(feature = "openapi", schema(value_type = RegionHealth))]
    pub state: Word<RegionHealth>,
    /// When the region got this state. Null if that was before the stored results.
    pub since: Option<Timestamp>,
    /// When the newest check began.
    pub last_result_at: Option<Timestamp>,
    /// Why the state is not `up`, as a code such as `connect_refused`. Without data it is `silent`
    /// (no agent is online), `unassigned` (no agent can make this check), `pending` or `missed`.
    pub reason: Option<String>,
    /// The reason in words.
    pub message: Option<String>,
    /// The private IP address or host name that the agent's egress policy blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_destination: Option<String>,
    /// Why the region does not count for the quorum, as a sentence. Null if it counts.
    #[serde(default)]
    pub no_vote: Option<String>,
    /// The phases of the newest check.
    pub phases: Option<Phases>,
    /// The duration of all phases of the newest check, in milliseconds. It does not include the
    /// time that the agent itself needed.
    pub duration: Option<f64>,
    /// More results of the newest check, such as the HTTP version, certificate, DNS answers or
    /// packet loss.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Details>))]
    pub details: Option<Embedded<Details>>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn outline_reads_specification_with_unknown_fields() {
        let spec = MonitorSpec::from_json(br#"{"name": "shop", "target": "https://shop.example"}"#);
        let mut sent = json!(spec.unwrap());
        sent["http"]["later"] = json!(true);
        let MonitorOutline { name, kind, target, enabled, .. } =
            MonitorOutline::deserialize(sent).unwrap();
        assert_eq!((name.as_str(), target.as_str()), ("shop", "https://shop.example"));
        assert!(kind.is(Kind::Http) && enabled);
    }
}
