//! The `hyperverge import` command, which converts other tools' monitors, API descriptions, URL
//! lists and curl commands into files for `apply`.
//!
//! | Step | Modules |
//! |---|---|
//! | Read a document and the files it references | `source` |
//! | Restore the options of the previous import into the directory | `state`, `identity` |
//! | Apply API changes while preserving manual edits | `update`, `merge`, `safeguards`, `text` |
//! | Find moved files, and replace the files of other formats | `locate`, `overwrite` |
//! | Test the new monitors | `trial` |
//! | Write the files and the report | `output`, `credentials`, `named_secrets`, `report` |

mod command;
mod credentials;
mod identity;
mod locate;
mod merge;
mod named_secrets;
mod output;
mod overwrite;
mod report;
mod safeguards;
mod source;
mod state;
mod text;
mod trial;
mod update;

use anyhow::Context;
use anyhow::{Result, ensure};
use command::{DestinationArgs, IncrementalArgs};
use hyperverge_import::{ImportOutput, curl, disk, openapi, postman, urls};
use hyperverge_platform::text::decode;
use identity::ApiIdentity;
use serde::Serialize;
use serde::de::DeserializeOwned;
use state::ImportState;

pub use command::Command;

pub(crate) async fn run(command: Command) -> Result<()> {
    let (imported, destination) = match command {
        Command::UptimeKuma { file, destination } => (disk::uptime_kuma(&file).await?, destination),
        Command::Gatus { paths, destination } => (disk::import_gatus(&paths)?, destination),
        Command::Openstatus { file, destination } => (disk::import_openstatus(&file)?, destination),
        Command::Blackbox { path, more, destination } => {
            (disk::import_blackbox(&[vec![path], more].concat())?, destination)
        }
        Command::Curl { options, destination } => (curl::import(&options)?, destination),
        Command::Urls { file, destination } => {
            let name = file.to_string_lossy();
            let list = decode(&source::read_bytes(&file)?)
                .with_context(|| format!("cannot read {name}"))?;
            (urls::convert(&list, &name)?, destination)
        }
        Command::Openapi { file, options, mut destination } => {
            let (root, location) = source::load_document(&file).await?;
            destination.confirm.extend(options.base_url.clone());
            let identity =
                ApiIdentity::new("openapi", openapi::title(&root), &file, options.prefix.clone());
            return import_incrementally(identity, &options, destination, |merged_options| {
                openapi::convert(&root, location.as_ref(), merged_options)
            })
            .await;
        }
        Command::Postman { file, options, mut destination } => {
            ensure!(!file.is_dir(), "{} is a directory. {}", file.display(), postman::EXPORT_HINT);
            let root = disk::read_document(&file)?;
            destination.confirm.extend(options.values.iter().map(|(_, value)| value.clone()));
            let identity = ApiIdentity::new(
                "postman",
                postman::title(&root),
                &file.to_string_lossy(),
                options.prefix.clone(),
            );
            return import_incrementally(identity, &options, destination, |merged_options| {
                let environments =
                    merged_options.environments.iter().map(|file| disk::read_document(file));
                postman::convert(&root, &environments.collect::<Result<Vec<_>>>()?, merged_options)
            })
            .await;
        }
    };
    import_once(&imported, &destination).await
}

async fn import_once(imported: &ImportOutput, destination: &DestinationArgs) -> Result<()> {
    report::print(imported, destination.full_report)?;
    let dir = destination.output_dir.as_deref();
    let files = overwrite::plan_files(imported, dir);
    if !destination.test_run {
        return output::write(imported, files, destination);
    }

    let mut files: Vec<_> = files.collect();
    trial::run(&mut files, destination).await?;
    output::write(imported, files, destination)
}

/// Converts using the options saved by the previous import into the directory, and updates that
/// import's files.
async fn import_incrementally<T: Serialize + DeserializeOwned>(
    identity: ApiIdentity,
    cli_options: &T,
    IncrementalArgs { destination, confirm }: IncrementalArgs,
    convert: impl FnOnce(&T) -> Result<ImportOutput>,
) -> Result<()> {
    let Some(dir) = &destination.output_dir else {
        return import_once(&convert(cli_options)?, &destination).await;
    };

    let identity = identity.relative_to(dir);
    let mut state = ImportState::load(dir, &identity)?;
    let imported = convert(&state.merge_options(cli_options)?)?;
    report::print(&imported, destination.full_report)?;
    state.update_identity(identity, &imported, &confirm)?;
    state.save_allowed_writes(&imported);

    let mut files = update::plan_files(dir, &mut state, &imported);
    trial::run(&mut files, &destination).await?;
    state.record_test_results(&files);
    output::write(&imported, files, &destination)?;
    state.write(&imported)
}
