//! `hyperverge-e2e` runs scenarios against released binaries for `scripts/campaigns/released`, and
//! generates the command reference. Each `Command` variant is one task.

use anyhow::Result;
use clap::{Parser, Subcommand};
use hyperverge_cli::fleet::Binaries;
use hyperverge_e2e::installation::{self, RECORDED_TARGET_IP, REGIONS, SETTINGS};
use hyperverge_e2e::{Deployment, Testbed, TestbedConfig, contract, upgrade};
use std::path::{Path, PathBuf};

#[derive(Debug, Parser)]
#[command(about)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Upgrade an installation from the binaries in RELEASED to those in HYPERVERGE_TEST_BIN_DIR.
    Upgrade { released: PathBuf },
    /// Create an installation with the binaries in RELEASED and save it to FOLDER.
    Record {
        released: PathBuf,
        folder: PathBuf,
        /// Use the PostgreSQL server at HYPERVERGE_TEST_POSTGRES_URL instead of SQLite.
        #[arg(long)]
        postgres: bool,
        /// The storage format version of the released binaries.
        #[arg(long)]
        format: u8,
    },
    /// Print the subcommands and flags of the binaries in FOLDER.
    Flags { folder: PathBuf },
    /// Update the command reference from the binaries in FOLDER.
    Commands { folder: PathBuf },
}

#[tokio::main]
#[expect(clippy::print_stdout, reason = "a command line speaks to its terminal")]
async fn main() -> Result<()> {
    match Arguments::parse().command {
        Command::Upgrade { released } => upgrade::upgrade(&released).await,
        Command::Record { released, folder, postgres, format } => {
            record_installation(&released, &folder, postgres, format).await
        }
        Command::Commands { folder } => {
            Ok(std::fs::write(contract::COMMANDS_PAGE, contract::render_commands_page(&folder)?)?)
        }
        Command::Flags { folder } => {
            for line in contract::describe_cli(&folder)? {
                println!("{line}");
            }
            Ok(())
        }
    }
}

async fn record_installation(
    released_dir: &Path,
    output_dir: &Path,
    postgres: bool,
    format: u8,
) -> Result<()> {
    let setup = TestbedConfig {
        regions: REGIONS.to_vec(),
        control_plane_env: SETTINGS.to_vec(),
        deployment: if postgres { Deployment::Postgres } else { Deployment::Sqlite },
        binaries: Some(Binaries::in_dir(released_dir)?),
        target_ip: Some(RECORDED_TARGET_IP),
        ..TestbedConfig::default()
    };
    let mut testbed = Testbed::start(setup).await?;

    installation::populate(&testbed).await?;
    let credentials = match format {
        1 => None,
        _ => Some(installation::populate_format_2(&testbed).await?),
    };
    let enrollment_token =
        if format >= 4 { Some(installation::populate_format_4(&mut testbed).await?) } else { None };
    let format_5_secrets =
        if format >= 5 { Some(installation::populate_format_5(&mut testbed).await?) } else { None };
    if format >= 6 {
        installation::populate_format_6(&testbed).await?;
    }
    // Add the data for storage format 3 last, because it includes an alert escalation that must
    // still be in progress when the control plane stops.
    if format >= 3 {
        installation::populate_format_3(&testbed).await?;
    }

    installation::pack(&mut testbed, credentials, enrollment_token, format_5_secrets, output_dir)
        .await?;
    testbed.finish().await
}
