//! A password-protected status page that has been renamed. It shows response times, scheduled
//! maintenance and cancelled maintenance.

use super::monitors::{GRAPHQL_MONITOR, STREAM_MONITOR};
use crate::installation::REGIONS;
use crate::installation::api::{TIMEOUT, list_items};
use crate::{Testbed, clock};
use anyhow::{Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use jiff::SignedDuration;
use reqwest::StatusCode;
use serde_json::{Value, json};

const NAME: &str = "partners";
const FORMER_NAME: &str = "resellers";
const TITLE: &str = "Acme for partners";
/// Contains the text that the upgrade test searches for in the control plane's files.
const PASSWORD: &str = "a-token-for-partners";

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    let page = json!({
        "name": FORMER_NAME,
        "title": TITLE,
        "published": true,
        "password": PASSWORD,
        "parts": [
            { "name": "Catalogue", "monitors": [GRAPHQL_MONITOR] },
            { "name": "Prices", "monitors": [STREAM_MONITOR] },
        ],
        "response_times": [{ "region": REGIONS[0], "label": "Europe" }],
        "maintenance": "named",
    });
    testbed.client.post::<Value>("status-pages", &page).await?;
    let path = format!("status-pages/{}", testbed.find_id("status-pages", FORMER_NAME).await?);
    testbed.client.patch::<Value>(&path, &json!({ "name": NAME })).await?;

    create_maintenance(testbed).await
}

/// Creates a cancelled maintenance post, and a recurring maintenance window that is shown on the
/// status page.
async fn create_maintenance(testbed: &Testbed) -> Result<()> {
    let start = clock::now() + SignedDuration::from_hours(24);
    let starts_at = format!("{start:.0}");
    let ends_at = format!("{:.0}", start + SignedDuration::from_hours(1));

    let post = json!({
        "page": NAME,
        "kind": "maintenance",
        "title": "Price feed migration",
        "parts": ["Prices"],
        "starts_at": starts_at,
        "ends_at": ends_at,
        "updates": [
            { "state": "planned", "text": "Prices will not update for an hour." },
            { "state": "over", "text": "The migration is cancelled.", "cancelled": true },
        ],
    });
    testbed.client.post::<Value>("status-posts", &post).await?;

    let window = json!({
        "name": "Catalogue reindexing",
        "matchers": { "monitors": [GRAPHQL_MONITOR] },
        "starts_at": starts_at,
        "ends_at": ends_at,
        "repeats": { "time_zone": "Europe/Berlin" },
    });
    testbed.client.post::<Value>("maintenance-windows", &window).await?;
    poll_until("the status page announces the maintenance window", TIMEOUT, async || {
        let posts = list_items(testbed, "status-posts").await?;
        let is_announced = posts.iter().any(|post| post["from_window"] == true);
        Ok(if is_announced {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(json!(posts).to_string())
        })
    })
    .await
}

/// Checks that both the current and the former URL serve the page, but only with the password.
pub(super) async fn check(testbed: &Testbed) -> Result<()> {
    let client = reqwest::Client::builder().no_proxy().build()?;
    for name in [NAME, FORMER_NAME] {
        let url = format!("{}/status/{name}.json", testbed.control_plane.url());
        let status = client.get(&url).send().await?.status();
        ensure!(status == StatusCode::UNAUTHORIZED, "{url} returns {status} without a password");

        let response = client.get(&url).basic_auth("", Some(PASSWORD)).send().await?;
        let page = response.error_for_status()?.text().await?;
        ensure!(page.contains(TITLE), "{url} returns the wrong page: {page}");
    }
    Ok(())
}
