//! The `hyperverge status-pages export` command, which writes a status page as static files for
//! hosting elsewhere.

use super::page_expiry::{PageFile, expired_files};
use super::page_options::read_password;
use crate::client::{Client, ClientError};
use crate::print;
use crate::session::{client, not_found};
use anyhow::{Context, Result, bail};
use hyperverge_platform::atomic_file;
use reqwest::StatusCode;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Suffixes of the files that are exported alongside `index.html`.
const FILE_SUFFIXES: [&str; 4] = [".json", ".atom", ".svg", ".shields.json"];
/// How often `--watch` re-exports the page.
const WATCH_INTERVAL: Duration = Duration::from_secs(15);

#[derive(Debug, clap::Args)]
pub(crate) struct ExportOptions {
    /// Name of the status page.
    name: String,
    /// Directory to write the files to.
    #[arg(value_name = "DIRECTORY")]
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
        print::stderr_line(
            "Warning: the exported files aren't password protected. Restrict access on your web server.",
        );
    }

    let client = client()?;
    std::fs::create_dir_all(&folder)
        .with_context(|| format!("could not create {}", folder.display()))?;
    loop {
        let result = export_once(&client, &name, password.as_deref(), &folder).await;
        if result.is_err()
            && let Some(files) = expired_files(&folder, &name)
        {
            print::stderr_line(&match write_files(&folder, files) {
                Ok(()) => format!("{name}: marked the previous export as out of date"),
                Err(error) => format!("{name}: {error:#}"),
            });
        }

        match result {
            Ok(()) if !watch => {
                print::line(&format!("{name}: exported to {}", folder.display()));
                return Ok(());
            }
            Ok(()) => {}
            Err(error) if watch => print::line(&format!("{name}: {error:#}")),
            Err(error) => return Err(error),
        }
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

async fn export_once(
    client: &Client,
    name: &str,
    password: Option<&str>,
    dir: &Path,
) -> Result<()> {
    let mut files = vec![
        ("status.css".to_owned(), "status.css".to_owned()),
        ("status.js".to_owned(), "status.js".to_owned()),
    ];
    files
        .extend(FILE_SUFFIXES.map(|suffix| (format!("{name}{suffix}"), format!("{name}{suffix}"))));
    files.push((name.to_owned(), "index.html".to_owned()));

    let mut downloads = Vec::new();
    for (url_path, file_name) in files {
        match client.get_public_page(&format!("/status/{url_path}"), password).await {
            Err(ClientError::Problem { status: StatusCode::UNAUTHORIZED, .. }) => {
                bail!(
                    "this page is password protected; pass its current password with --password-file"
                );
            }
            Err(ClientError::Problem { status: StatusCode::NOT_FOUND, .. }) => {
                return Err(not_found(&format!("no published status page is named {name}")).into());
            }
            // Subscribing needs the control plane, so replace the relative link with the absolute one.
            Ok(html) if file_name == "index.html" => {
                let relative_link = format!("href=\"{name}/subscribe\" data-href=");
                downloads.push(PageFile {
                    name: file_name,
                    text: html.replace(&relative_link, "href="),
                });
            }
            result => downloads.push(PageFile { name: file_name, text: result? }),
        }
    }
    write_files(dir, downloads)
}

fn write_files(dir: &Path, files: Vec<PageFile>) -> Result<()> {
    for PageFile { name: file_name, text } in files {
        // Visitors must never see a partial file, and the web server runs as another user.
        let file = dir.join(&file_name);
        atomic_file::replace_with(&file, atomic_file::SHARED, |file| {
            file.write_all(text.as_bytes())
        })
        .with_context(|| format!("could not write {}", file.display()))?;
    }
    Ok(())
}
