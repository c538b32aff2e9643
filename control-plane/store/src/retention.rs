//! Retention rules, which define how expired rows are deleted from each table.

use super::{StoreError, Tx, leases};
use crate::params;
use hyperverge_control_core::time::Timestamp;

/// The name of the event that stores the retention clock, in milliseconds. Its details survive a restore.
pub(crate) const CLOCK: &str = "retention_clock";

/// A rule for deleting a table's expired rows. The parameters of `sql` are the cutoff time and the
/// maximum number of rows.
#[derive(Debug)]
pub struct RetentionRule {
    pub name: &'static str,
    pub period: RetentionPeriod,
    sql: &'static str,
}

/// How long rows are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetentionPeriod {
    Days(u32),
    /// Uses the `[retention] results_days` setting.
    Results,
    /// Uses the `[retention] uptime_days` setting.
    Uptime,
    /// Uses the longer of `results_days` and `uptime_days`.
    History,
}

impl RetentionRule {
    /// Returns the name of the table that this rule deletes from.
    pub fn table(&self) -> &'static str {
        self.sql.split_whitespace().nth(2).unwrap_or_default()
    }
}

/// SQL condition requiring that the incident of row `o`, and all of its groups, resolved before
/// `$1`.
macro_rules! expired_incident_condition {
    () => {
        " AND NOT EXISTS (SELECT 1 FROM incidents i
            LEFT JOIN incident_groups g ON g.organisation_id = i.organisation_id AND g.id = i.group_id
            WHERE i.organisation_id = o.organisation_id AND i.id = o.incident_id
                AND (COALESCE(i.resolved_at, $1) >= $1 OR g.state = 'open' OR g.resolved_at >= $1))
        AND NOT EXISTS (SELECT 1 FROM incident_groups g
            WHERE g.organisation_id = o.organisation_id AND g.lead_incident_id = o.incident_id
                AND COALESCE(g.resolved_at, $1) >= $1)"
    };
}

