//! Tests teams that manage their resources as code.

use super::fixture::{Teams, body, create_token, text};
use futures_util::future::join_all;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

/// Returns a pruning request for a channel, a route, a maintenance window and numbered monitors.
fn files(team: &str, monitors: std::ops::Range<u32>) -> Value {
    let mut resources = vec![
        body("channels", team, json!({ "kind": "Channel", "type": "email", "name": team })),
        body("routes", team, json!({ "kind": "Route", "name": team })),
        body("maintenance-windows", team, json!({ "kind": "MaintenanceWindow", "name": "deploy" })),
    ];
    resources.extend(monitors.map(|number| {
        body("monitors", team, json!({ "kind": "Monitor", "name": format!("{team}-{number}") }))
    }));
    json!({ "source": team, "prune": true, "take_over": true, "adopt": true, "resources": resources })
}

async fn names(teams: &Teams, collection: &str, team: &str) -> Vec<String> {
    let page = teams.owner.get(&format!("/api/v1/{collection}?team={team}")).await;
    page["items"].as_array().unwrap().iter().map(|item| text(&item["name"])).collect()
}

#[tokio::test]
async fn ten_teams_apply_and_prune_concurrently() {
    on_both_databases(async |store| {
        let teams = Teams::new(store).await;
        let team_names = Vec::from_iter((0..10).map(|number| format!("team{number}")));
        let pipeline = async |team: &str| {
            let token = create_token(&teams.owner, team).await;
            for monitors in [0..4, 3..5] {
                let result = teams.allowed(&token, "POST /apply", files(team, monitors)).await;
                assert_eq!(result["applied"], true, "{result}");
            }
        };
        join_all(team_names.iter().map(|team| pipeline(team))).await;

        for team in &team_names {
            assert_eq!(
                names(&teams, "monitors", team).await,
                [format!("{team}-3"), format!("{team}-4")]
            );
            assert_eq!(names(&teams, "channels", team).await, [team.as_str()]);
            assert_eq!(names(&teams, "routes", team).await, [team.as_str()]);
            assert_eq!(names(&teams, "maintenance-windows", team).await, ["deploy"]);
        }
    })
    .await;
}

#[tokio::test]
async fn another_teams_source_cannot_be_pruned_or_taken_over() {
    on_both_databases(async |store| {
        let teams = Teams::new(store).await;
        teams.allowed(&teams.payments, "POST /apply", files("payments", 0..3)).await;

        let mut review = files("payments", 0..4);
        review["dry_run"] = json!(true);
        review["strict"] = json!(true);
        assert_eq!(teams.allowed(&teams.search, "POST /apply", review).await["applied"], false);

        let mut same_source = files("search", 0..1);
        same_source["source"] = json!("payments");
        let mut same_name = files("search", 0..1);
        same_name["resources"][3]["name"] = json!("payments-0");
        let mut same_files = files("payments", 0..3);
        same_files["source"] = json!("search");
        for request in [same_source, same_name, same_files] {
            teams.denied(&teams.search, "POST /apply", request).await;
        }

        // A handover releases the monitor from the source, so not even an editor prunes it.
        teams
            .as_owner("PATCH /monitors/payments-2", json!({ "labels": { "team": "search" } }))
            .await;
        let unchanged = files("payments", 0..1)["resources"][3].take();
        teams
            .denied(
                &teams.search,
                "POST /apply",
                json!({ "source": "payments", "resources": [unchanged] }),
            )
            .await;
        teams.allowed(&teams.payments, "POST /apply", files("payments", 0..1)).await;
        teams.as_owner("POST /apply", files("payments", 0..1)).await;
        assert_eq!(names(&teams, "monitors", "payments").await, ["payments", "payments-0"]);
        assert_eq!(names(&teams, "monitors", "search").await, ["payments-2", "search"]);
    })
    .await;
}
