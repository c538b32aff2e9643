//! Converts files uploaded to the control plane, without reading the host's files or environment
//! variables.

mod budget;

pub(crate) use budget::Budget;
pub use budget::TOO_LARGE;

use crate::documents::{Document, Origin};
use crate::{
    Imported, blackbox, file, gatus, openapi, openstatus, postman, uptime_kuma, urls, variables,
};
use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::rc::Rc;

/// Maximum total size of the converted monitors, in bytes of JSON.
const RESULT_BYTES: usize = 16 * 1024 * 1024;

type Parse = fn(&str, usize) -> Result<Vec<Value>, String>;

#[derive(Debug)]
pub struct File {
    pub name: String,
    pub content: Vec<u8>,
}

#[derive(Debug)]
pub enum Format {
    UptimeKuma,
    Gatus,
    Openstatus,
    Blackbox,
    Openapi(openapi::Options),
    /// A collection, and optionally an environment.
    Postman(postman::Options),
    Urls,
}

#[derive(Debug)]
pub struct Conversion {
    /// The resources to send to `POST /apply`, with variables expanded.
    pub resources: Vec<Value>,
    /// Items that weren't converted, as pairs of monitor or section name and description.
    pub left_out: Vec<(String, String)>,
    /// Items that were converted but need review, as pairs of monitor or section name and
    /// description.
    pub warnings: Vec<(String, String)>,
    /// Names of the variables that have no value.
    pub unset: BTreeSet<String>,
}

/// Converts the uploaded files, looking up variables in `values` instead of the environment.
pub async fn convert(
    format: Format,
    files: Vec<File>,
    values: &BTreeMap<String, String>,
) -> Result<Conversion> {
    let budget = Budget::default();
    let imported = import(format, files, &budget).await;
    ensure!(!budget.is_spent(), TOO_LARGE);
    let imported = imported?;

    let value =
        |name: &str| values.get(name).filter(|value| budget.take_bytes(value.len())).cloned();
    let (mut resources, mut unset) = (Vec::new(), BTreeSet::new());
    ensure!(!imported.is_full(), TOO_LARGE);
    for (name, mut resource) in imported.resources() {
        let missing = variables::expand(&mut resource, &value).context(name)?;
        unset.extend(missing.into_iter().map(|one| one.variable));
        resources.push(resource);
    }

    ensure!(!budget.is_spent(), TOO_LARGE);
    Ok(Conversion { resources, left_out: imported.left_out, warnings: imported.warnings, unset })
}

async fn import(format: Format, files: Vec<File>, budget: &Budget) -> Result<Imported> {
    let mut imported = Imported::with_room(RESULT_BYTES);
    let document = |file: File, parse: Parse| only(values(&file, parse, budget)?, "document");
    match format {
        Format::Gatus => gatus::add(&documents(&files, budget)?, &mut imported),
        Format::Blackbox => blackbox::add(&documents(&files, budget)?, &mut imported),
        Format::Openstatus => {
            imported = openstatus::add(&document(only(files, "file")?, file::parse)?, imported);
        }
        Format::Openapi(options) => {
            let parse: Parse = |text, nodes| Ok(vec![openapi::parse(text, nodes)?]);
            let root = openapi::embedded(document(only(files, "file")?, parse)?);
            imported = openapi::add(&root, None, &options, imported)?;
        }
        Format::Postman(options) => {
            let all = files.into_iter().map(|it| document(it, file::parse));
            let (environments, collections) = all
                .collect::<Result<Vec<_>>>()?
                .into_iter()
                .partition::<Vec<_>, _>(postman::is_environment);
            imported =
                postman::add(&only(collections, "collection")?, &environments, &options, imported)?;
        }
        Format::Urls => {
            let file = only(files, "file")?;
            imported = urls::add(&file::decoded(&file.content), &file.name, imported)?;
        }
        Format::UptimeKuma => {
            let file = only(files, "file")?;
            let backup = match file.content.starts_with(uptime_kuma::DATABASE) {
                true => uptime_kuma::database::read_upload(file, budget).await?,
                false => document(file, file::parse)?,
            };
            imported = uptime_kuma::add(&backup, imported);
        }
    }
    Ok(imported)
}

fn only<T>(items: Vec<T>, noun: &str) -> Result<T> {
    let [item] = <[T; 1]>::try_from(items)
        .map_err(|items| anyhow!("this format has one {noun}, not {}", items.len()))?;
    Ok(item)
}

fn values(file: &File, parse: Parse, budget: &Budget) -> Result<Vec<Value>> {
    let values = budget.parse(&file::decoded(&file.content), parse);
    values.map_err(|why| anyhow!("{} is neither YAML nor JSON: {why}", file.name))
}

fn documents(files: &[File], budget: &Budget) -> Result<Vec<Document>> {
    let mut all = Vec::new();
    for file in files {
        let values = values(file, file::parse, budget)?;
        all.extend(values.into_iter().map(|value| (PathBuf::from(&file.name), value)));
    }
    let origin = Origin::Upload { documents: Rc::from(all.as_slice()), budget: budget.clone() };
    Ok(all.into_iter().map(|(path, value)| origin.document(&path, value)).collect())
}