/// All retention rules. `tests/all/growth.rs` explains why each remaining table needs no rule.
pub const RULES: &[&RetentionRule] = &[
    &RetentionRule {
        name: "manual_corrections",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM manual_corrections WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM manual_corrections WHERE ends_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "corrected_monitors",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM corrected_monitors WHERE (organisation_id, monitor_id, correction_id) IN
            (SELECT organisation_id, monitor_id, correction_id FROM corrected_monitors WHERE ends_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "slow_days",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM slow_days WHERE (organisation_id, monitor_id, limit_ms, day) IN
            (SELECT organisation_id, monitor_id, limit_ms, day FROM slow_days WHERE day < $1 / 86400000 LIMIT $2)",
    },
    &RetentionRule {
        name: "objective_states",
        period: RetentionPeriod::Days(1),
        sql: "DELETE FROM objective_states WHERE (organisation_id, objective_id) IN
            (SELECT organisation_id, objective_id FROM objective_states WHERE calculated_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "status_unsubscribes",
        // Longer than a confirmation link is valid.
        period: RetentionPeriod::Days(2),
        sql: "DELETE FROM status_unsubscribes WHERE (organisation_id, address_hash) IN
            (SELECT organisation_id, address_hash FROM status_unsubscribes WHERE removed_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "report_mails",
        period: RetentionPeriod::Days(90),
        sql: "DELETE FROM report_mails WHERE (organisation_id, schedule_id, id) IN
            (SELECT organisation_id, schedule_id, id FROM report_mails WHERE next_at IS NULL AND until_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "slowdowns",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM slowdowns WHERE (organisation_id, monitor_id, region_id, started_at) IN
            (SELECT organisation_id, monitor_id, region_id, started_at
             FROM slowdowns WHERE resolved_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "missed_slots",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM missed_slots WHERE (organisation_id, monitor_id, region_id, revision, first_slot) IN
            (SELECT organisation_id, monitor_id, region_id, revision, first_slot
             FROM missed_slots WHERE received_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "audit_log",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM audit_log WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM audit_log WHERE at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "agent_batches",
        period: RetentionPeriod::Days(2),
        sql: "DELETE FROM agent_batches WHERE (organisation_id, agent_id, lane, number) IN
            (SELECT organisation_id, agent_id, lane, number FROM agent_batches WHERE received_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "assignments",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM assignments WHERE (organisation_id, monitor_id, region_id, revision, agent_id, first_slot) IN
            (SELECT organisation_id, monitor_id, region_id, revision, agent_id, first_slot
             FROM assignments WHERE ended_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "discredits",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM discredits WHERE (organisation_id, agent_id, lost_at) IN
            (SELECT organisation_id, agent_id, lost_at FROM discredits WHERE regained_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "silences",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM suppressions WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM suppressions WHERE kind = 'silence' AND ends_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "maintenance_windows",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM suppressions WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM suppressions WHERE kind = 'maintenance' AND ends_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "trials",
        period: RetentionPeriod::Days(1),
        sql: "DELETE FROM trials WHERE (organisation_id, id, agent_id) IN
            (SELECT organisation_id, id, agent_id FROM trials WHERE asked_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "traces",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM traces WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM traces WHERE asked_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "incident_traces",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM incident_traces WHERE (organisation_id, incident_id, region, number) IN
            (SELECT organisation_id, incident_id, region, number
             FROM incident_traces WHERE asked_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "burst_orders",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM burst_orders WHERE (organisation_id, burst_id, region_id) IN
            (SELECT organisation_id, burst_id, region_id FROM burst_orders WHERE expires_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "bursts",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM bursts WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM bursts WHERE asked_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "outage_tails",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM outage_tails WHERE (organisation_id, monitor_id, ended_at) IN
            (SELECT organisation_id, monitor_id, ended_at FROM outage_tails WHERE ended_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "failure_shares",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM failure_shares WHERE (organisation_id, monitor_id, ended_at) IN
            (SELECT organisation_id, monitor_id, ended_at FROM failure_shares WHERE ended_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "presence",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM presence WHERE (role, run, since) IN
            (SELECT role, run, since FROM presence WHERE heard_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "corrections",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM corrections WHERE (organisation_id, monitor_id, from_at, corrected_at) IN
            (SELECT organisation_id, monitor_id, from_at, corrected_at
            FROM corrections WHERE until_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "revocations",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM revocations WHERE (organisation_id, region_id, from_at) IN
            (SELECT organisation_id, region_id, from_at FROM revocations WHERE until_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "bursts_kept_back",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM bursts_kept_back WHERE (organisation_id, monitor_id, kept_at, region_id) IN
            (SELECT organisation_id, monitor_id, kept_at, region_id
             FROM bursts_kept_back WHERE kept_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "sessions",
        period: RetentionPeriod::Days(1),
        sql: "DELETE FROM sessions WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM sessions WHERE expires_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "idempotency_keys",
        period: RetentionPeriod::Days(1),
        sql: "DELETE FROM idempotency_keys WHERE (organisation_id, idempotency_key) IN
            (SELECT organisation_id, idempotency_key FROM idempotency_keys WHERE created_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "deliveries",
        period: RetentionPeriod::History,
        sql: concat!("DELETE FROM deliveries WHERE (organisation_id, id) IN
            (SELECT organisation_id, id FROM deliveries o
                WHERE settled_at < $1 AND state NOT IN ('pending', 'dead')", expired_incident_condition!(), " LIMIT $2)"),
    },
    &RetentionRule {
        name: "page_intents",
        period: RetentionPeriod::History,
        sql: concat!("DELETE FROM page_intents WHERE (organisation_id, incident_id, event_number) IN
            (SELECT organisation_id, incident_id, event_number FROM page_intents o
                WHERE settled_at < $1", expired_incident_condition!(), " LIMIT $2)"),
    },
    // A revision's age is measured from when the next revision replaced it. A restore can leave
    // a gap between their numbers.
    &RetentionRule {
        name: "monitor_revisions",
        period: RetentionPeriod::History,
        sql: "DELETE FROM monitor_revisions WHERE (organisation_id, monitor_id, revision) IN
            (SELECT o.organisation_id, o.monitor_id, o.revision
                FROM monitor_revisions n CROSS JOIN monitor_revisions o
                WHERE n.revision > 1 AND n.created_at < $1
                    AND o.organisation_id = n.organisation_id AND o.monitor_id = n.monitor_id
                    AND o.revision BETWEEN COALESCE((SELECT MAX(p.revision) FROM monitor_revisions p
                        WHERE p.organisation_id = n.organisation_id AND p.monitor_id = n.monitor_id
                            AND p.revision < n.revision), n.revision) AND n.revision
                    AND (o.revision < n.revision OR o.deleted)
                    AND NOT EXISTS (SELECT 1 FROM assignments a
                        WHERE a.organisation_id = o.organisation_id
                            AND a.monitor_id = o.monitor_id AND a.revision <= o.revision)
                ORDER BY n.created_at, o.revision LIMIT $2)",
    },
    // This rule deletes old status history for monitors that have no series of check results, such
    // as heartbeat monitors. For all other monitors, compaction deletes it.
    &RetentionRule {
        name: "verdicts",
        period: RetentionPeriod::Uptime,
        sql: "DELETE FROM verdicts WHERE (organisation_id, monitor_id, since) IN
            (SELECT organisation_id, monitor_id, since FROM verdicts o WHERE since < $1
                AND NOT EXISTS (SELECT 1 FROM series s
                    WHERE s.organisation_id = o.organisation_id AND s.monitor_id = o.monitor_id)
                AND (EXISTS (SELECT 1 FROM verdicts n WHERE n.organisation_id = o.organisation_id
                        AND n.monitor_id = o.monitor_id AND n.since > o.since AND n.since <= $1)
                    OR NOT EXISTS (SELECT 1 FROM monitor_revisions r
                        WHERE r.organisation_id = o.organisation_id AND r.monitor_id = o.monitor_id))
                ORDER BY since LIMIT $2)",
    },
    &RetentionRule {
        name: "links",
        period: RetentionPeriod::Days(1),
        sql: "DELETE FROM links WHERE token_hash IN
            (SELECT token_hash FROM links WHERE expires_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "enrollment_tokens",
        period: RetentionPeriod::History,
        sql: "DELETE FROM enrollment_tokens WHERE secret_hash IN
            (SELECT secret_hash FROM enrollment_tokens WHERE expires_at < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "assignment_sets",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM assignment_sets WHERE (organisation_id, agent_id) IN
            (SELECT s.organisation_id, s.agent_id FROM agents a CROSS JOIN assignment_sets s
                WHERE s.organisation_id = a.organisation_id AND s.agent_id = a.id AND a.state = 'revoked'
                    AND COALESCE(a.last_heartbeat_at, a.enrolled_at) < $1 LIMIT $2)",
    },
    &RetentionRule {
        name: "assignment_set_parts",
        period: RetentionPeriod::Results,
        sql: "DELETE FROM assignment_set_parts WHERE (organisation_id, agent_id) IN
            (SELECT s.organisation_id, s.agent_id FROM agents a CROSS JOIN assignment_set_parts s
                WHERE s.organisation_id = a.organisation_id AND s.agent_id = a.id AND a.state = 'revoked'
                    AND COALESCE(a.last_heartbeat_at, a.enrolled_at) < $1 LIMIT $2)",
    },
];

/// Looks up a retention rule by name.
pub fn find_rule(name: &str) -> Option<&'static RetentionRule> {
    RULES.iter().copied().find(|rule| rule.name == name)
}

/// Applies `rule`, deleting up to `limit` rows older than `cutoff`.
pub async fn delete_expired(
    tx: &mut Tx,
    rule: &RetentionRule,
    cutoff: Timestamp,
    limit: i64,
) -> Result<u64, StoreError> {
    tx.execute(rule.sql, params![cutoff, limit]).await
}

pub async fn read_clock(tx: &mut Tx) -> Result<Option<Timestamp>, StoreError> {
    Ok(leases::read_event(tx, CLOCK).await?.map(|event| Timestamp::from_millis(event.details)))
}

pub async fn write_clock(tx: &mut Tx, time: Timestamp) -> Result<(), StoreError> {
    leases::write_event(tx, CLOCK, &time.as_millis()).await
}

/// Returns the time to measure the age of data from. Use this instead of [`Tx::now`] for deletions.
pub async fn now(tx: &mut Tx) -> Result<Timestamp, StoreError> {
    let now = tx.now().await?;
    Ok(read_clock(tx).await?.map_or(now, |time| time.min(now)))
}
