//! Tests changes to networks, replicas and agents. The cases are in `testing/harness/fleet/`, and
//! `make campaign NAME=fleet` runs them all.

use crate::timeline::run_python_module;
use anyhow::Result;

#[test]
fn agent_connects_when_udp_is_blocked() -> Result<()> {
    run_python_module(&["harness.fleet", "networks"])
}

#[test]
fn single_host_setup_enrols_agent_and_offers_install_command() -> Result<()> {
    run_python_module(&["harness.fleet", "one_host"])
}

#[test]
fn binaries_run_in_restricted_containers_and_behind_firewalls() -> Result<()> {
    run_python_module(&["harness.fleet", "platforms"])
}

#[test]
fn agents_alert_while_the_control_plane_is_down() -> Result<()> {
    run_python_module(&["harness.fleet", "fallback"])
}

#[test]
fn edits_and_on_demand_checks_are_paced() -> Result<()> {
    run_python_module(&["harness.fleet", "pacing"])
}

#[test]
fn traceroute_identifies_last_reachable_router() -> Result<()> {
    run_python_module(&["harness.fleet", "paths"])
}

#[test]
fn agent_fails_over_to_healthy_replica() -> Result<()> {
    run_python_module(&["harness.fleet", "replicas"])
}

#[test]
fn monitors_are_reassigned_within_region() -> Result<()> {
    run_python_module(&["harness.fleet", "regions"])
}

#[test]
fn agents_report_local_faults_and_recover() -> Result<()> {
    run_python_module(&["harness.fleet", "agents"])
}

#[test]
fn control_plane_supports_base_path_and_streamed_backup() -> Result<()> {
    run_python_module(&["harness.fleet", "hosting"])
}

#[test]
fn certificates_are_issued_and_renewed_through_acme() -> Result<()> {
    run_python_module(&["harness.fleet", "https"])
}

#[test]
fn scheduled_backups_restore_and_survive_a_full_disk() -> Result<()> {
    run_python_module(&["harness.fleet", "backups"])
}

#[test]
fn rotates_keys_online_and_replaces_lost_keys() -> Result<()> {
    run_python_module(&["harness.fleet", "keys"])
}

#[test]
fn deployment_gate_rolls_back_failing_canary() -> Result<()> {
    run_python_module(&["harness.fleet", "pipelines"])
}

#[test]
fn api_import_supports_test_runs_and_updates() -> Result<()> {
    run_python_module(&["harness.fleet", "api_files"])
}

#[test]
fn repeated_apply_preserves_resource_ownership() -> Result<()> {
    run_python_module(&["harness.fleet", "files"])
}

#[test]
fn imported_monitors_agree_with_blackbox_exporter() -> Result<()> {
    run_python_module(&["harness.fleet", "imports"])
}

#[test]
fn collector_receives_one_trace_from_check_to_webhook() -> Result<()> {
    run_python_module(&["harness.fleet", "tracing"])
}

#[test]
fn managed_postgres_supports_psql_options_and_password_rotation() -> Result<()> {
    run_python_module(&["harness.fleet", "databases"])
}

#[test]
fn request_that_expands_to_huge_size_does_not_crash_control_plane() -> Result<()> {
    run_python_module(&["harness.fleet", "bounds"])
}

#[test]
fn secret_manager_requests_meet_provider_requirements() -> Result<()> {
    run_python_module(&["harness.fleet", "secret_sources"])
}

#[test]
fn restore_after_key_rotation_keeps_agents_enrolled() -> Result<()> {
    run_python_module(&["harness.fleet", "restores"])
}
