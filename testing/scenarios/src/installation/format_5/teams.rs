//! A team with a member, an API token and resources of its own.

use crate::installation::format_2::string_field;
use crate::installation::{RECORDED_TARGET_IP, RECOVERED_MONITOR};
use crate::{OWNER_CREDENTIALS, Testbed};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::{Client, Login};
use serde_json::{Value, json};

pub(super) const TEAM: &str = "search";
/// An email channel, because a webhook would need a new URL after the upgrade.
pub(super) const TEAM_CHANNEL: &str = "search-mail";
const STATUS_PAGE: &str = "search-status";
const MEMBER_EMAIL: &str = "pat@example.com";

/// Returns the team's API token.
pub(super) async fn create(testbed: &Testbed) -> Result<String> {
    let channel = json!({
        "name": TEAM_CHANNEL, "team": TEAM, "kind": "email", "default": false,
        "config": { "to": ["search@example.com"] }, "include_response": true,
    });
    let route = json!({
        "name": "search-alerts", "match": { "labels": { "team": TEAM } }, "channels": [TEAM_CHANNEL],
    });
    let secret = json!({
        "name": "SEARCH_TOKEN", "team": TEAM, "value": "a-token-for-search", "hosts": [RECORDED_TARGET_IP],
    });
    let page = json!({ "name": STATUS_PAGE, "team": TEAM, "title": "Search" });
    for (collection, body) in
        [("channels", channel), ("routes", route), ("secrets", secret), ("status-pages", page)]
    {
        testbed.client.post::<Value>(collection, &body).await?;
    }

    let member = json!({ "email": MEMBER_EMAIL, "role": "viewer", "teams": [TEAM] });
    let link = string_field(&testbed.client.post("people", &member).await?, "invitation")?;
    let (_, invitation) = link.split_once('#').context("the invitation has no token")?;
    let request = json!({ "token": invitation, "password": OWNER_CREDENTIALS.1 });
    testbed.client.post::<Value>("auth/join", &request).await?;

    let request = json!({ "name": "search-ci", "role": "viewer", "teams": [TEAM] });
    string_field(&testbed.client.post("api-tokens", &request).await?, "token")
}

/// Checks that the member and the token can edit their team's resources, but not another team's.
pub(super) async fn check(testbed: &Testbed, token: &str) -> Result<()> {
    let url = testbed.control_plane.url();
    let login = Login {
        email: MEMBER_EMAIL.to_owned(),
        password: OWNER_CREDENTIALS.1.to_owned(),
        code: None,
    };
    for (caller, client) in [
        ("member", Client::new(&url, login)?),
        ("token", Client::with_token(&url, token.to_owned())?),
    ] {
        let change = json!({ "title": format!("Edited by the {caller}") });
        client.patch::<Value>(&format!("status-pages/{STATUS_PAGE}"), &change).await?;

        let result = client.patch::<Value>(&format!("monitors/{RECOVERED_MONITOR}"), &change).await;
        ensure!(
            result.as_ref().is_err_and(|error| error.to_string().contains("team payments")),
            "the {caller} must not edit another team's monitor: {result:?}"
        );
    }
    Ok(())
}
