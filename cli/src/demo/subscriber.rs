//! Simulates a customer who subscribes to the status page by submitting its form and following the
//! confirmation link.

use crate::client::connections;
use anyhow::{Context, Result};
use reqwest::header::CONTENT_TYPE;
use std::path::Path;
use std::time::Duration;

const FORM: &str = "address=customer%40example.com";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Subscribes to the status page at `page_url`. The confirmation email is already in `mail_dir` by
/// the time the form request returns.
pub(super) async fn subscribe(page: &str, mail_folder: &Path) -> Result<()> {
    let http = connections(page, REQUEST_TIMEOUT)?;
    let form = http.post(format!("{page}/subscribe")).body(FORM);
    let form = form.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    form.send().await?.error_for_status()?;

    let start = format!("{page}/confirm/");
    let mut mails = std::fs::read_dir(mail_folder)?.flatten();
    let link = mails.find_map(|mail| link(&std::fs::read_to_string(mail.path()).ok()?, &start));
    http.post(link.context("no mail has the link that confirms")?)
        .send()
        .await?
        .error_for_status()?;
    Ok(())
}

/// Returns the first link that starts with `prefix`, after rejoining lines split by
/// quoted-printable encoding.
fn link(mail: &str, start: &str) -> Option<String> {
    let text = mail.replace("=\r\n", "");
    text.split_whitespace().find(|word| word.starts_with(start)).map(str::to_owned)
}
