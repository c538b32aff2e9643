//! `hyperverge import`: converts monitors of other programs, OpenAPI documents and curl commands to
//! files for `apply`.
//!
//! | step | module |
//! |---|---|
//! | read a file | `file` |
//! | read one entry into a struct, and list the keys that are left over | `loose` |
//! | build its `MonitorSpec` | the module of its format, with `draft` |
//! | make it valid | `valid` |
//! | name it, and write it without defaults | `imported`, `resource` |
//!
//! To convert one more option, add its field to the format's struct, and use it.

mod blackbox;
mod curl;
mod draft;
mod file;
mod gatus;
mod imported;
mod loose;
mod oauth2;
mod openapi;
mod openstatus;
mod resource;
#[cfg(test)]
mod tests;
mod uptime_kuma;
mod valid;

use crate::print;
use crate::session::yaml;
use anyhow::{Context, Result};
use file::document;
use imported::Imported;
use std::collections::BTreeSet;
use std::io::Write;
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
        file: PathBuf,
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
        modules: PathBuf,
        prometheus: PathBuf,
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
        Command::UptimeKuma { file, into } => (uptime_kuma::read(&file).await?, into),
        Command::Gatus { file, into } => (gatus::convert(&document(&file)?), into),
        Command::Openstatus { file, into } => (openstatus::convert(&document(&file)?), into),
        Command::Blackbox { modules, prometheus, into } => {
            (blackbox::convert(&document(&modules)?, &document(&prometheus)?), into)
        }
        Command::Openapi { options, into } => (openapi::read(&options)?, into),
        Command::Curl { options, into } => (curl::read(&options)?, into),
    };
    write(&imported, &into)?;
    report(&imported);
    Ok(())
}

fn write(imported: &Imported, into: &Into) -> Result<()> {
    let monitors = imported.monitors.iter().map(|one| (one.spec.name.clone(), resource::of(one)));
    let pages = imported.pages.iter();
    let pages = pages.map(|page| (format!("status-page-{}", page.name), resource::of_page(page)));
    for (name, resource) in monitors.chain(pages) {
        let text = yaml(&resource);
        let Some(folder) = &into.into else {
            print::text(&format!("---\n{text}"));
            continue;
        };
        let file = folder.join(format!("{name}.yaml"));
        std::fs::create_dir_all(folder)
            .and_then(|()| std::fs::write(&file, text))
            .with_context(|| format!("writing {}", file.display()))?;
    }
    Ok(())
}

/// Writes to standard error, so that `apply -f -` can read the resources from standard output.
fn report(imported: &Imported) {
    let mut out = std::io::stderr();
    for (whose, what) in &imported.left_out {
        writeln!(out, "{}", print::plain(&format!("not imported: {whose}: {what}"))).ok();
    }
    let variables = imported.monitors.iter().flat_map(|monitor| monitor.secrets.keys());
    for name in variables.collect::<BTreeSet<_>>() {
        writeln!(out, "set the environment variable {name} for `apply`").ok();
    }
    let count = |number: usize, one: &str| match number {
        1 => format!("1 {one}"),
        _ => format!("{number} {one}s"),
    };
    let mut converted = count(imported.monitors.len(), "monitor");
    if !imported.pages.is_empty() {
        converted += &format!(" and {}", count(imported.pages.len(), "status page"));
    }
    let left = count(imported.left_out.len(), "item");
    writeln!(out, "{converted} imported, {left} not imported").ok();
}
