//! The arguments of `hyperverge import`.

use hyperverge_import::{curl, openapi, postman};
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
        /// The document, as JSON or YAML: a file or a URL.
        file: String,
        #[command(flatten)]
        options: openapi::Options,
        #[command(flatten)]
        into: Repeatable,
    },
    /// Write monitors and flows for the requests of a Postman collection. No script is run.
    Postman {
        /// The collection, of version 2.1.
        file: PathBuf,
        #[command(flatten)]
        options: postman::Options,
        #[command(flatten)]
        into: Repeatable,
    },
    /// Write a monitor for each URL of a plain list or a CSV file.
    Urls {
        /// `-` is standard input.
        file: PathBuf,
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
    pub(super) into: Option<PathBuf>,
    /// Check each new monitor once, and write those that fail as paused. It needs a control plane.
    #[arg(long = "try")]
    pub(super) tries: bool,
}

/// Where to write an import that can be repeated.
#[derive(Debug, clap::Args)]
pub struct Repeatable {
    #[command(flatten)]
    pub(super) into: Into,
    /// Accept a server or token URL that the last import into this folder did not have.
    #[arg(long, value_name = "URL", requires = "into")]
    pub(super) confirm: Vec<String>,
}
