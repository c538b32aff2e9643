//! The `hyperverge backups` commands.

use crate::print;
use crate::session::{Output, client};
use anyhow::Result;
use hyperverge_api_types::{BackupConfirmation, BackupPassphrase, BackupPrecaution};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum BackupsCommand {
    /// Print the generated passphrase, which you need to restore a backup on another host.
    Passphrase(Output),
    /// Confirm a precaution, which completes its item in `readiness`.
    Confirm { precaution: Precaution },
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub(crate) enum Precaution {
    /// You have stored the passphrase outside the control plane's host.
    Passphrase,
    /// You regularly copy the backups to another host.
    Copy,
}

impl BackupsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        let client = client()?;
        match self {
            Self::Passphrase(output) => {
                let response: Value = client.post("backups/passphrase", &json!({})).await?;
                output.print(&response, |body: &BackupPassphrase| print::line(&body.passphrase))?;
                print::stderr_line(
                    "Store this passphrase outside the control plane's host, then run \
                     `hyperverge backups confirm passphrase`.",
                );
            }
            Self::Confirm { precaution } => {
                let (precaution, claim) = match precaution {
                    Precaution::Passphrase => {
                        (BackupPrecaution::Passphrase, "the passphrase is stored")
                    }
                    Precaution::Copy => (BackupPrecaution::Copy, "backups are copied"),
                };
                let request = BackupConfirmation { precaution };
                client.post::<IgnoredAny>("backups/confirm", &request).await?;
                print::line(&format!("Confirmed that {claim} elsewhere."));
            }
        }
        Ok(())
    }
}
