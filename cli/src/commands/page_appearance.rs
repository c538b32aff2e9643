//! The options of `hyperverge status-pages edit`.

use crate::session::invalid;
use anyhow::{Context, Result};
use hyperverge_control_core::status_page::{PageLink, logo};
use hyperverge_protocol::problem::FieldProblem;
use serde::Serialize;
use std::io::Read;

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = true)]
pub struct AppearanceOptions {
    /// A PNG, JPEG, GIF, WebP or SVG file of at most 64 KiB.
    #[arg(long, value_name = "FILE")]
    logo: Option<String>,
    /// The colour of the top edge and of links, such as 0a7c5a.
    #[arg(long, alias = "color")]
    colour: Option<String>,
    /// A link at the top of the page. Repeat the option for each link.
    #[arg(long, value_name = "TITLE=URL")]
    link: Option<Vec<String>>,
    /// The sites that may show the page in a frame.
    #[arg(long, value_name = "SITES", value_delimiter = ',')]
    embed_in: Option<Vec<String>>,
}

#[derive(Serialize)]
pub(super) struct Change {
    #[serde(skip_serializing_if = "Option::is_none")]
    logo: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    colour: Option<String>,
    links: Option<Vec<PageLink>>,
    embed_in: Option<Vec<String>>,
}

impl AppearanceOptions {
    pub(super) fn change(self) -> Result<Change> {
        let given = |texts: Vec<String>| texts.into_iter().filter(|text| !text.trim().is_empty());
        let link = |text: String| {
            let (title, url) = text.split_once('=').unwrap_or((&text, &text));
            PageLink { title: title.trim().to_owned(), url: url.to_owned() }
        };
        Ok(Change {
            logo: self.logo.as_deref().map(read_logo).transpose()?,
            colour: self.colour,
            links: self.link.map(|texts| given(texts).map(link).collect()),
            embed_in: self.embed_in.map(|texts| given(texts).collect()),
        })
    }
}

fn read_logo(path: &str) -> Result<String> {
    if path.is_empty() {
        return Ok(String::new());
    }
    let mut image = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(logo::BYTES as u64 + 1).read_to_end(&mut image))
        .with_context(|| format!("reading {path}"))?;
    let refused =
        |rule| invalid("Invalid", "choose another file", vec![FieldProblem::new("logo", rule)]);
    Ok(logo::url(&image).map_err(refused)?)
}
