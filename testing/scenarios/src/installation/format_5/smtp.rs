//! An organisation's own SMTP settings, which are stored encrypted.

use crate::Testbed;
use crate::installation::{API_ROLE, RECORDED_TARGET_IP};
use anyhow::{Result, ensure};
use serde_json::{Value, json};

const PATH: &str = "organisation/smtp";
/// An organisation's settings only apply while `mail.smtp_url` has this value.
const DEFAULT_SMTP_URL: &str = "smtp://127.0.0.1:25";
/// Contains the text that the upgrade test searches for in the control plane's files.
const PASSWORD: &str = "a-token-for-smtp";

fn settings_without_password() -> Value {
    json!({
        "host": RECORDED_TARGET_IP,
        "port": 2465,
        "security": "tls",
        "username": "alerts",
        "from": "Acme <alerts@example.com>",
    })
}

pub(super) async fn create(testbed: &mut Testbed) -> Result<()> {
    restart_without_operator_server(testbed).await?;
    let mut settings = settings_without_password();
    settings["password"] = json!(PASSWORD);
    testbed.client.put::<Value>(PATH, &settings).await?;
    restart_with_operator_server(testbed).await
}

/// Checks that the settings can still be decrypted, and that they include a password.
pub(super) async fn check(testbed: &mut Testbed) -> Result<()> {
    restart_without_operator_server(testbed).await?;
    let expected = settings_without_password();
    let stored: Value = testbed.client.get(PATH).await?;
    for (field, value) in expected.as_object().into_iter().flatten() {
        ensure!(stored[field] == *value, "the SMTP {field} should be {value}: {stored}");
    }

    // The API only accepts a username without a password if it can reuse the stored password.
    testbed.client.put::<Value>(PATH, &expected).await?;
    restart_with_operator_server(testbed).await
}

/// Runs only the API, so that no email is sent to the default or the recorded server.
async fn restart_without_operator_server(testbed: &mut Testbed) -> Result<()> {
    restart(testbed, DEFAULT_SMTP_URL, Some(API_ROLE)).await
}

async fn restart_with_operator_server(testbed: &mut Testbed) -> Result<()> {
    let smtp_url = format!("smtp://{}", testbed.receiver()?.smtp_address());
    restart(testbed, &smtp_url, None).await
}

async fn restart(testbed: &mut Testbed, smtp_url: &str, roles: Option<&str>) -> Result<()> {
    testbed.control_plane.terminate().await?;
    testbed.control_plane.set_env("HYPERVERGE_MAIL__SMTP_URL", smtp_url);
    testbed.control_plane.set_roles(roles);
    testbed.control_plane.start().await
}
