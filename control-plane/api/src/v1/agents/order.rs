//! The `sort` parameter of `GET /agents`.

use crate::limits::MAX_AGENT_SORT_KEY_BYTES;
use crate::{Problem, Timestamp};
use hyperverge_control_core::fleet::{natural_sort_key, version_sort_key};
use hyperverge_control_store::agents::Agent;
use std::cmp::Ordering;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SortField {
    Id,
    Host,
    Region,
    Status,
    Version,
    LastHeartbeat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct AgentOrder {
    field: SortField,
    is_descending: bool,
}

impl AgentOrder {
    /// The order in which the store lists agents.
    pub(super) const BY_ID: Self = Self { field: SortField::Id, is_descending: false };

    pub(super) fn parse(text: &str) -> Result<Self, Problem> {
        const RULE: &str = "must be id, host, region, status, version or last_heartbeat, with a leading - to reverse the order";
        let text = text.trim().to_lowercase();
        let field = match text.strip_prefix('-').unwrap_or(&text).replace('-', "_").as_str() {
            "id" => SortField::Id,
            "host" | "host_name" | "name" => SortField::Host,
            "region" => SortField::Region,
            "status" | "state" => SortField::Status,
            "version" => SortField::Version,
            "last_heartbeat" | "last_heartbeat_at" => SortField::LastHeartbeat,
            _ => return Err(Problem::invalid_field("sort", RULE)),
        };
        Ok(Self { field, is_descending: text.starts_with('-') })
    }

    /// Returns the agent's position, which is also its cursor. The host name and ID break ties.
    pub(super) fn key(self, agent: &Agent) -> String {
        let value = match self.field {
            SortField::Id => return agent.id.clone(),
            SortField::Host => String::new(),
            SortField::Region => natural_sort_key(&agent.region),
            SortField::Status => (agent.status() as u8).to_string(),
            SortField::Version => version_sort_key(&agent.version),
            SortField::LastHeartbeat => agent
                .last_heartbeat_at
                .map(|at| Timestamp::from(at).to_string())
                .unwrap_or_default(),
        };
        let key = format!("{value} {}", natural_sort_key(&agent.host_name));
        format!("{} {}", &key[..key.floor_char_boundary(MAX_AGENT_SORT_KEY_BYTES)], agent.id)
    }

    pub(super) fn compare_keys(self, left: &str, right: &str) -> Ordering {
        if self.is_descending { right.cmp(left) } else { left.cmp(right) }
    }
}
