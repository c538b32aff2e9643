//! Creates the data that is new in format 2: users, API tokens, a status page, a heartbeat monitor
//! and a flow.

use super::{OUTAGE, REGIONS};
use crate::Bed;
use crate::bed::OWNER;
use anyhow::{Context, Result};
use hyperverge_cli::client::Client;
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

/// An admin whose account remains active.
pub const ADMIN: &str = "admin@example.com";
/// An admin who is removed during the recording.
const FORMER_ADMIN: &str = "former@example.com";
const SUBSCRIBER: &str = "customer@example.com";
const WITHIN: Duration = Duration::from_secs(60);

/// Credentials issued before an upgrade, which clients present again afterwards.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Credentials {
    /// An API token created with another token that belongs to [`ADMIN_EMAIL`].
    pub token_of_token: String,
    /// An API token created with another token that belonged to the removed admin.
    pub token_of_former_admin: String,
    /// The path of the heartbeat monitor's ping URL.
    pub ping_path: String,
}

/// Adds format 2 data to the installation created by [`super::populate()`].
pub async fn furnish_format_2(bed: &Bed) -> Result<Credentials> {
    make_status_page(bed).await?;
    subscribe(bed).await?;
    make_flow(bed).await?;
    let (_, token_of_token) = make_admin(bed, ADMIN).await?;
    let (former, token_of_former_admin) = make_admin(bed, FORMER_ADMIN).await?;
    bed.client.delete(&format!("people/{former}")).await?;
    Ok(Credentials { token_of_token, token_of_former_admin, ping_path: make_job(bed).await? })
}

async fn make_status_page(bed: &Bed) -> Result<()> {
    let part = json!({ "name": "Checkout", "monitors": [OUTAGE] });
    let page = json!({
        "name": "acme", "title": "Acme", "published": true, "host": "status.example.com",
        "groups": [{ "name": "Shop", "parts": [part] }],
    });
    bed.client.post::<Value>("status-pages", &page).await?;

    let update = json!({ "state": "looking", "text": "We are looking into it." });
    let post = json!({
        "page": "acme", "kind": "incident", "title": "Payments fail", "parts": ["Checkout"], "updates": [update],
    });
    bed.client.post::<Value>("status-posts", &post).await?;
    Ok(())
}

async fn subscribe(bed: &Bed) -> Result<()> {
    post_form(bed, "/status/acme/subscribe", &format!("address={SUBSCRIBER}")).await?;
    let path = poll_until("the subscriber is asked to confirm", WITHIN, async || {
        let mails = bed.receiver()?.emails()?;
        let mut words = mails.iter().flat_map(|mail| mail.text.split_whitespace());
        let link = words.find(|word| word.contains("/confirm/")).map(path_of).transpose()?;
        Ok(link.map_or(PollStatus::Pending(format!("{} mails", mails.len())), PollStatus::Ready))
    })
    .await?;
    // The link uses the page's custom domain, so its path lacks the `/status` prefix.
    post_form(bed, &format!("/status{path}"), "").await
}

async fn make_flow(bed: &Bed) -> Result<()> {
    let steps = json!([
        { "name": "first", "path": "/", "headers": { "authorization": "Bearer a-token" } },
        { "name": "second", "path": "/" },
    ]);
    let flow = json!({ "kind": "flow", "regions": REGIONS, "flow": { "steps": steps } });
    let monitor = bed.make_monitor("journey", "2s", flow).await?;
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;
    Ok(())
}

/// Creates a heartbeat monitor, pings it once and returns its ping path.
async fn make_job(bed: &Bed) -> Result<String> {
    let job = json!({ "name": "backup", "kind": "heartbeat", "target": "backup" });
    let job = bed.client.create_monitor(&job).await?;
    let path = ping_path(bed, &job).await?;
    post_form(bed, &path, "12 files").await?;
    Ok(path)
}

/// Returns the path of a heartbeat monitor's ping URL.
pub(super) async fn ping_path(bed: &Bed, monitor_id: &str) -> Result<String> {
    let heartbeat: Value = bed.client.get(&format!("monitors/{monitor_id}/heartbeat")).await?;
    path_of(&text(&heartbeat, "url")?)
}

/// Invites an admin and uses their API token to create a second token. Returns the admin's ID and
/// the second token.
async fn make_admin(bed: &Bed, email: &str) -> Result<(String, String)> {
    let invited = bed.client.post("people", &json!({ "email": email, "role": "admin" })).await?;
    let link = text(&invited, "invitation")?;
    let (_, token) = link.split_once('#').context("a link without a token")?;
    let joining = json!({ "token": token, "password": OWNER.1 });
    let session = bed.client.post("auth/join", &joining).await?;

    let bearer = |token| anyhow::Ok(Client::with_token(&bed.control_plane.url(), token)?);
    let mut token = text(&session, "access_token")?;
    let id = text(&bearer(token.clone())?.get("me").await?, "id")?;
    for name in ["laptop", "pipeline"] {
        let wanted = json!({ "name": format!("{name} of {email}"), "role": "admin" });
        token = text(&bearer(token)?.post("api-tokens", &wanted).await?, "token")?;
    }
    Ok((id, token))
}

/// Posts a form to a path outside the API, as a browser or cron job would.
pub async fn post_form(bed: &Bed, path: &str, form: &str) -> Result<()> {
    let client = reqwest::Client::builder().no_proxy().build()?;
    let request = client.post(format!("{}{path}", bed.control_plane.url())).body(form.to_owned());
    let request = request.header("content-type", "application/x-www-form-urlencoded");
    request.send().await?.error_for_status()?;
    Ok(())
}

fn path_of(url: &str) -> Result<String> {
    Ok(reqwest::Url::parse(url)?.path().to_owned())
}

pub(super) fn text(answer: &Value, field: &str) -> Result<String> {
    answer[field].as_str().map(str::to_owned).with_context(|| format!("no {field} in {answer}"))
}
