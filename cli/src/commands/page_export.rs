//! The `hyperverge status-pages export` command, which writes a status page as static files for
//! hosting elsewhere.

use super::page_options::read_password;
use crate::client::{Client, ClientError};
use crate::print;
use crate::session::{client, not_found};
use anyhow::{Context, Result, bail};
use reqwest::StatusCode;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Suffixes of the files that are exported alongside `index.html`.
const FORMS: [&str; 4] = [".json", ".atom", ".svg", ".shields.json"];
/// How often `--watch` re-exports the page.
const EVERY: Duration = Duration::from_secs(15);

#[derive(Debug, clap::Args)]
pub struct ExportOptions {
    name: String,
    folder: PathBuf,
    /// Re-export the page every 15 seconds until you press Ctrl-C.
    #[arg(short, long)]
    watch: bool,
    /// File containing the page's password, or `-` for standard input. The exported files aren't
    /// password protected.
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

pub(super) async fn export(options: ExportOptions) -> Result<()> {
    let ExportOptions { name, folder, watch, password_file } = options;
    let password = password_file.as_deref().map(read_password).transpose()?;
    if password.is_some() {
        print::aside("Warning: no password protects these files; the host that serves them must");
    }

    let client = client()?;
    std::fs::create_dir_all(&folder).with_context(|| format!("making {}", folder.display()))?;
    loop {
        match write_all(&client, (&name, password.as_deref()), &folder).await {
            Ok(()) if !watch => {
                print::line(&format!("{name}: written into {}", folder.display()));
                return Ok(());
            }
            Ok(()) => {}
            // Keep the last successful export, which shows when it was generated.
            Err(error) if watch => print::line(&format!("{name}: {error:#}")),
            Err(error) => return Err(error),
        }
        tokio::time::sleep(EVERY).await;
    }
}

async fn write_all(
    client: &Client,
    (name, password): (&str, Option<&str>),
    folder: &Path,
) -> Result<()> {
    let mut files = vec![
        ("status.css".to_owned(), "status.css".to_owned()),
        ("status.js".to_owned(), "status.js".to_owned()),
    ];
    files.extend(FORMS.map(|form| (format!("{name}{form}"), format!("{name}{form}"))));
    files.push((name.to_owned(), "index.html".to_owned()));

    let mut texts = Vec::new();
    for (from, to) in files {
        match client.page(&format!("/status/{from}"), password).await {
            Err(ClientError::Problem { status: StatusCode::UNAUTHORIZED, .. }) => {
                bail!("this page needs its present password in --password-file");
            }
            Err(ClientError::Problem { status: StatusCode::NOT_FOUND, .. }) => {
                return Err(not_found(&format!("no published status page is called {name}")).into());
            }
            text => texts.push((to, text?)),
        }
    }

    for (to, text) in texts {
        // Replace each file with an atomic rename, so that visitors never see a partial file.
        let (draft, file) = (folder.join(format!(".{to}.new")), folder.join(&to));
        std::fs::write(&draft, text)
            .and_then(|()| std::fs::rename(&draft, &file))
            .with_context(|| format!("writing {}", file.display()))?;
    }
    Ok(())
}
