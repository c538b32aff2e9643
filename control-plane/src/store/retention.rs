//! The tables from which old rows are deleted, and how.

use super::{StoreError, Tx};
use crate::params;

/// A table whose old rows are deleted. `sql` takes the time before which rows are old (ms), and a
/// number of rows.
#[derive(Debug)]
pub struct RetentionRule {
    pub name: &'static str,
    pub kept: RetentionPeriod,
    sql: &'static str,
}

/// How long rows are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetentionPeriod {
    Days(u32),
    /// `[retention] results_days`.
    AsResults,
    /// `[retention] uptime_days`.
    AsUptime,
}

/// All such tables. Incidents and their timelines are kept for ever, and `compaction.rs` deletes
/// old results.
pub const TABLES: [&RetentionRule; 19] = [
    &RetentionRule {
        name: "slowdowns",
        kept: RetentionPeriod::AsUptime,
        sql: "DELETE FROM slowdowns WHERE (organisation_id, monitor_id, region_id, started_at) IN
            (SELECT organisation_id, monitor_id, region_id, started_at
             FROM slowdowns WHERE resolved_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "missed_slots",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM missed_slots WHERE (organisation_id, monitor_id, region_id, revision, first_slot) IN
            (SELECT organisation_id, monitor_id, region_id, revision, first_slot
             FROM missed_slots WHERE received_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "audit_log",
        kept: RetentionPeriod::AsUptime,
        sql: "DELETE FROM audit_log WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM audit_log WHERE at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "agent_batches",
        kept: RetentionPeriod::Days(2),
        sql: "DELETE FROM agent_batches WHERE (organisation_id, agent_id, lane, number) IN
            (SELECT organisation_id, agent_id, lane, number FROM agent_batches WHERE received_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "assignments",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM assignments WHERE (organisation_id, monitor_id, region_id, revision, agent_id, first_slot) IN
            (SELECT organisation_id, monitor_id, region_id, revision, agent_id, first_slot
             FROM assignments WHERE ended_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "discredits",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM discredits WHERE (organisation_id, agent_id, lost_at) IN
            (SELECT organisation_id, agent_id, lost_at FROM discredits WHERE regained_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "silences",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM suppressions WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM suppressions WHERE kind = 'silence' AND ends_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "maintenance_windows",
        kept: RetentionPeriod::AsUptime,
        sql: "DELETE FROM suppressions WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM suppressions WHERE kind = 'maintenance' AND ends_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "trials",
        kept: RetentionPeriod::Days(1),
        sql: "DELETE FROM trials WHERE (organisation_id, id, agent_id) IN
            (SELECT organisation_id, id, agent_id FROM trials WHERE asked_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "traces",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM traces WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM traces WHERE asked_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "incident_traces",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM incident_traces WHERE (organisation_id, incident_id, region, number) IN
            (SELECT organisation_id, incident_id, region, number
             FROM incident_traces WHERE asked_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "burst_orders",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM burst_orders WHERE (organisation_id, burst_id, region_id) IN
            (SELECT organisation_id, burst_id, region_id FROM burst_orders WHERE expires_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "bursts",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM bursts WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM bursts WHERE asked_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "presence",
        kept: RetentionPeriod::AsUptime,
        sql: "DELETE FROM presence WHERE (role, run, since) IN
            (SELECT role, run, since FROM presence WHERE heard_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "corrections",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM corrections WHERE (organisation_id, monitor_id, from_at, corrected_at) IN
            (SELECT organisation_id, monitor_id, from_at, corrected_at
            FROM corrections WHERE until_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "revocations",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM revocations WHERE (organisation_id, region_id, from_at) IN
            (SELECT organisation_id, region_id, from_at FROM revocations WHERE until_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "bursts_kept_back",
        kept: RetentionPeriod::AsResults,
        sql: "DELETE FROM bursts_kept_back WHERE (organisation_id, monitor_id, kept_at, region_id) IN
            (SELECT organisation_id, monitor_id, kept_at, region_id
             FROM bursts_kept_back WHERE kept_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "sessions",
        kept: RetentionPeriod::Days(1),
        sql: "DELETE FROM sessions WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM sessions WHERE expires_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "idempotency_keys",
        kept: RetentionPeriod::Days(1),
        sql: "DELETE FROM idempotency_keys WHERE (organisation_id, idempotency_key) IN
            (SELECT organisation_id, idempotency_key FROM idempotency_keys WHERE created_at < $1 LIMIT $2)",
    },
];

/// The rule for the table with this name.
pub fn table(name: &str) -> Option<&'static RetentionRule> {
    TABLES.into_iter().find(|table| table.name == name)
}

/// Deletes up to `rows` rows of `table` that are older than `before`.
pub async fn forget(
    tx: &mut Tx,
    table: &RetentionRule,
    before: i64,
    rows: i64,
) -> Result<u64, StoreError> {
    tx.execute(table.sql, params![before, rows]).await
}
