//! Tests for the REST conventions that all resources share.
//!
//! To add a resource, add an entry to `table.rs`. To add a convention, write a check in
//! `lifecycle.rs` or `editing.rs` and call it below. The other modules test behaviour that is
//! specific to one operation.

mod client;
mod editing;
mod idempotency;
mod lifecycle;
mod lists;
mod names;
mod round_trips;
mod strict_apply;
mod table;

use client::{API_PREFIX, Client, fields};
use futures_util::FutureExt;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use table::{EXEMPT, Lifecycle, Resource};

#[tokio::test]
async fn every_resource_follows_every_convention() {
    let document = serde_json::from_str(&hyperverge_control_api::openapi_text().unwrap()).unwrap();
    let resources = table::resources();
    let listed = resources.iter().map(|resource| resource.path).chain(EXEMPT).collect();
    let documented = documented_resources(&document);
    let mismatches: Vec<_> = documented.symmetric_difference(&listed).collect();
    assert!(mismatches.is_empty(), "table.rs and the OpenAPI document differ in {mismatches:?}");

    on_both_databases(async |store| {
        let client = Client::new(store).await;
        table::create_dependencies(&client).await;

        let mut failures = Vec::new();
        for resource in &resources {
            lifecycle::operations_are_documented(&document, resource);
            failures.extend(broken_conventions(&client, resource).await);
        }
        assert!(failures.is_empty(), "see the output above for details: {failures:#?}");
    })
    .await;
}

/// Returns every path that has addressable items, creates something, or can be edited.
fn documented_resources(document: &Value) -> BTreeSet<&str> {
    let mut resources = BTreeSet::new();
    for (path, operations) in fields(&document["paths"]) {
        let path = path.trim_start_matches(API_PREFIX);
        let creates = operations["post"]["responses"]["201"].is_object();
        let edits = operations["put"].is_object() || operations["patch"].is_object();
        if path.ends_with('}') {
            resources.insert(path.rsplit_once('/').unwrap().0);
        } else if (creates || edits) && !path.starts_with("/auth/") {
            resources.insert(path);
        }
    }
    resources
}

/// Runs all applicable checks, even after a failure, so that one run shows everything that a new
/// resource is missing.
async fn broken_conventions(client: &Client, resource: &Resource) -> Vec<String> {
    let mut failures = Vec::new();
    macro_rules! check {
        ($check:path $(, $argument:expr)?) => {
            let outcome = AssertUnwindSafe(Box::pin($check(client, resource $(, $argument)?)))
                .catch_unwind()
                .await;
            if outcome.is_err() {
                failures.push(format!("{}: {}", resource.path, stringify!($check)));
            }
        };
    }

    check!(lifecycle::get_honours_if_none_match);
    if !matches!(resource.lifecycle, Lifecycle::Singleton) {
        check!(lifecycle::list_is_paginated);
        check!(lifecycle::post_is_idempotent);
        check!(lifecycle::delete_honours_if_match_and_is_audited);
    }
    if let Some(kind) = resource.apply_kind {
        check!(lifecycle::list_filters_by_source, kind);
        check!(lifecycle::strict_apply_returns_resource_and_checks_revision, kind);
        check!(lifecycle::strict_apply_respects_ownership, kind);
    }

    match &resource.lifecycle {
        Lifecycle::Editable(edits) => {
            check!(lifecycle::post_returns_location_and_is_audited);
            check!(editing::responses_are_valid_requests);
            check!(editing::change_updates_revision_and_is_audited, edits);
            check!(editing::stale_write_is_rejected, edits);
            check!(editing::only_one_concurrent_write_wins, edits);
            check!(editing::invalid_write_is_rejected, edits);
            check!(editing::put_resets_only_harmless_fields, edits);
            check!(editing::null_restores_default, edits);
            check!(editing::nested_objects_are_merged, edits);
            check!(editing::name_works_in_path);
        }
        Lifecycle::Immutable => {
            check!(lifecycle::post_returns_location_and_is_audited);
        }
        Lifecycle::Invited => {
            check!(editing::patch_honours_if_match_without_revision, &json!({ "role": "editor" }));
        }
        Lifecycle::Singleton => {
            check!(editing::patch_honours_if_match_without_revision, &json!({ "name": "Acme" }));
        }
    }
    failures
}
