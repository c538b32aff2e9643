//! Creates the data that is new in format 2: users, API tokens, a status page, a heartbeat monitor
//! and a flow.

use super::{RECOVERED_MONITOR, REGIONS};
use crate::Testbed;
use crate::testbed::OWNER_CREDENTIALS;
use anyhow::{Context, Result};
use hyperverge_cli::client::Client;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

/// An admin whose account remains active.
pub const ADMIN_EMAIL: &str = "admin@example.com";
/// An admin who is removed during the recording.
const FORMER_ADMIN_EMAIL: &str = "former@example.com";
const SUBSCRIBER_EMAIL: &str = "customer@example.com";
const TIMEOUT: Duration = Duration::from_secs(60);

/// Credentials issued before an upgrade, which clients present again afterwards.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Credentials {
    /// An API token created with another token that belongs to [`ADMIN_EMAIL`].
    #[serde(rename = "token_of_token")]
    pub derived_token: String,
    /// An API token created with another token that belonged to the removed admin.
    #[serde(rename = "token_of_former_admin")]
    pub former_admin_token: String,
    /// The path of the heartbeat monitor's ping URL.
    pub ping_path: String,
}

/// Adds the data introduced in storage format 2 to the installation created by
/// [`super::populate()`].
pub async fn populate_format_2(testbed: &Testbed) -> Result<Credentials> {
    create_status_page(testbed).await?;
    subscribe(testbed).await?;
    create_flow(testbed).await?;
    let (_, derived_token) = create_admin(testbed, ADMIN_EMAIL).await?;
    let (former_admin_id, former_admin_token) = create_admin(testbed, FORMER_ADMIN_EMAIL).await?;
    testbed.client.delete(&format!("people/{former_admin_id}")).await?;
    Ok(Credentials {
        derived_token,
        former_admin_token,
        ping_path: create_heartbeat_monitor(testbed).await?,
    })
}

async fn create_status_page(testbed: &Testbed) -> Result<()> {
    let part = json!({ "name": "Checkout", "monitors": [RECOVERED_MONITOR] });
    let page = json!({
        "name": "acme", "title": "Acme", "published": true, "host": "status.example.com",
        "groups": [{ "name": "Shop", "parts": [part] }],
    });
    testbed.client.post::<Value>("status-pages", &page).await?;

    let update = json!({ "state": "looking", "text": "We are looking into it." });
    let post = json!({
        "page": "acme", "kind": "incident", "title": "Payments fail", "parts": ["Checkout"], "updates": [update],
    });
    testbed.client.post::<Value>("status-posts", &post).await?;
    Ok(())
}

async fn subscribe(testbed: &Testbed) -> Result<()> {
    post_form(testbed, "/status/acme/subscribe", &format!("address={SUBSCRIBER_EMAIL}")).await?;
    let path = poll_until("the subscriber is asked to confirm", TIMEOUT, async || {
        let emails = testbed.receiver()?.emails()?;
        let mut words = emails.iter().flat_map(|email| email.text.split_whitespace());
        let link = words.find(|word| word.contains("/confirm/")).map(url_path).transpose()?;
        Ok(link.map_or(PollStatus::Pending(format!("{} mails", emails.len())), PollStatus::Ready))
    })
    .await?;
    // The link uses the page's custom domain, so its path lacks the `/status` prefix.
    post_form(testbed, &format!("/status{path}"), "").await
}

async fn create_flow(testbed: &Testbed) -> Result<()> {
    let steps = json!([
        { "name": "first", "path": "/", "headers": { "authorization": "Bearer a-token" } },
        { "name": "second", "path": "/" },
    ]);
    let flow = json!({ "kind": "flow", "regions": REGIONS, "flow": { "steps": steps } });
    let monitor = testbed.create_monitor("journey", "2s", flow).await?;
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await?;
    Ok(())
}

/// Creates a heartbeat monitor, pings it once and returns its ping path.
async fn create_heartbeat_monitor(testbed: &Testbed) -> Result<String> {
    let spec = json!({ "name": "backup", "kind": "heartbeat", "target": "backup" });
    let monitor_id = testbed.client.create_monitor(&spec).await?;
    let path = ping_path(testbed, &monitor_id).await?;
    post_form(testbed, &path, "12 files").await?;
    Ok(path)
}

/// Returns the path of a heartbeat monitor's ping URL.
pub(super) async fn ping_path(testbed: &Testbed, monitor_id: &str) -> Result<String> {
    let heartbeat: Value = testbed.client.get(&format!("monitors/{monitor_id}/heartbeat")).await?;
    url_path(&string_field(&heartbeat, "url")?)
}

/// Invites an admin and uses their API token to create a second token. Returns the admin's ID and
/// the second token.
async fn create_admin(testbed: &Testbed, email: &str) -> Result<(String, String)> {
    let invited_user =
        testbed.client.post("people", &json!({ "email": email, "role": "admin" })).await?;
    let link = string_field(&invited_user, "invitation")?;
    let (_, token) = link.split_once('#').context("a link without a token")?;
    let join_request = json!({ "token": token, "password": OWNER_CREDENTIALS.1 });
    let session = testbed.client.post("auth/join", &join_request).await?;

    let client_with = |token| anyhow::Ok(Client::with_token(&testbed.control_plane.url(), token)?);
    let mut token = string_field(&session, "access_token")?;
    let id = string_field(&client_with(token.clone())?.get("me").await?, "id")?;
    for name in ["laptop", "pipeline"] {
        let request = json!({ "name": format!("{name} of {email}"), "role": "admin" });
        token = string_field(&client_with(token)?.post("api-tokens", &request).await?, "token")?;
    }
    Ok((id, token))
}

/// Posts a form to a path outside the API, as a browser or cron job would.
pub async fn post_form(testbed: &Testbed, path: &str, form: &str) -> Result<()> {
    let client = reqwest::Client::builder().no_proxy().build()?;
    let request =
        client.post(format!("{}{path}", testbed.control_plane.url())).body(form.to_owned());
    let request = request.header("content-type", "application/x-www-form-urlencoded");
    request.send().await?.error_for_status()?;
    Ok(())
}

fn url_path(url: &str) -> Result<String> {
    Ok(reqwest::Url::parse(url)?.path().to_owned())
}

pub(super) fn string_field(response: &Value, field: &str) -> Result<String> {
    response[field].as_str().map(str::to_owned).with_context(|| format!("no {field} in {response}"))
}
