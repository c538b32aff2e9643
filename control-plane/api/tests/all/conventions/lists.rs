//! Tests for filters and page sizes that are specific to one list.

use super::client::{Client, unique_name};
use super::table::monitor_body;
use hyperverge_test_fixtures::seed::insert_open_incident;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn incidents_filter_by_monitor_label() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        for team in ["payments-eu", "payments", "search"] {
            let (incident, _) = insert_open_incident(&client.app, client.organisation, team).await;
            let labels = json!({ "labels": { "team": team } });
            client.patch(&format!("/monitors/{team}"), &labels).expect(200).await;
            assert_eq!(
                client.list(&format!("/incidents?label=team:{team}"), "id").await,
                [incident]
            );
        }
        assert!(client.list("/incidents?label=owner:payments", "id").await.is_empty());
    })
    .await;
}

#[tokio::test]
async fn overview_filters_by_source() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        client.create("/monitors", &monitor_body("manual")).await;
        let file = json!({ "kind": "Monitor", "name": "blog", "target": "https://blog.test/" });
        client.post("/apply", &json!({ "source": "git", "resources": [file] })).expect(200).await;
        assert_eq!(client.list("/overview?source=git", "name").await, ["blog"]);
    })
    .await;
}

/// Released CLIs send `limit=200`, but don't follow `next_cursor` for this list.
#[tokio::test]
async fn api_tokens_are_not_paginated_by_default() {
    on_both_databases(async |store| {
        let client = Client::new(store).await;
        for _ in 0..201 {
            client.create("/api-tokens", &json!({ "name": unique_name(), "role": "viewer" })).await;
        }
        for (query, count) in
            [("", 201), ("?limit=0", 201), ("?limit=200", 201), ("?limit=199", 199)]
        {
            assert_eq!(client.list(&format!("/api-tokens{query}"), "id").await.len(), count);
        }
    })
    .await;
}
