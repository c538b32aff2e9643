//! `hyperverge import`: converts monitors of other programs, descriptions of APIs, lists of URLs and
//! curl commands to files for `apply`.
//!
//! | step | module |
//! |---|---|
//! | read a document and the files that it names | `source` |
//! | take the choices of the last import into the folder | `state` |
//! | follow the API, and keep what people have edited | `update`, `merge`, `text` |
//! | check the new monitors | `trial` |
//! | write the files and the report | `output` |

mod merge;
mod output;
mod source;
mod state;
mod text;
mod trial;
mod update;

use anyhow::Result;
use hyperverge_import::{Imported, curl, decoded, disk, openapi, postman, urls};
use serde::Serialize;
use serde::de::DeserializeOwned;
use state::{Identity, State};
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
    into: Option<PathBuf>,
    /// Check each new monitor once, and write those that fail as paused. It needs a control plane.
    #[arg(long = "try")]
    tries: bool,
}

/// Where to write an import that can be repeated.
#[derive(Debug, clap::Args)]
pub struct Repeatable {
    #[command(flatten)]
    into: Into,
    /// Accept a server or token URL that the last import into this folder did not have.
    #[arg(long, value_name = "URL", requires = "into")]
    confirm: Vec<String>,
}

pub(crate) async fn run(command: Command) -> Result<()> {
    let (imported, into) = match command {
        Command::UptimeKuma { file, into } => (disk::uptime_kuma(&file).await?, into),
        Command::Gatus { paths, into } => (disk::gatus(&paths)?, into),
        Command::Openstatus { file, into } => (disk::openstatus(&file)?, into),
        Command::Blackbox { path, more, into } => {
            (disk::blackbox(&[vec![path], more].concat())?, into)
        }
        Command::Curl { options, into } => (curl::read(&options)?, into),
        Command::Urls { file, into } => {
            (urls::convert(&decoded(&source::bytes(&file)?), &file.to_string_lossy())?, into)
        }
        Command::Openapi { file, options, mut into } => {
            let (root, location) = source::document(&file).await?;
            into.confirm.extend(options.base_url.clone());
            let identity =
                Identity::new("openapi", openapi::title(&root), &file, options.prefix.clone());
            return repeat(identity, &options, into, |it| {
                openapi::convert(&root, location.as_ref(), it)
            })
            .await;
        }
        Command::Postman { file, options, mut into } => {
            let root = disk::document(&file)?;
            into.confirm.extend(options.values.iter().map(|(_, value)| value.clone()));
            let identity = Identity::new(
                "postman",
                postman::title(&root),
                &file.to_string_lossy(),
                options.prefix.clone(),
            );
            return repeat(identity, &options, into, |it| {
                let environments = it.environments.iter().map(|file| disk::document(file));
                postman::convert(&root, &environments.collect::<Result<Vec<_>>>()?, it)
            })
            .await;
        }
    };
    once(&imported, &into).await
}

async fn once(imported: &Imported, into: &Into) -> Result<()> {
    output::report(imported)?;
    let mut files = output::files(imported, into.into.as_deref());
    trial::run(&mut files, into).await?;
    output::write(imported, &files, into.into.as_deref())
}

/// Converts with the choices of the last import into the folder, and changes its files.
async fn repeat<T: Serialize + DeserializeOwned>(
    identity: Identity,
    given: &T,
    Repeatable { into, confirm }: Repeatable,
    convert: impl FnOnce(&T) -> Result<Imported>,
) -> Result<()> {
    let Some(folder) = &into.into else { return once(&convert(given)?, &into).await };
    let mut state = State::read(folder, &identity)?;
    let imported = convert(&state.choose(given)?)?;
    output::report(&imported)?;
    state.follow(identity, &imported, &confirm)?;
    let mut files = update::files(folder, &mut state, &imported);
    trial::run(&mut files, &into).await?;
    state.note_trials(&files);
    output::write(&imported, &files, Some(folder))?;
    state.write()
}
