//! Applies `--data`, the data directory of `hyperverge one-host`.

use super::{InvalidSetting, Secret, SettingSources, Settings};
use crate::one_host::{DATABASE_FILE, SingleHostSetup};
use hyperverge_platform::directories::DEFAULT_DATA_DIR;
use std::path::Path;

/// Makes `dir` the default location of the database.
///
/// A database that already exists in a custom directory takes precedence over `database.url`, so
/// that an installation never loses its accounts and monitors to a stray setting. Returns any
/// error from [`check_database`].
pub(super) fn apply(
    dir: &Path,
    settings: &mut Settings,
    sources: &mut SettingSources,
) -> Option<InvalidSetting> {
    settings.one_host_dir = Some(dir.to_owned());
    if dir == Path::new(DEFAULT_DATA_DIR) {
        return None;
    }

    let database = dir.join(DATABASE_FILE);
    if sources.is_set("database.url") {
        let existing = database.canonicalize().ok()?;
        if settings.sqlite_file().and_then(|file| file.canonicalize().ok()) == Some(existing) {
            return None;
        }
        sources.warnings.push(format!(
            "{}: database.url is ignored, because --data already contains a database; to switch, \
             stop HyperVerge and move {} away",
            sources.location("database.url"),
            database.display()
        ));
    }
    settings.database.url = Secret::new(format!("sqlite://{}", database.display()));
    sources.record("database.url", "--data");
    check_database(settings, &database)
}

/// Returns an error if `--data` would create an empty database for an installation that has one
/// elsewhere. The empty database would take precedence from then on.
fn check_database(settings: &Settings, database: &Path) -> Option<InvalidSetting> {
    let marker = SingleHostSetup::detect(settings)?.external_database_marker();
    (!database.exists() && marker.exists()).then(|| InvalidSetting {
        location: "--data".to_owned(),
        key: "database.url",
        rule: format!(
            "must be set, because this installation keeps its database elsewhere; to start with an \
             empty database instead, delete {}",
            marker.display()
        ),
    })
}
