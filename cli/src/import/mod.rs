//! `hyperverge import`: converts monitors of other programs, OpenAPI documents and curl commands to
//! files for `apply`.

mod output;

use anyhow::Result;
use hyperverge_import::{curl, disk, openapi};
use std::path::PathBuf;

/// What to import from.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Convert a backup (JSON) or the database (kuma.db) of Uptime Kuma.
    UptimeKuma {
        file: PathBuf,
        #[command(flatten)]
        into: Into,
    },
    /// Convert a configuration of Gatus.
    Gatus {
        /// Files or folders, also with Helm values or ConfigMaps.
        #[arg(required = true, value_name = "PATH")]
        paths: Vec<PathBuf>,
        #[command(flatten)]
        into: Into,
    },
    /// Convert a file of the openstatus command line.
    Openstatus {
        file: PathBuf,
        #[command(flatten)]
        into: Into,
    },
    /// Convert the modules of blackbox_exporter, and the Prometheus configuration that uses them.
    Blackbox {
        /// A file or folder, also with Helm values, ConfigMaps or Probe resources.
        path: PathBuf,
        /// More of them, such as the configuration of Prometheus.
        more: Vec<PathBuf>,
        #[command(flatten)]
        into: Into,
    },
    /// Write a monitor for each GET operation of a Swagger 2.0, OpenAPI 3.0 or 3.1 document.
    Openapi {
        #[command(flatten)]
        options: openapi::Options,
        #[command(flatten)]
        into: Into,
    },
    /// Write a monitor for a curl command, such as one that a browser has copied.
    Curl {
        #[command(flatten)]
        options: curl::Options,
        #[command(flatten)]
        into: Into,
    },
}

/// Where to write the files.
#[derive(Debug, clap::Args)]
pub struct Into {
    /// Write a file for each monitor into this folder, instead of printing all.
    #[arg(long, value_name = "FOLDER")]
    into: Option<PathBuf>,
}

pub(crate) async fn run(command: Command) -> Result<()> {
    let (imported, into) = match command {
        Command::UptimeKuma { file, into } => (disk::uptime_kuma(&file).await?, into),
        Command::Gatus { paths, into } => (disk::gatus(&paths)?, into),
        Command::Openstatus { file, into } => (disk::openstatus(&file)?, into),
        Command::Blackbox { path, more, into } => {
            (disk::blackbox(&[vec![path], more].concat())?, into)
        }
        Command::Openapi { options, into } => (openapi::read(&options)?, into),
        Command::Curl { options, into } => (curl::read(&options)?, into),
    };
    output::write(&imported, into.into.as_deref())
}
