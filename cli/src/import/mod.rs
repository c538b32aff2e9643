//! The `hyperverge import` command, which converts other tools' monitors, API descriptions, URL
//! lists and curl commands into files for `apply`.
//!
//! | Step | Modules |
//! |---|---|
//! | Read a document and the files it references | `source` |
//! | Restore the options of the previous import into the directory | `state`, `identity` |
//! | Apply API changes while preserving manual edits | `update`, `merge`, `text` |
//! | Test the new monitors | `trial` |
//! | Write the files and the report | `output` |

mod command;
mod identity;
mod merge;
mod output;
mod source;
mod state;
mod text;
mod trial;
mod update;

use anyhow::Result;
use command::{Into, Repeatable};
use hyperverge_import::{ImportOutput, curl, decode_text, disk, openapi, postman, urls};
use identity::Identity;
use serde::Serialize;
use serde::de::DeserializeOwned;
use state::State;

pub use command::Command;

pub(crate) async fn run(command: Command) -> Result<()> {
    let (imported, into) = match command {
        Command::UptimeKuma { file, into } => (disk::uptime_kuma(&file).await?, into),
        Command::Gatus { paths, into } => (disk::import_gatus(&paths)?, into),
        Command::Openstatus { file, into } => (disk::import_openstatus(&file)?, into),
        Command::Blackbox { path, more, into } => {
            (disk::import_blackbox(&[vec![path], more].concat())?, into)
        }
        Command::Curl { options, into } => (curl::import(&options)?, into),
        Command::Urls { file, into } => {
            (urls::convert(&decode_text(&source::bytes(&file)?), &file.to_string_lossy())?, into)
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
            let root = disk::read_document(&file)?;
            into.confirm.extend(options.values.iter().map(|(_, value)| value.clone()));
            let identity = Identity::new(
                "postman",
                postman::title(&root),
                &file.to_string_lossy(),
                options.prefix.clone(),
            );
            return repeat(identity, &options, into, |it| {
                let environments = it.environments.iter().map(|file| disk::read_document(file));
                postman::convert(&root, &environments.collect::<Result<Vec<_>>>()?, it)
            })
            .await;
        }
    };
    once(&imported, &into).await
}

async fn once(imported: &ImportOutput, into: &Into) -> Result<()> {
    output::report(imported)?;
    let mut files = output::files(imported, into.into.as_deref());
    trial::run(&mut files, into).await?;
    output::write(imported, &files, into.into.as_deref())
}

/// Converts using the options saved by the previous import into the directory, and updates that
/// import's files.
async fn repeat<T: Serialize + DeserializeOwned>(
    identity: Identity,
    given: &T,
    Repeatable { into, confirm }: Repeatable,
    convert: impl FnOnce(&T) -> Result<ImportOutput>,
) -> Result<()> {
    let Some(folder) = &into.into else { return once(&convert(given)?, &into).await };

    let identity = identity.seen_from(folder);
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
