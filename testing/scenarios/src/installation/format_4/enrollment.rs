//! A long-lived enrolment token that was created with an install command.
//!
//! Version 0.4.0 wrote the whole command, including the token, to the audit log. An upgrade must
//! remove the token from the database without revoking it.

use crate::installation::REGIONS;
use crate::installation::api::{TIMEOUT, list_items};
use crate::installation::format_2::string_field;
use crate::testbed::{self, TestbedConfig};
use crate::{Testbed, database, search};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::fleet::Agent;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_protocol::token::EnrollmentToken;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const REGION: &str = REGIONS[0];
/// A token ends with its secret. Searching for only this many characters also finds partial copies.
const SECRET_SUFFIX_LEN: usize = 40;

/// An enrolment token of a recorded installation.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RecordedToken {
    id: String,
    token: String,
}

impl RecordedToken {
    /// Restarts the control plane with an agent package, which install commands require, and
    /// creates the token.
    pub(super) async fn create(testbed: &mut Testbed) -> Result<Self> {
        let packages = tempfile::tempdir()?;
        std::fs::write(packages.path().join("hyperverge-agent_0.4.0-1_amd64.deb"), "placeholder")?;
        let directory = packages.path().display().to_string();
        testbed.control_plane.terminate().await?;
        testbed.control_plane.set_env("HYPERVERGE_SERVER__AGENT_PACKAGES", &directory);
        testbed.control_plane.start().await?;

        let request =
            json!({ "region": REGION, "uses": 100, "ephemeral": true, "expires_in": "365d" });
        let response: Value = testbed.client.post("enrollment-tokens", &request).await?;
        let token = string_field(&response, "token")?;
        let command = string_field(&response, "install_line")?;
        ensure!(command.contains(&token), "the install command has no token: {command}");
        Ok(Self { id: string_field(&response, "id")?, token })
    }

    /// Returns the SQLite files or PostgreSQL tables that contain the token in plain text.
    pub async fn find_in_database(&self, testbed: &Testbed) -> Result<Vec<String>> {
        if let Some(postgres) = &testbed.postgres {
            return postgres.tables_containing(self.secret_suffix()).await;
        }
        let database = testbed.control_plane.database_path();
        let directory = database.parent().context("the database has no parent directory")?;
        let (_, files) = search::find_files_containing(directory, self.secret_suffix())?;
        Ok(files.iter().map(|file| file.display().to_string()).collect())
    }

    /// Moves the token's expiry to the year 2100.
    ///
    /// The API limits a token's lifetime to 366 days, but the recording is used for longer. Call
    /// this before the scheduler starts, because it deletes expired tokens.
    pub async fn extend_expiry(&self, testbed: &Testbed) -> Result<()> {
        // All other recorded tokens are single-use.
        const SQL: &str = "UPDATE enrollment_tokens SET expires_at = 4102444800000 WHERE uses > 1";
        match &testbed.postgres {
            Some(postgres) => postgres.run_script(SQL).await,
            None => database::execute(&testbed.control_plane.database_path(), SQL).await,
        }
    }

    /// Checks that the token's secret was removed from the database and the audit log, while its
    /// audit entry was kept.
    pub(super) async fn check_scrubbed(&self, testbed: &Testbed) -> Result<()> {
        poll_until("the enrolment token is removed from the database", TIMEOUT, async || {
            let locations = self.find_in_database(testbed).await?;
            Ok(if locations.is_empty() {
                PollStatus::Ready(())
            } else {
                PollStatus::Pending(format!("found in {locations:?}"))
            })
        })
        .await?;

        let entry_path = format!("audit-log?subject={}", self.id);
        for path in [entry_path.as_str(), "audit-log/export", "audit-log/export?format=csv"] {
            let response = testbed.client.get_text(path).await?;
            ensure!(response.contains(&self.id), "{path} has lost the token's entry");
            ensure!(!response.contains(self.secret_suffix()), "{path} still contains the token");
        }

        // The comparison with the recorded API responses covers the entry's other fields.
        let entries = list_items(testbed, &entry_path).await?;
        let changes = &entries.first().context("the token has no audit entry")?["changes"];
        ensure!(
            changes["region"] == json!([null, REGION]),
            "the audit entry is damaged: {changes}"
        );
        Ok(())
    }

    /// Checks that a new agent can still enrol with the token.
    pub(super) async fn check_enrols_agent(&self, testbed: &Testbed) -> Result<()> {
        // The token contains the addresses that the control plane had during the recording.
        let mut token = EnrollmentToken::parse(&self.token)?;
        token.addresses = vec![testbed.control_plane.link_address()];
        token.url = None;

        let directory = tempfile::tempdir()?;
        let workspace = testbed::build_workspace(&TestbedConfig::default(), directory.path())?;
        Agent::enrol(&workspace, REGION, &token.to_text()).await?;
        Ok(())
    }

    fn secret_suffix(&self) -> &str {
        &self.token[self.token.len().saturating_sub(SECRET_SUFFIX_LEN)..]
    }
}
