//! Tests changes to networks, replicas and agents. The cases are in `testing/harness/fleet/`, and
//! `make campaign NAME=fleet` runs them all.

use crate::timeline::run_module;
use anyhow::Result;

#[test]
fn link_works_without_udp() -> Result<()> {
    run_module(&["harness.fleet", "networks"])
}

#[test]
fn one_host_gets_its_agent_and_a_line_for_more() -> Result<()> {
    run_module(&["harness.fleet", "one_host"])
}

#[test]
fn traces_name_the_last_router() -> Result<()> {
    run_module(&["harness.fleet", "paths"])
}

#[test]
fn agent_leaves_a_replica_that_fails() -> Result<()> {
    run_module(&["harness.fleet", "replicas"])
}

#[test]
fn monitors_move_between_the_agents_of_a_region() -> Result<()> {
    run_module(&["harness.fleet", "regions"])
}

#[test]
fn agents_name_their_trouble_and_recover() -> Result<()> {
    run_module(&["harness.fleet", "agents"])
}

#[test]
fn control_plane_works_below_a_path_and_streams_its_backup() -> Result<()> {
    run_module(&["harness.fleet", "hosting"])
}

#[test]
fn keys_rotate_while_running_and_lost_ones_are_replaced() -> Result<()> {
    run_module(&["harness.fleet", "keys"])
}

#[test]
fn gate_rolls_a_canary_back_and_scripts_get_true_answers() -> Result<()> {
    run_module(&["harness.fleet", "pipelines"])
}

#[test]
fn import_is_tried_and_follows_its_api() -> Result<()> {
    run_module(&["harness.fleet", "api_files"])
}

#[test]
fn files_apply_again_and_sources_keep_their_resources() -> Result<()> {
    run_module(&["harness.fleet", "files"])
}

#[test]
fn imported_monitors_agree_with_blackbox_exporter() -> Result<()> {
    run_module(&["harness.fleet", "imports"])
}

#[test]
fn collector_receives_one_trace_from_check_to_webhook() -> Result<()> {
    run_module(&["harness.fleet", "tracing"])
}

#[test]
fn managed_postgres_works_as_with_psql_and_rotates_its_password() -> Result<()> {
    run_module(&["harness.fleet", "databases"])
}

#[test]
fn request_that_grows_does_not_end_the_control_plane() -> Result<()> {
    run_module(&["harness.fleet", "bounds"])
}

#[test]
fn secret_managers_get_what_they_ask_of_clients() -> Result<()> {
    run_module(&["harness.fleet", "secret_sources"])
}

#[test]
fn restore_after_a_key_rotation_keeps_the_agents() -> Result<()> {
    run_module(&["harness.fleet", "restores"])
}
