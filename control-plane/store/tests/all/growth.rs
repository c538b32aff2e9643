//! Checks that every table has a retention rule or a documented exemption.

use crate::support::schema::list_columns;
use hyperverge_control_store::retention;
use hyperverge_test_servers::back_ends::on_both_databases;
use std::collections::BTreeSet;

/// Tables that need no retention rule, as `(reason, space-separated table names)`.
const EXEMPT_TABLES: &[(&str, &str)] = &[
    ("compaction deletes them", "bands checks detectors results segments series summaries"),
    ("a fixed number of rows", "installation key_fingerprints leases pacers upgrades"),
    (
        "each write deletes the oldest",
        "fallback_messages fallback_tests former_page_names heartbeat_reports key_holders known_addresses",
    ),
    (
        "work that is deleted when done",
        "bulk_edits expiring_certificates fallback_mentions outdated_records status_announcements status_letters unplanned_monitors unusual_series upkeep",
    ),
    (
        "people create and delete them",
        "channels monitors objectives other_keys report_schedules
        routes secrets status_pages status_posts status_subscribers users",
    ),
    (
        "deleted with their monitor, channel or person",
        "comparisons heartbeats identities monitor_states recovery_codes region_states secret_uses",
    ),
    ("deleted by the comparison that they ask for", "alert_marks"),
    ("deleted by the next such mail", "bulk_mails"),
    ("deleted by the next prune", "sources"),
    (
        "people create them, and the past names them",
        "api_tokens former_region_names organisations regions",
    ),
    ("one row for each agent", "fallback_plans"),
    ("a revoked key must stay refused", "agent_lanes agents"),
    (
        "the manual promises to keep them",
        "alert_members incident_comments incident_events incident_groups incidents",
    ),
];

#[tokio::test]
async fn every_table_has_retention_rule_or_exemption() {
    on_both_databases(async |store| {
        let columns = list_columns(&store).await;
        let tables: BTreeSet<&str> = columns.iter().map(|(table, _)| table.as_str()).collect();
        let exempt_tables = EXEMPT_TABLES.iter().flat_map(|(_, tables)| tables.split_whitespace());
        let covered_tables =
            retention::RULES.iter().map(|rule| rule.table()).chain(exempt_tables).collect();
        let mismatched_tables: Vec<_> = tables.symmetric_difference(&covered_tables).collect();
        assert!(
            mismatched_tables.is_empty(),
            "add or remove a rule or a reason for {mismatched_tables:?}"
        );
    })
    .await;
}
