//! Arguments for `hyperverge status-pages edit`.

use crate::session::{parse_optional_argument, validation_error};
use anyhow::{Context, Result};
use hyperverge_api_types::StatusPageComponent;
use hyperverge_control_core::status_page::{
    ComponentStateOverride, MaintenanceNotice, PageLink, PublicRegion, logo,
};
use hyperverge_protocol::problem::FieldProblem;
use serde::Serialize;
use std::io::{IsTerminal, Read};
use std::path::{Path, PathBuf};

/// Maximum number of bytes to read from a password file.
const MAX_PASSWORD_FILE_BYTES: u64 = 4_096;

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = true)]
pub struct PageOptions {
    /// Logo image: a PNG, JPEG, GIF, WebP or SVG file of up to 64 KiB.
    #[arg(long, value_name = "FILE")]
    logo: Option<String>,
    /// Accent colour for the top border and links, such as 0a7c5a.
    #[arg(long, alias = "color")]
    colour: Option<String>,
    /// A link to show at the top of the page. Can be repeated.
    #[arg(long, value_name = "TITLE=URL")]
    link: Option<Vec<String>>,
    /// Sites that are allowed to embed the page in a frame.
    #[arg(long, value_name = "SITES", value_delimiter = ',')]
    embed_in: Option<Vec<String>>,
    /// New name to use in the page's URL. The old URL redirects to the new one.
    #[arg(long, value_name = "NAME")]
    rename: Option<String>,
    /// An ungrouped component and its monitors. Can be repeated.
    #[arg(long, value_name = "NAME=MONITORS")]
    component: Option<Vec<String>>,
    /// Show a region's response times under a public label. Repeat the option for each region.
    #[arg(long, value_name = "REGION=LABEL")]
    response_times: Option<Vec<String>>,
    /// How to announce recurring maintenance windows: hidden, unnamed or named.
    #[arg(long, value_name = "HOW")]
    maintenance: Option<String>,
    /// File containing the password that visitors must enter, or `-` for standard input.
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
    /// Remove the page's password protection.
    #[arg(long, conflicts_with = "password_file")]
    remove_password: bool,
}

#[derive(Serialize)]
pub(super) struct StatusPagePatch {
    #[serde(skip_serializing_if = "Option::is_none")]
    logo: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    colour: Option<String>,
    links: Option<Vec<PageLink>>,
    embed_in: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    parts: Option<Vec<StatusPageComponent>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    response_times: Option<Vec<PublicRegion>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    maintenance: Option<MaintenanceNotice>,
    #[serde(skip_serializing_if = "Option::is_none")]
    password: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    remove_password: Option<bool>,
}

impl PageOptions {
    pub(super) fn into_patch(self) -> Result<StatusPagePatch> {
        let skip_blank =
            |values: Vec<String>| values.into_iter().filter(|text| !text.trim().is_empty());
        let parse_link = |text: String| {
            let (title, url) = text.split_once('=').unwrap_or((&text, &text));
            PageLink { title: title.trim().to_owned(), url: url.to_owned() }
        };
        let parse_component = |text: String| {
            let (name, monitors) = text.split_once('=').unwrap_or((&text, ""));
            let monitors = skip_blank(monitors.split(',').map(str::to_owned).collect()).collect();
            StatusPageComponent {
                name: name.trim().to_owned(),
                monitors,
                state: ComponentStateOverride::Automatic,
            }
        };
        // Leave a missing label empty so that the API rejects it, rather than publishing an
        // internal region name by mistake.
        let parse_region = |text: String| {
            let (region, label) = text.split_once('=').unwrap_or((&text, ""));
            PublicRegion { region: region.to_owned(), label: label.trim().to_owned() }
        };

        Ok(StatusPagePatch {
            name: self.rename,
            parts: self.component.map(|values| skip_blank(values).map(parse_component).collect()),
            response_times: self
                .response_times
                .map(|values| skip_blank(values).map(parse_region).collect()),
            maintenance: parse_optional_argument("maintenance", self.maintenance.as_deref())?,
            password: self.password_file.as_deref().map(read_password).transpose()?,
            remove_password: self.remove_password.then_some(true),
            logo: self.logo.as_deref().map(read_logo).transpose()?,
            colour: self.colour,
            links: self.link.map(|values| skip_blank(values).map(parse_link).collect()),
            embed_in: self.embed_in.map(|values| skip_blank(values).collect()),
        })
    }
}

/// Reads a password from the first line of a file. `-` reads standard input, with echo disabled if
/// it is a terminal.
pub(super) fn read_password(path: &Path) -> Result<String> {
    let text = match path.to_str() {
        Some("-") if std::io::stdin().is_terminal() => {
            return crate::login::prompt_hidden("Password of the page: ");
        }
        Some("-") => std::io::read_to_string(std::io::stdin().take(MAX_PASSWORD_FILE_BYTES)),
        _ => std::fs::File::open(path)
            .and_then(|file| std::io::read_to_string(file.take(MAX_PASSWORD_FILE_BYTES))),
    };
    let text = text.with_context(|| format!("reading {}", path.display()))?;
    Ok(text.lines().next().unwrap_or_default().to_owned())
}

fn read_logo(path: &str) -> Result<String> {
    if path.is_empty() {
        return Ok(String::new());
    }

    let mut image = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(logo::MAX_BYTES as u64 + 1).read_to_end(&mut image))
        .with_context(|| format!("reading {path}"))?;

    let to_error = |message| {
        validation_error("Invalid", "choose another file", vec![FieldProblem::new("logo", message)])
    };
    Ok(logo::to_data_url(&image).map_err(|error| to_error(error.to_string()))?)
}
